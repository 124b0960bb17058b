// This program calls the AWS provider of External Secrets as its controller does, before and after a switchover. Only Kubernetes is a fake.
// compiled_clients.py describes how the program and its test take turns.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"

	esv1 "github.com/external-secrets/external-secrets/apis/externalsecrets/v1"
	"github.com/external-secrets/external-secrets/apis/externalsecrets/v1alpha1"
	esmeta "github.com/external-secrets/external-secrets/apis/meta/v1"
	provider "github.com/external-secrets/external-secrets/providers/v1/aws"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

const namespace = "default"

type remote = esv1.ExternalSecretDataRemoteRef

var (
	ctx  = context.Background()
	kube = fake.NewClientBuilder().WithObjects(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: "redoubt", Namespace: namespace},
		Data:       map[string][]byte{"id": []byte(os.Getenv("STORE_KEY_ID")), "key": []byte(os.Getenv("STORE_KEY"))},
	}).Build()
	store = &esv1.SecretStore{
		TypeMeta:   metav1.TypeMeta{Kind: esv1.SecretStoreKind},
		ObjectMeta: metav1.ObjectMeta{Name: "redoubt", Namespace: namespace},
		Spec: esv1.SecretStoreSpec{Provider: &esv1.SecretStoreProvider{AWS: &esv1.AWSProvider{
			Service: esv1.AWSServiceSecretsManager,
			Region:  os.Getenv("AWS_REGION"),
			Role:    os.Getenv("STORE_ROLE"),
			Auth: esv1.AWSAuth{SecretRef: &esv1.AWSAuthSecretRef{
				AccessKeyID:     esmeta.SecretKeySelector{Name: "redoubt", Key: "id"},
				SecretAccessKey: esmeta.SecretKeySelector{Name: "redoubt", Key: "key"},
			}},
		}}},
	}
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func equal[T any](got, want T) {
	if !reflect.DeepEqual(got, want) {
		panic(fmt.Sprintf("got %v, want %v", got, want))
	}
}

func refused(err error, message string) {
	if err == nil || !strings.Contains(err.Error(), message) {
		panic(fmt.Sprintf("got the error %v, want %q", err, message))
	}
}

// reconcile returns a new client. The controller also creates a client for each reconciliation, because a client caches every value that it reads.
func reconcile() esv1.SecretsClient {
	return must(provider.NewProvider().NewClient(ctx, store, kube, namespace))
}

func get(ref remote) string {
	return string(must(reconcile().GetSecret(ctx, ref)))
}

func getError(key string) error {
	_, err := reconcile().GetSecret(ctx, remote{Key: key})
	return err
}

func texts(values map[string][]byte, err error) map[string]string {
	result := map[string]string{}
	for key, value := range must(values, err) {
		result[key] = string(value)
	}
	return result
}

// push does the work of a PushSecret. The last argument is the JSON of its metadata's spec.
func push(ref v1alpha1.PushSecretRemoteRef, value, spec string) error {
	metadata := `{"apiVersion": "kubernetes.external-secrets.io/v1alpha1", "kind": "PushSecretMetadata", "spec": ` + spec + `}`
	return reconcile().PushSecret(ctx, &corev1.Secret{Data: map[string][]byte{"value": []byte(value)}}, v1alpha1.PushSecretData{
		Match:    v1alpha1.PushSecretMatch{SecretKey: "value", RemoteRef: ref},
		Metadata: &apiextensionsv1.JSON{Raw: []byte(metadata)},
	})
}

// read does the work of ExternalSecrets on the secrets that the test has created.
func read() {
	equal(must(reconcile().Validate()), esv1.ValidationResultReady)
	equal(get(remote{Key: "app/login", Property: "password"}), "new")
	equal(get(remote{Key: "app/login", Property: "password", Version: "AWSPREVIOUS"}), "old")
	equal(get(remote{Key: "app/login", Property: "server.port"}), "5432")
	equal(get(remote{Key: "app/many/0", Property: "team", MetadataPolicy: esv1.ExternalSecretMetadataPolicyFetch}), "even")
	equal(texts(reconcile().GetSecretMap(ctx, remote{Key: "app/login"})), map[string]string{"password": "new", "server": `{"port": 5432}`})
	equal(errors.Is(getError("app/missing"), esv1.NoSecretErr), true)
	refused(getError("forbidden"), "AccessDeniedException")

	// With a path or tags the provider calls BatchGetSecretValue, and 25 secrets need two pages. Otherwise the provider calls ListSecrets.
	all, even := map[string]string{}, map[string]string{}
	for i := range 25 {
		name := fmt.Sprint("app/many/", i)
		all[name] = fmt.Sprint(i)
		if i%2 == 0 {
			even[name] = all[name]
		}
	}
	find := func(query esv1.ExternalSecretFind) map[string]string {
		return texts(reconcile().GetAllSecrets(ctx, query))
	}
	equal(find(esv1.ExternalSecretFind{Path: new("app/many/"), Name: &esv1.FindName{RegExp: ".*"}}), all)
	equal(find(esv1.ExternalSecretFind{Tags: map[string]string{"team": "even"}}), even)
	equal(find(esv1.ExternalSecretFind{Name: &esv1.FindName{RegExp: "many/7$"}}), map[string]string{"app/many/7": "7"})
}

// write does the work of PushSecrets: it creates, changes and deletes the secret with this name.
func write(name string) {
	ref := v1alpha1.PushSecretRemoteRef{RemoteKey: name}
	equal(must(reconcile().SecretExists(ctx, ref)), false)
	check(push(v1alpha1.PushSecretRemoteRef{RemoteKey: name, Property: "user"}, "admin", `{"tags": {"first": "1"}}`))
	equal(get(remote{Key: name, Version: "uuid/00000000-0000-0000-0000-000000000001"}), `{"user":"admin"}`)
	check(push(v1alpha1.PushSecretRemoteRef{RemoteKey: name, Property: "password"}, "hunter2", `{"tags": {"second": "2"}}`))
	equal(texts(reconcile().GetSecretMap(ctx, remote{Key: name})), map[string]string{"user": "admin", "password": "hunter2"})
	equal(texts(reconcile().GetSecretMap(ctx, remote{Key: name, MetadataPolicy: esv1.ExternalSecretMetadataPolicyFetch})),
		map[string]string{"managed-by": "external-secrets", "second": "2"})
	equal(must(reconcile().SecretExists(ctx, ref)), true)
	check(reconcile().DeleteSecret(ctx, ref))
	refused(getError(name), "marked for deletion")

	foreign := v1alpha1.PushSecretRemoteRef{RemoteKey: "app/login"}
	refused(push(foreign, "overwritten", `{}`), "not managed by external-secrets")
}

func main() {
	must(provider.NewProvider().ValidateStore(store))
	db, old := v1alpha1.PushSecretRemoteRef{RemoteKey: "app/db"}, v1alpha1.PushSecretRemoteRef{RemoteKey: "app/old"}
	const asString = `{"secretPushFormat": "string"}`
	read()
	write("app/before")
	check(push(db, "before", asString))
	check(push(old, "old", `{}`))

	fmt.Println("ready")
	must(fmt.Scanln())
	read()
	write("app/after")
	check(push(db, "after", asString))
	check(push(db, "after", asString)) // An unchanged value must not become a new version.
	equal(get(remote{Key: "app/db"}), "after")
	equal(get(remote{Key: "app/db", Version: "AWSPREVIOUS"}), "before")
	check(reconcile().DeleteSecret(ctx, old))
	refused(getError("app/old"), "marked for deletion")
	fmt.Println("ok")
}
