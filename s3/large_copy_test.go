package s3

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"strings"
	"testing"

	"weed/filer/objects"
	"weed/internal/bucket/sse"
)

func TestLargeCopy(t *testing.T) {
	const source, content = "x-amz-copy-source: /bkt/a", "more than two parts of ten"
	g := start(t, Config{copyBytes: 10})
	g.as(rootKey, "PUT", "/bkt/a", content).want(200, "")
	g.as(rootKey, "PUT", "/bkt/b", "", source).want(400, "larger than the maximum")

	g = startRaised(t, Config{copyBytes: 10, LargeCopies: true})
	g.as(rootKey, "PUT", "/bkt/a", content, "x-amz-meta-kept: yes", "x-amz-tagging: k=v").want(200, "")
	sum := sha256.Sum256([]byte(content))
	for range 2 { // an SDK repeats its request
		g.as(rootKey, "PUT", "/bkt/b", "", source, "x-amz-checksum-algorithm: SHA256", "if-none-match: *", "amz-sdk-invocation-id: 1").
			want(200, base64.StdEncoding.EncodeToString(sum[:]))
	}
	g.as(rootKey, "GET", "/bkt/b", "").want(200, content).has("x-amz-meta-kept: yes", "x-amz-tagging-count: 1")
	g.as(rootKey, "GET", "/bkt/b?partNumber=3", "", "x-amz-checksum-mode: ENABLED").want(206, content[20:])
	g.as(rootKey, "PUT", "/bkt/b", "", source, "if-none-match: *").want(412, "")
	g.as(writer, "PUT", "/bkt/own/b", "", source).want(403, "")

	g.as(rootKey, "PUT", "/bkt/encrypted", "", source, "x-amz-server-side-encryption: AES256").want(200, "")
	g.as(rootKey, "GET", "/bkt/encrypted", "").want(200, content).has("x-amz-server-side-encryption: AES256")
	if open := g.as(rootKey, "GET", "/bkt?uploads", "").want(200, "").body; strings.Contains(open, "<Upload>") {
		t.Errorf("an upload is left: %s", open)
	}
}

func TestLargeCopyDoesNotStayPlainUnderANewDefault(t *testing.T) {
	g, ctx := startRaised(t, Config{copyBytes: 10, LargeCopies: true}), t.Context()
	upload, err1 := g.buckets.Begin(ctx, "bkt", &objects.Object{Key: "late"})
	part, err2 := g.buckets.PutPartWith(ctx, "bkt", "late", upload, 1, strings.NewReader("x"), 1, objects.PartOptions{})
	if err := errors.Join(err1, err2, g.buckets.Keys().SetRule(ctx, "bkt", sse.Rule{Mode: sse.S3})); err != nil {
		t.Fatal(err)
	}
	_, err := g.buckets.Complete(ctx, "bkt", "late", upload, []objects.PartRef{{Number: 1, ETag: part.ETag}}, objects.CompleteOptions{AsPut: true})
	if !errors.Is(err, objects.ErrNowEncrypted) {
		t.Error(err)
	}
	g.as(rootKey, "PUT", "/bkt/a", "more than one part").want(200, "")
	g.as(rootKey, "PUT", "/bkt/b", "", "x-amz-copy-source: /bkt/a").want(200, "")
}
