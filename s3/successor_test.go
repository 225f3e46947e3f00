package s3

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/internal/bucket/acl"
	"weed/s3/internal/settings"
	"weed/s3/signature"
)

// replace deletes "bkt" and creates it again with the object "k", as another gateway would. g remembers the old bucket, because its clock stands still.
func (g *gateway) replace(next objects.Bucket) {
	g.t.Helper()
	ctx := g.t.Context()
	rows, err := g.store.Buckets()
	if err != nil {
		g.t.Fatal(err)
	}
	other := objects.New(rows, g.blobs, time.Now).WithKeys(g.ring)
	err = errors.Join(other.DeleteAll(ctx, "bkt", "", func(string) error { return nil }), other.RemoveBucket(ctx, "bkt"))
	_, createErr := other.Create(ctx, "bkt", next)
	_, putErr := other.Put(ctx, "bkt", &objects.Object{Key: "k"}, strings.NewReader("private"), 7, objects.PutOptions{})
	if err = errors.Join(err, createErr, putErr); err != nil {
		g.t.Fatal(err)
	}
}

// publish makes "bkt" public, and has the gateway remember it.
func (g *gateway) publish() {
	g.t.Helper()
	g.setPolicy("Allow s3:* bkt*")
	g.as(nobody, "PUT", "/bkt/k", "public").want(200, "")
	g.as(nobody, "GET", "/bkt/k", "").want(200, "public")
}

func TestSettingsNeverReachASuccessor(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/open", "").want(200, "")
	for _, r := range [][]string{
		{"GET", "/bkt/k"}, {"HEAD", "/bkt/k"}, {"GET", "/bkt/missing"}, {"GET", "/bkt"}, {"GET", "/bkt?list-type=2"}, {"GET", "/bkt?versions"},
		{"GET", "/bkt?uploads"}, {"GET", "/bkt/k?tagging"}, {"DELETE", "/bkt/k?tagging"}, {"PUT", "/bkt/k"}, {"PUT", "/bkt/new"}, {"DELETE", "/bkt/k"},
		{"PUT", "/bkt/k", `If-Match: "guess"`}, {"POST", "/bkt/k?uploads"}, {"PUT", "/open/copy", "x-amz-copy-source: bkt/k"},
	} {
		g.publish()
		g.replace(objects.Bucket{})
		g.as(nobody, r[0], r[1], "", r[2:]...).want(403, "")
		g.holds("/bkt/k", "private")
		g.holds("/bkt/new", "")
	}

	// A client with rights in both buckets notices nothing.
	g.publish()
	g.replace(objects.Bucket{})
	g.holds("/bkt/k", "private")
	g.replace(objects.Bucket{})
	g.as(rootKey, "PUT", "/bkt/new", "mine").want(200, "")
	g.holds("/bkt/new", "mine")

	// The refusals of a bucket end with it, too.
	g.replace(objects.Bucket{Settings: map[string]string{settings.Policy: `{"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "*"}}`}})
	g.as(nobody, "GET", "/bkt/k", "").want(200, "private")
}

// An upload may take much longer than the settings are remembered.
func TestSlowUploadNeverReachesASuccessor(t *testing.T) {
	g, content := start(t, Config{}), strings.Repeat("x", 1<<20)
	for _, c := range []struct {
		who    signature.Signer
		next   objects.Bucket
		status int
		holds  string
	}{{nobody, objects.Bucket{}, 403, ""}, {rootKey, objects.Bucket{Ownership: acl.ObjectWriter}, 503, ""}, {rootKey, objects.Bucket{Ownership: acl.ObjectWriter}, 200, content}} {
		g.publish()
		uploading := g.blobs.nextUpload()
		conn, next := g.dial(with(g.sign(c.who, "PUT", "/bkt/new", content), fmt.Sprint("Content-Length: ", len(content))))
		_, _ = io.WriteString(conn, content[:len(content)-1])
		<-uploading
		g.replace(c.next)
		_, _ = io.WriteString(conn, content[len(content)-1:])
		next().want(c.status, "")
		g.holds("/bkt/new", c.holds)
	}
}
