package target

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"weed/internal/security/keyfile"
)

// S3Config says how an S3 server is reached. What it leaves out comes from the usual AWS_ variables and files.
type S3Config struct {
	Endpoint        string // a URL
	CredentialsFile string // in a format that package keyfile reads
}

// Bucket is a target below a prefix of an S3 bucket.
type Bucket struct {
	Name   string
	Prefix string // "", or ends in a slash
	client *minio.Client

	warnings        sharedWarnings
	noVersionsUntil atomic.Pointer[time.Time] // with the monotonic clock
}

func openBucket(path string, cfg S3Config, stallTime time.Duration) (*Bucket, error) {
	b := &Bucket{}
	b.Name, b.Prefix, _ = strings.Cut(path, "/")
	if b.Prefix = strings.Trim(b.Prefix, "/"); b.Prefix != "" {
		b.Prefix += "/"
	}
	if err := s3utils.CheckValidBucketName(b.Name); err != nil {
		return nil, fmt.Errorf("s3://%s: %w", path, err)
	}
	text := cmp.Or(cfg.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"))
	endpoint, err := url.Parse(text)
	if err != nil || endpoint.Host == "" || endpoint.Scheme != "http" && endpoint.Scheme != "https" || strings.Trim(endpoint.Path, "/") != "" || endpoint.User != nil {
		return nil, fmt.Errorf("%s needs the URL of its server, such as https://s3.eu-west-1.amazonaws.com: give the endpoint, or set AWS_ENDPOINT_URL", b)
	}
	_, keys, err := FindKey(cfg.CredentialsFile)
	if err != nil {
		return nil, fmt.Errorf("%s %w", b, err)
	}
	transport, err := minio.DefaultTransport(endpoint.Scheme == "https")
	if err != nil {
		return nil, err
	}
	b.client, err = minio.New(endpoint.Host, &minio.Options{Creds: keys, Secure: endpoint.Scheme == "https", Transport: watchedTransport{transport, stallTime},
		Region: cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))})
	return b, err
}

// FindKey returns the key in a file, and where it comes from. Without a file it looks at the usual AWS_ variables and files.
func FindKey(file string) (credentials.Value, *credentials.Credentials, error) {
	sources := []credentials.Provider{&credentials.EnvAWS{}}
	path := file
	if file != "" {
		sources = nil
	} else if home, _ := os.UserHomeDir(); home != "" || os.Getenv(sharedFileVariable) != "" {
		path = cmp.Or(os.Getenv(sharedFileVariable), filepath.Join(home, ".aws", "credentials"))
	}
	written, unreadable := keyfile.Read(path)
	if unreadable == nil {
		sources = append(sources, &credentials.Static{Value: credentials.Value{AccessKeyID: written.AccessKey, SecretAccessKey: written.Secret,
			SessionToken: written.Token, SignerType: credentials.SignatureV4}})
	} else if !errors.Is(unreadable, keyfile.ErrTooLarge) { // a profile without a key may name a program or a login that gives one
		sources = append(sources, &credentials.FileAWSCredentials{Filename: file})
	}
	keys := credentials.NewChainCredentials(sources)
	switch key, err := keys.GetWithContext(nil); {
	case err == nil && key.AccessKeyID != "":
		return key, keys, nil
	case unreadable != nil && (file != "" || !errors.Is(unreadable, fs.ErrNotExist)):
		return key, nil, fmt.Errorf("needs a key: %w", unreadable)
	default:
		return key, nil, errors.New("needs a key: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give a file of credentials")
	}
}

const sharedFileVariable = "AWS_SHARED_CREDENTIALS_FILE"

func (b *Bucket) String() string { return strings.TrimSuffix("s3://"+b.Name+"/"+b.Prefix, "/") }

func (b *Bucket) explain(err error) error {
	switch refusal := minio.ToErrorResponse(err); {
	case err == nil:
		return nil
	case refusal.Code == minio.NoSuchKey, refusal.Code == minio.NoSuchVersion:
		return fs.ErrNotExist
	case refusal.Code == minio.NoSuchBucket:
		return fmt.Errorf("the bucket %s does not exist at %s: create it first", b.Name, b.client.EndpointURL())
	case refusal.Code != "":
		return fmt.Errorf("%s: %s: %s", b, refusal.Code, strings.TrimSuffix(err.Error(), ".")) // callers add sentences
	}
	return fmt.Errorf("%s: %w", b, err)
}

// Put implements Target.
func (b *Bucket) Put(ctx context.Context, name string, content []byte) error {
	// A bucket with object lock demands the MD5. The signature covers it, so a SHA-256 would add nothing.
	_, err := b.client.PutObject(ctx, b.Name, b.Prefix+name, bytes.NewReader(content), int64(len(content)),
		minio.PutObjectOptions{SendContentMd5: true, DisableContentSha256: true, DisableMultipart: true})
	return b.explain(err)
}

// Get implements Target.
func (b *Bucket) Get(ctx context.Context, name string) ([]byte, error) {
	version, err := b.versionOf(ctx, name)
	if err != nil {
		return nil, err
	}
	return b.read(ctx, name, version)
}

func (b *Bucket) read(ctx context.Context, name, version string) (content []byte, err error) {
	for range 3 { // the library repeats a request, but not a body that breaks off
		body, info, _, failure := minio.Core{Client: b.client}.GetObject(ctx, b.Name, b.Prefix+name, minio.GetObjectOptions{VersionID: version})
		if failure != nil {
			return nil, b.explain(failure)
		}
		content, err = readAll(body, info.Size)
		if _ = body.Close(); err == nil || errors.Is(err, ErrTooLarge) {
			break
		}
	}
	return content, b.explain(err)
}

// List implements Target.
func (b *Bucket) List(ctx context.Context, dir string) iter.Seq2[File, error] {
	return func(yield func(File, error) bool) {
		found := false
		for h, err := range b.histories(ctx, dir+"/") {
			if found = true; !yield(File{strings.TrimPrefix(h.oldest.Key, b.Prefix), h.oldest.Size, h.oldest.LastModified}, err) || err != nil {
				return
			}
		}
		if found {
			return
		}
		// A server without versions refuses to list them, or lists nothing.
		for o := range b.client.ListObjectsIter(ctx, b.Name, minio.ListObjectsOptions{Prefix: b.Prefix + dir + "/", Recursive: true}) {
			if !yield(File{strings.TrimPrefix(o.Key, b.Prefix), o.Size, o.LastModified}, b.explain(o.Err)) || o.Err != nil {
				return
			}
		}
		if err := ctx.Err(); err != nil { // the library ends the list without a word
			yield(File{}, err)
		}
	}
}
