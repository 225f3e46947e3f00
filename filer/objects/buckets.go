package objects

import (
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // S3's ETags
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/cluster/trustedtime"
	"weed/internal/meta/capability"
	"weed/internal/task/lanes"
	"weed/internal/task/retry"
)

// Blobs keeps the bytes of objects: what this package needs of a filer.
type Blobs interface {
	// Upload makes chunks of what r yields, for an object in a bucket. size is what is expected, -1 if that is not known.
	Upload(ctx context.Context, bucket, key string, r io.Reader, size int64) (*Upload, error)
	// Open reads length bytes of chunks that are one after the other, from start on. It never ends early without an
	// error. The chunks are not deleted before it is closed, also with a length of 0. Errors: ErrGone.
	Open(ctx context.Context, chunks []codec.Chunk, start, length int64) (io.ReadCloser, error)
	// Collect has chunks deleted soon that a change has let go of, and before that parts swept if it has detached any.
	Collect(detached bool)
	// Show makes the directory in which a filer shows buckets, if it is not there.
	Show(ctx context.Context) error
}

// Signed is a content that is checked against a SHA-256. Blobs may compute that in place of the reader.
type Signed interface {
	// DeferSHA256 must come before the first Read. If it returns a stream, Upload adds the whole content to it, and waits for that.
	DeferSHA256(*lanes.Pool) *lanes.Stream
}

// Upload is a content that has become chunks.
type Upload struct {
	Chunks []codec.Chunk
	MD5    [md5.Size]byte
	Size   int64
	Uses   []store.Use
	// Settle ends it, with the outcome of the change that was to refer to the chunks. Every upload is settled once.
	Settle func(err error)
}

// Buckets are the S3 buckets of a filer. All methods may be called from several goroutines.
type Buckets struct {
	rows    store.Buckets
	blobs   Blobs
	machine func() time.Time
	clock   *trustedtime.Clock
	catalog catalog
	crypter crypter

	contents contents
	keys     Keys
	events   Events

	probed sync.Map // blob.VolumeID -> probedVolume
}

// Open returns the buckets of a store. Errors: store.ErrNoBuckets.
func Open(s store.Store, blobs Blobs, now func() time.Time) (*Buckets, error) {
	rows, err := s.Buckets()
	if err != nil {
		return nil, err
	}
	b := New(rows, blobs, now)
	if capability.Of(s).Census != nil {
		b.catalog.gate.store, b.catalog.gate.now = s, now
	}
	return b, nil
}

// New is Open without access to the store's settings. The buckets read all formats, and write only the first.
func New(rows store.Buckets, blobs Blobs, now func() time.Time) *Buckets {
	b := &Buckets{rows: rows, blobs: blobs, machine: now, catalog: catalog{rows: rows, can: capability.OfBuckets(rows)}, crypter: crypter{hashes: newHashes()}}
	b.contents = contents{blobs: blobs, rows: rows, crypter: &b.crypter, now: b.now,
		lists: &chunkLists{maxBytes: maxListedBytes, open: map[listKey]*chunkList{}}}
	b.keys = Keys{crypter: &b.crypter, ringReadAfter: &sync.Map{}, b: b}
	b.events = Events{queues: b.catalog.can.Queues, written: make(chan struct{}, 1), b: b}
	return b
}

// Create makes a bucket. Errors: ErrBucketExists, with the bucket that is there; ErrInTree, ErrConverting.
func (b *Buckets) Create(ctx context.Context, name string, bucket Bucket) (*Bucket, error) {
	if err := b.blobs.Show(ctx); err != nil {
		return nil, err
	}
	bucket.Name, bucket.Created = name, b.now()
	err := b.catalog.write(ctx, &Bucket{}, &bucket)
	switch {
	case err == nil:
		return &bucket, nil
	case errors.Is(err, ErrInTree):
		return nil, fmt.Errorf("%w: weed shell -c \"s3.bucket.convert %s\" converts it to a bucket without copying content", err, name)
	case !isConflict(err):
		return nil, err
	}
	there, err := b.Bucket(ctx, name)
	if err != nil {
		return nil, err
	}
	return there, fmt.Errorf("%s: %w", name, ErrBucketExists)
}

// Bucket returns a bucket. Errors: ErrNoBucket, ErrConverting, with the bucket that is there.
func (b *Buckets) Bucket(ctx context.Context, name string) (*Bucket, error) {
	bucket, err := b.catalog.read(ctx, name)
	if err == nil && bucket.IsConverting() {
		err = fmt.Errorf("%s: %w", name, ErrConverting)
	}
	return bucket, err
}

