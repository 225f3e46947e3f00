// Command awssdk does what programs do with the AWS SDK for Go, in its default settings, and what Terraform's backend does
// with it to lock a state.
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/feature/s3/transfermanager"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
)

var bucket = aws.String("awssdk")

func main() {
	ctx := context.Background()
	settings, err := config.LoadDefaultConfig(ctx)
	check(err)
	client := s3.NewFromConfig(settings)
	_, err = client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: bucket})
	check(err)
	objects(ctx, client)
	large(ctx, client)
	links(ctx, client)
	locks(ctx, client)
	empty(ctx, client)
	_, err = client.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: bucket})
	check(err)
}

func check(err error) {
	if err != nil {
		log.Output(2, err.Error())
		panic("see above")
	}
}

func want[T comparable](what string, got, want T) {
	if got != want {
		check(fmt.Errorf("%s: %v, not %v", what, got, want))
	}
}

func objects(ctx context.Context, client *s3.Client) {
	keys := []string{"a", "a/", "a/../b", "a//b", "foo+1/x", "foo/x", "ключ и +%20?#&"}
	for _, key := range keys {
		_, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: &key, Body: strings.NewReader(key), Metadata: map[string]string{"name": "value"}})
		check(err)
		want("content", read(ctx, client, key), key)
	}
	var listed []string
	pages := s3.NewListObjectsV2Paginator(client, &s3.ListObjectsV2Input{Bucket: bucket, MaxKeys: aws.Int32(2)})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		check(err)
		for _, o := range page.Contents {
			listed = append(listed, *o.Key)
		}
	}
	want("keys", strings.Join(listed, "\n"), strings.Join(keys, "\n"))
	_, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: aws.String("none")})
	var none *types.NoSuchKey
	want("NoSuchKey", errors.As(err, &none), true)
}

func read(ctx context.Context, client *s3.Client, key string) string {
	object, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: &key})
	check(err)
	content, err := io.ReadAll(object.Body)
	check(err)
	return string(content)
}

func large(ctx context.Context, client *s3.Client) {
	content := make([]byte, 20<<20)
	_, _ = rand.Read(content)
	// A stream whose length nobody knows.
	parts := transfermanager.New(client)
	_, err := parts.UploadObject(ctx, &transfermanager.UploadObjectInput{Bucket: bucket, Key: aws.String("large"), Body: io.MultiReader(bytes.NewReader(content))})
	check(err)
	object, err := parts.GetObject(ctx, &transfermanager.GetObjectInput{Bucket: bucket, Key: aws.String("large")})
	check(err)
	back, err := io.ReadAll(object.Body)
	check(err)
	want("a large object comes back", bytes.Equal(back, content), true)
}

func links(ctx context.Context, client *s3.Client) {
	signer := s3.NewPresignClient(client)
	put, err := signer.PresignPutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: aws.String("sent")})
	check(err)
	request, err := http.NewRequestWithContext(ctx, put.Method, put.URL, strings.NewReader("by a link"))
	check(err)
	answer, err := http.DefaultClient.Do(request)
	check(err)
	want("the answer to a link", answer.StatusCode, http.StatusOK)
	get, err := signer.PresignGetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: aws.String("sent")})
	check(err)
	answer, err = http.Get(get.URL)
	check(err)
	content, err := io.ReadAll(answer.Body)
	check(err)
	want("content", string(content), "by a link")
}

// locks lets several change a state that only the holder of its lock may change. Each sends what Terraform sends with
// use_lockfile.
func locks(ctx context.Context, client *s3.Client) {
	const several = 8
	state, lock := aws.String("terraform.tfstate"), aws.String("terraform.tfstate.tflock")
	save := func(key *string, content string, condition *string) error {
		_, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: key, Body: strings.NewReader(content), IfNoneMatch: condition,
			ContentType: aws.String("application/json"), ChecksumAlgorithm: types.ChecksumAlgorithmSha256})
		return err
	}
	check(save(state, "", nil))
	var all sync.WaitGroup
	for id := range several {
		all.Go(func() {
			for {
				err := save(lock, fmt.Sprint(id), aws.String("*"))
				if err == nil {
					break
				}
				var refused smithy.APIError
				if !errors.As(err, &refused) || !slices.Contains([]string{"PreconditionFailed", "ConditionalRequestConflict"}, refused.ErrorCode()) {
					check(err)
				}
			}
			want("the holder of the lock", read(ctx, client, *lock), fmt.Sprint(id))
			check(save(state, read(ctx, client, *state)+"x", nil))
			_, err := client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: lock})
			check(err)
		})
	}
	all.Wait()
	want("changes of the state", read(ctx, client, *state), strings.Repeat("x", several))
}

func empty(ctx context.Context, client *s3.Client) {
	list, err := client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: bucket})
	check(err)
	var all []types.ObjectIdentifier
	for _, o := range list.Contents {
		all = append(all, types.ObjectIdentifier{Key: o.Key})
	}
	gone, err := client.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: bucket, Delete: &types.Delete{Objects: all}})
	check(err)
	want("deleted", len(gone.Deleted), len(all))
}
