// This program runs the AWS SDK for Go v2 or AWS's caching library through a switchover. The clients take all settings from the environment.
// compiled_clients.py describes how the program and its test take turns.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	sm "github.com/aws/aws-sdk-go-v2/service/secretsmanager"
	"github.com/aws/aws-sdk-go-v2/service/secretsmanager/types"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/aws-secretsmanager-caching-go/v2/secretcache"
	"github.com/aws/smithy-go"
)

var (
	ctx    = context.Background()
	binary = []byte{0, 1, 0xfe, 0xff}
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func equal[T any](got, want T) {
	if !reflect.DeepEqual(got, want) {
		panic(fmt.Sprintf("got %v, want %v", got, want))
	}
}

// failure returns the error of a call, which must have the type E.
func failure[E error](_ any, err error) E {
	var typed E
	if !errors.As(err, &typed) {
		panic(fmt.Sprintf("got the error %v, want %T", err, typed))
	}
	return typed
}

func awaitSwitchover() {
	fmt.Println("ready")
	must(fmt.Scanln())
}

func put(client *sm.Client, id, value string) {
	must(client.PutSecretValue(ctx, &sm.PutSecretValueInput{SecretId: &id, SecretString: &value}))
}

// exercise creates, lists, reads and deletes secrets whose names begin with the prefix.
func exercise(client *sm.Client, prefix string) {
	var names []string
	for i := range 5 {
		names = append(names, fmt.Sprint(prefix, i))
		must(client.CreateSecret(ctx, &sm.CreateSecretInput{Name: &names[i], SecretBinary: binary}))
	}
	first := &sm.GetSecretValueInput{SecretId: &names[0]}
	found := must(client.GetSecretValue(ctx, first))
	equal(found.SecretBinary, binary)
	equal(found.SecretString, nil)
	equal(time.Since(*found.CreatedDate).Abs() < time.Hour, true)

	filters := []types.Filter{{Key: types.FilterNameStringTypeName, Values: []string{prefix}}}
	var listed, fetched []string
	pages := 0
	for list := sm.NewListSecretsPaginator(client, &sm.ListSecretsInput{Filters: filters, MaxResults: aws.Int32(2)}); list.HasMorePages(); pages++ {
		for _, secret := range must(list.NextPage(ctx)).SecretList {
			listed = append(listed, *secret.Name)
		}
	}
	equal(pages, 3)
	for batch := sm.NewBatchGetSecretValuePaginator(client, &sm.BatchGetSecretValueInput{Filters: filters, MaxResults: aws.Int32(2)}); batch.HasMorePages(); {
		for _, secret := range must(batch.NextPage(ctx)).SecretValues {
			equal(secret.SecretBinary, binary)
			fetched = append(fetched, *secret.Name)
		}
	}
	slices.Sort(listed)
	slices.Sort(fetched)
	equal(listed, names)
	equal(fetched, names)

	failure[*types.ResourceNotFoundException](client.GetSecretValue(ctx, &sm.GetSecretValueInput{SecretId: aws.String(prefix + "missing")}))
	failure[*types.ResourceExistsException](client.CreateSecret(ctx, &sm.CreateSecretInput{Name: &names[0], SecretString: aws.String("other")}))
	failure[*types.InvalidNextTokenException](client.ListSecrets(ctx, &sm.ListSecretsInput{NextToken: aws.String("wrong")}))
	denied := failure[smithy.APIError](client.CreateSecret(ctx, &sm.CreateSecretInput{Name: aws.String("forbidden")}))
	equal(denied.ErrorCode(), "AccessDeniedException")
	must(client.DeleteSecret(ctx, &sm.DeleteSecretInput{SecretId: &names[0]}))
	failure[*types.InvalidRequestException](client.GetSecretValue(ctx, first))
}

func sdk(settings aws.Config) {
	client, tokens := sm.NewFromConfig(settings), sts.NewFromConfig(settings)
	checkIdentity := func() {
		equal(*must(tokens.GetCallerIdentity(ctx, &sts.GetCallerIdentityInput{})).Arn, os.Getenv("SESSION_ARN"))
	}
	arn := must(client.CreateSecret(ctx, &sm.CreateSecretInput{Name: aws.String("app/db"), SecretString: aws.String("before")})).ARN
	checkIdentity()
	exercise(client, "app/before/")

	awaitSwitchover()
	put(client, *arn, "after")
	equal(*must(client.GetSecretValue(ctx, &sm.GetSecretValueInput{SecretId: arn})).SecretString, "after")
	equal(*must(client.GetSecretValue(ctx, &sm.GetSecretValueInput{SecretId: arn, VersionStage: aws.String("AWSPREVIOUS")})).SecretString, "before")
	checkIdentity()
	exercise(client, "app/after/")
}

func cache(settings aws.Config) {
	const ttl = 200 * time.Millisecond
	client := sm.NewFromConfig(settings)
	must(client.CreateSecret(ctx, &sm.CreateSecretInput{Name: aws.String("app/db"), SecretString: aws.String("before")}))
	must(client.CreateSecret(ctx, &sm.CreateSecretInput{Name: aws.String("app/binary"), SecretBinary: binary}))
	hourly := must(secretcache.New())
	brief := must(secretcache.New(func(c *secretcache.Cache) { c.CacheItemTTL = ttl.Nanoseconds() }))
	equal(must(hourly.GetSecretString("app/db")), "before")
	equal(must(brief.GetSecretString("app/db")), "before")
	equal(must(brief.GetSecretBinary("app/binary")), binary)

	awaitSwitchover()
	put(client, "app/db", "after")
	time.Sleep(ttl)
	equal(must(brief.GetSecretString("app/db")), "after")
	equal(must(brief.GetSecretStringWithStage("app/db", "AWSPREVIOUS")), "before")
	equal(must(brief.GetSecretBinary("app/binary")), binary)
	failure[*types.ResourceNotFoundException](brief.GetSecretString("app/missing"))
	equal(must(hourly.GetSecretString("app/db")), "before")
	hourly.RefreshNow("app/db")
	equal(must(hourly.GetSecretString("app/db")), "after")
}

func main() {
	scenarios := map[string]func(aws.Config){"sdk": sdk, "cache": cache}
	scenarios[os.Args[1]](must(config.LoadDefaultConfig(ctx)))
	fmt.Println("ok")
}
