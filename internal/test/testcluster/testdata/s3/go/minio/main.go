// Command minio does what programs do with minio-go, in its default settings.
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const bucket = "minio-go"

func main() {
	ctx := context.Background()
	endpoint, err := url.Parse(os.Getenv("AWS_ENDPOINT_URL"))
	check(err)
	client, err := minio.New(endpoint.Host, &minio.Options{Creds: credentials.NewEnvAWS(), Secure: endpoint.Scheme == "https"})
	check(err)
	check(client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{}))
	objects(ctx, client)
	large(ctx, client)
	links(ctx, client)
	for failed := range client.RemoveObjects(ctx, bucket, client.ListObjects(ctx, bucket, minio.ListObjectsOptions{Recursive: true}), minio.RemoveObjectsOptions{}) {
		check(failed.Err)
	}
	check(client.RemoveBucket(ctx, bucket))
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

func objects(ctx context.Context, client *minio.Client) {
	keys := []string{"a/b", "foo+1/x", "foo/x", "ключ и +%20?#&"}
	for _, key := range keys {
		_, err := client.PutObject(ctx, bucket, key, strings.NewReader(key), int64(len(key)), minio.PutObjectOptions{UserMetadata: map[string]string{"name": "value"}})
		check(err)
		want("content", string(read(ctx, client, key)), key)
	}
	var listed []string
	for o := range client.ListObjects(ctx, bucket, minio.ListObjectsOptions{Recursive: true, MaxKeys: 3}) {
		check(o.Err)
		listed = append(listed, o.Key)
	}
	want("keys", strings.Join(listed, "\n"), strings.Join(keys, "\n"))
	_, err := client.StatObject(ctx, bucket, "none", minio.StatObjectOptions{})
	want("error", minio.ToErrorResponse(err).Code, "NoSuchKey")
}

func read(ctx context.Context, client *minio.Client, key string) []byte {
	object, err := client.GetObject(ctx, bucket, key, minio.GetObjectOptions{})
	check(err)
	content, err := io.ReadAll(object)
	check(err)
	return content
}

func large(ctx context.Context, client *minio.Client) {
	content := make([]byte, 17<<20) // more than one part of 16 MiB
	_, _ = rand.Read(content)
	_, err := client.PutObject(ctx, bucket, "large", bytes.NewReader(content), int64(len(content)), minio.PutObjectOptions{})
	check(err)
	want("a large object comes back", bytes.Equal(read(ctx, client, "large"), content), true)
}

func links(ctx context.Context, client *minio.Client) {
	put, err := client.PresignedPutObject(ctx, bucket, "sent", time.Hour)
	check(err)
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, put.String(), strings.NewReader("by a link"))
	check(err)
	answer, err := http.DefaultClient.Do(request)
	check(err)
	want("the answer to a link", answer.StatusCode, http.StatusOK)
	get, err := client.PresignedGetObject(ctx, bucket, "sent", time.Hour, nil)
	check(err)
	answer, err = http.Get(get.String())
	check(err)
	content, err := io.ReadAll(answer.Body)
	check(err)
	want("content", string(content), "by a link")
}
