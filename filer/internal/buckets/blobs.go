package buckets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"weed/client"
	"weed/filer/codec"
	"weed/filer/internal/chunks"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/meta/capability"
)

// bucketBlobs stores the contents of objects in the same way as the contents of files.
type bucketBlobs struct{ service *Service }

// Upload implements objects.Blobs. The rule for the object's path places the chunks, as it does for files. Without a rule all buckets share volumes.
// A collection for each bucket would need its own volumes, and many buckets would use up the volume slots.
func (b bucketBlobs) Upload(ctx context.Context, bucket, key string, r io.Reader, size int64) (*objects.Upload, error) {
	at := b.placeOf(bucket, key)
	at.Stripes = b.service.mayStripe(ctx, size)
	in, err := b.service.Chunks.Write(ctx, r, size, at, b.service.ChunkBytes, chunks.DefaultMime)
	if err != nil {
		return nil, err
	}
	return &objects.Upload{Chunks: in.Chunks, MD5: in.MD5, Size: in.Size, Uses: in.Uses(), Settle: in.Settle}, nil
}

// Open implements objects.Blobs.
func (b bucketBlobs) Open(ctx context.Context, chunks []codec.Chunk, start, length int64) (io.ReadCloser, error) {
	body, err := b.service.Chunks.Open(ctx, "", chunks, start, length)
	return body, asGone(err)
}

func asGone(err error) error {
	if errors.Is(err, client.ErrNotFound) {
		return fmt.Errorf("%w: %w", objects.ErrGone, err)
	}
	return err
}

// CheckLost fails if a chunk was lost at its last read, and still is.
func (b bucketBlobs) CheckLost(ctx context.Context, chunks []codec.Chunk, start, length int64) error {
	return asGone(b.service.Chunks.CheckLost(ctx, chunks, start, length))
}

// Probe asks whether a blob can be read, and does not wait for a server that is down.
func (b bucketBlobs) Probe(ctx context.Context, c *codec.Chunk) error {
	fid := c.FID
	if c.IsFragment() {
		return b.service.probeFragment(ctx, fid)
	}
	found, err := b.service.Impatient.Exists(ctx, fid.String())
	if err == nil && !found {
		err = fmt.Errorf("%s: %w", fid, objects.ErrGone)
	}
	return err
}

// Collect implements objects.Blobs.
func (b bucketBlobs) Collect(detached bool) {
	if detached {
		b.service.Chunks.SweepSoon()
	}
	b.service.Chunks.Collect()
}

// Show implements objects.Blobs. Buckets are served even if a file has the name of their directory.
func (b bucketBlobs) Show(ctx context.Context) error {
	if err := b.service.Files.EnsureDir(ctx, Dir); !errors.Is(err, store.ErrNotDirectory) {
		return err
	}
	return nil
}

const (
	// maxRecordBytes is the largest content that is stored in its record: one page of the embedded store. A longer content would be written
	// several times in the store, but only once in a volume.
	maxRecordBytes = 4 << 10
	// referenceBytes is about the length of a chunk in a record. A content that is no longer would not make the metadata smaller by going to a volume.
	referenceBytes = 32
)

// placeOf returns the placement of an object's content. A small content may be stored in its record, which takes one sync and no volume server. This
// applies only to objects without a collection, in a store that has as many copies as they need, as far apart.
func (b bucketBlobs) placeOf(bucket, key string) chunks.Placement {
	rule, defaults := b.service.Rules.Current().Of(Dir+store.Path("/"+bucket+"/"+key)), &b.service.Rules.Defaults
	at := chunks.Placement{Collection: cmp.Or(rule.Collection, defaults.Collection), Replication: cmp.Or(rule.Replication, defaults.Replication), Bucket: true}
	if replication := cmp.Or(at.Replication, defaults.MastersReplication); replication != "" && at.Collection == "" {
		p, err := blob.ParsePlacement(replication)
		if can := b.service.Chunks.Capabilities(); err == nil && can.Contents != nil && hasCopiesFor(can, p) {
			at.InlineBytes = referenceBytes
			if can.Contents.TakesContents() {
				at.InlineBytes = maxRecordBytes
			}
		}
	}
	return at
}

func hasCopiesFor(can *capability.Store, p blob.Placement) bool {
	has := store.Spread{DataCenters: 1, Racks: 1, Servers: 1}
	if can.Spread != nil {
		has = can.Spread.Spread()
	}
	return has.DataCenters > int(p.DataCenters) && has.Racks > int(p.DataCenters)+int(p.Racks) && has.Servers >= p.Copies()
}