// ChangeBucket changes a bucket's owner or settings. change is called again when somebody else was faster; its error
// ends it. Errors: ErrNoBucket, ErrPermanent, ErrNotVersioned, ErrNotExtended, ErrReadOnly.
func (b *Buckets) ChangeBucket(ctx context.Context, name string, change func(*Bucket) error) (*Bucket, error) {
	return b.catalog.change(ctx, asClient{}, name, change)
}

// RemoveBucket removes a bucket that holds no objects. Uploads that are open go with it. Errors: ErrNoBucket,
// ErrBucketNotEmpty.
func (b *Buckets) RemoveBucket(ctx context.Context, name string) error {
	return retry.While(isConflict, func() error {
		rec, err := b.rows.Bucket(ctx, name)
		if err != nil {
			return err
		}
		if in, damaged := decodeBucket(name, rec.Value); damaged == nil { // a damaged record can be removed
			if err := cmp.Or(judgedIn(ctx, name).meet(in), b.catalog.admit(ctx, asClient{}, in), LinkOf(b, name).keepsNothing(ctx, in)); err != nil {
				return err
			}
			if err := rememberImport(ctx, b, in); err != nil {
				return err
			}
		}
		if err = b.catalog.remove(ctx, name, rec.Version); err == nil {
			b.blobs.Collect(true)
		}
		return err
	})
}

// Ping returns nil if the store answers and takes writes.
func (b *Buckets) Ping(ctx context.Context) error {
	if s := b.catalog.can.Pinger; s != nil {
		return s.Ping(ctx)
	}
	_, err := b.Buckets(ctx, "", "", 1)
	return err
}

// Buckets returns up to limit buckets whose names have a prefix and are behind after.
func (b *Buckets) Buckets(ctx context.Context, prefix, after string, limit int) ([]Bucket, error) {
	recs, err := b.rows.Buckets(ctx, store.ListOptions{Prefix: prefix, After: after, Limit: limit})
	if err != nil {
		return nil, err
	}
	list := make([]Bucket, len(recs))
	var bad []error
	for i, rec := range recs {
		bucket, err := decodeBucket(rec.Name, rec.Value)
		if err != nil {
			bad = append(bad, err)
			continue
		}
		bucket.version = rec.Version
		list[i] = *bucket
	}
	return list, errors.Join(bad...)
}

func checkKey(key string) error {
	if key == "" || len(key) > store.MaxKeyBytes {
		return fmt.Errorf("%w: this one has %d", ErrKey, len(key))
	}
	return nil
}

// find returns the current object of a key, with where its bytes are; nil if there is none.
func (b *Buckets) find(ctx context.Context, bucket, key string) (*Object, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	row, err := b.rows.Row(ctx, bucket, store.Objects, store.Name{Key: key})
	if isMissing(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	o, err := objectOf(&row)
	return b.crypter.revealed(ctx, o, err)
}

// objectOf reads a row.
func objectOf(row *store.Row) (*Object, error) {
	o, err := decodeObject(row.Head, row.Body)
	if err != nil {
		return nil, fmt.Errorf("%q: %w", row.Key, err)
	}
	o.Key, o.version = row.Key, row.Version
	return o, nil
}

// was is the version that a change of an object takes the place of.
func (o *Object) was() store.Version {
	if o == nil {
		return 0
	}
	return o.version
}

// letGo adds to a change that nothing refers to an object's bytes afterwards.
func (o *Object) letGo(c *store.Change) {
	if o == nil {
		return
	}
	c.Drops = append(c.Drops, o.content.fids()...)
	if o.content.upload != "" {
		c.Detach = append(c.Detach, store.Run{Upload: o.content.upload})
	}
}

// write returns the edit that puts an object into a set.
func (o *Object) write(set store.Set, id string, was store.Version) (store.Edit, error) {
	head, body := o.encode()
	if len(head) > store.MaxHeadBytes || len(body) > store.MaxValueBytes || o.content.striped && len(o.content.chunks) > maxFragments {
		return store.Edit{}, fmt.Errorf("%w: %d bytes of headers, metadata and tags, and %d bytes of chunk locations", ErrTooLarge, len(head), len(body))
	}
	return store.Edit{Set: set, Name: store.Name{Key: o.Key, ID: id}, Was: was, Head: head, Body: body}, nil
}

// SetVersioning sets the state of a bucket's versioning. mfaDeleteOff stays set once it was given, as in AWS. Errors are those of ChangeBucket.
func SetVersioning(ctx context.Context, b *Buckets, bucket string, state Versioning, mfaDeleteOff bool) error {
	_, err := b.ChangeBucket(ctx, bucket, func(in *Bucket) error {
		in.Versioning, in.MFADeleteOff = state, in.MFADeleteOff || mfaDeleteOff
		return b.catalog.gate.fitBucket(ctx, in)
	})
	return err
}
