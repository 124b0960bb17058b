// The AWS SDK for Go, version 2, with nothing but the environment that `redoubt dev` exports.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/iam"
	"github.com/aws/aws-sdk-go-v2/service/kms"
	kmstypes "github.com/aws/aws-sdk-go-v2/service/kms/types"
	"github.com/aws/aws-sdk-go-v2/service/secretsmanager"
	"github.com/aws/aws-sdk-go-v2/service/secretsmanager/types"
)

func must[T any](answer T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return answer
}

func check(holds bool, what string) {
	if !holds {
		log.Fatal(what)
	}
}

func main() {
	ctx := context.Background()
	settings := must(config.LoadDefaultConfig(ctx, config.WithRetryMaxAttempts(10)))
	secrets := secretsmanager.NewFromConfig(settings)

	_, err := secrets.GetSecretValue(ctx, &secretsmanager.GetSecretValueInput{SecretId: aws.String("go/none")})
	var missing *types.ResourceNotFoundException
	check(errors.As(err, &missing), "a typed error")

	attempts := 0
	for i := 0; i < 8; i++ {
		made := must(secrets.CreateSecret(ctx, &secretsmanager.CreateSecretInput{
			Name: aws.String(fmt.Sprintf("go/%d", i)), SecretBinary: []byte{0, byte(i)}}))
		results, _ := retry.GetAttemptResults(made.ResultMetadata)
		attempts += len(results.Results)
	}
	check(attempts > 8, "retries")

	found := 0
	pages := secretsmanager.NewListSecretsPaginator(secrets, &secretsmanager.ListSecretsInput{
		MaxResults: aws.Int32(3), Filters: []types.Filter{{Key: types.FilterNameStringTypeName, Values: []string{"go/"}}}})
	for pages.HasMorePages() {
		found += len(must(pages.NextPage(ctx)).SecretList)
	}
	check(found == 8, "all pages")
	read := must(secrets.GetSecretValue(ctx, &secretsmanager.GetSecretValueInput{SecretId: aws.String("go/7")}))
	check(string(read.SecretBinary) == "\x00\x07", "the value")

	users := iam.NewFromConfig(settings)
	must(users.CreateUser(ctx, &iam.CreateUserInput{UserName: aws.String("go")}))
	err = iam.NewUserExistsWaiter(users).Wait(ctx, &iam.GetUserInput{UserName: aws.String("go")}, time.Minute)
	check(err == nil, "a waiter")

	keys := kms.NewFromConfig(settings)
	_, err = keys.DescribeKey(ctx, &kms.DescribeKeyInput{KeyId: aws.String("alias/none")})
	var unknown *kmstypes.NotFoundException
	check(errors.As(err, &unknown), "a typed error of KMS")
	fmt.Println("ok", aws.SDKVersion)
}
