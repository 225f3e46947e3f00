package filer

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"weed/filer/internal/httpapi"
	"weed/filer/objects"
)

func TestShortListingsPassLongOnes(t *testing.T) {
	x := start(t)
	x.parts.Listings.TryAcquire(httpapi.ListedAtOnce)
	x.want(200, "GET", "/?limit=1000", "")
}

func TestDeletedObjectOfManyChunksIsReadToItsEnd(t *testing.T) {
	const parts, chunksEach, chunkBytes = 3, 200, 2 << 10
	x, ctx := start(t, func(c *Config) { c.ChunkBytes = chunkBytes }), t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	b, err := x.filer.backend.Buckets()
	must(err)
	_, err = b.Create(ctx, "bkt", objects.Bucket{})
	must(err)
	id, err := b.Begin(ctx, "bkt", &objects.Object{Key: "k"})
	must(err)
	var content string
	var refs []objects.PartRef
	for n := 1; n <= parts; n++ {
		text := fmt.Sprint(n) + random(chunksEach*chunkBytes-1)
		part, err := b.PutPart(ctx, "bkt", "k", id, n, strings.NewReader(text), -1, nil)
		must(err)
		content, refs = content+text, append(refs, objects.PartRef{Number: n, ETag: part.ETag})
	}
	_, err = b.Complete(ctx, "bkt", "k", id, refs, objects.CompleteOptions{})
	must(err)
	if x.want(200, "GET", "/buckets/bkt/k", "", key("admin")...).body != content {
		t.Error("the download has other bytes")
	}
	const skipped = chunksEach * chunkBytes
	_, body, err := b.Get(ctx, "bkt", "k", func(o *objects.Object) (int64, int64, error) { return skipped, o.Size - skipped, nil })
	must(err)
	_, err = b.Delete(ctx, "bkt", "k", nil)
	must(err)
	waitFor(t, "only the first part is deleted", func() error {
		if n := len(x.cluster.Blobs()); n != (parts-1)*chunksEach {
			return fmt.Errorf("%d chunks are left", n)
		}
		return nil
	})
	if got, err := io.ReadAll(body); err != nil || string(got) != content[skipped:] {
		t.Errorf("%d bytes: %v", len(got), err)
	}
	must(body.Close())
	x.settled(0)
}
