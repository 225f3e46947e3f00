// Package objectstest has what tests of S3 buckets on several stores share: a place for contents that takes part in claims
// and drops as a filer does, and clients whose history is judged.
package objectstest

import (
	"bytes"
	"context"
	"crypto/md5" //nolint:gosec // S3's ETags
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"time"

	"weed/filer/codec"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/blob"
)

// chunkBytes is small: contents of tests have many chunks.
const chunkBytes = 4

// Disk keeps blobs in memory. Several filers may share it.
type Disk struct {
	ChunkBytes int // of later uploads

	mu     sync.Mutex
	blobs  map[blob.FileID][]byte
	held   map[*reading]bool
	volume blob.VolumeID // of the last filer
	lost   blob.VolumeID // and all volumes below it
}

// NewDisk returns an empty disk.
func NewDisk() *Disk {
	return &Disk{ChunkBytes: chunkBytes, blobs: map[blob.FileID][]byte{}, held: map[*reading]bool{}}
}

// Len returns the number of blobs.
func (d *Disk) Len() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.blobs)
}

// LoseVolumes makes all blobs unreadable that were written so far. Only filers that are opened afterwards can write.
func (d *Disk) LoseVolumes() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lost = d.volume
	clear(d.blobs)
	clear(d.held)
}

// filer uploads to fids of one claim.
type filer struct {
	disk  *Disk
	store store.Store
	claim store.Claim
	first blob.FileID
	next  int // guarded by disk.mu
}

// Open returns the buckets of a store, as a filer that has its blobs on a disk sees them.
func Open(disk *Disk, s store.Store) (*objects.Buckets, error) {
	b, _, err := open(disk, s)
	return b, err
}

func open(disk *Disk, s store.Store) (*objects.Buckets, *filer, error) {
	disk.mu.Lock()
	disk.volume++
	f := &filer{disk: disk, store: s, first: blob.FileID{Volume: disk.volume, Key: 1, Cookie: 1}}
	disk.mu.Unlock()
	f.claim = store.Claim{ID: fmt.Sprint("claim", f.first.Volume), FID: f.first.String(), Count: store.MaxClaimFIDs, Until: time.Now()}
	b, err := objects.Open(s, f, time.Now)
	if err != nil {
		return nil, nil, err
	}
	return b, f, s.AddClaim(context.Background(), f.claim)
}

// Upload implements objects.Blobs.
func (f *filer) Upload(ctx context.Context, _, _ string, r io.Reader, _ int64) (*objects.Upload, error) {
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	up := &objects.Upload{MD5: md5.Sum(data), Size: int64(len(data))} //nolint:gosec // see the import
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	for ; len(data) > 0; data = data[min(len(data), f.disk.ChunkBytes):] {
		if f.next == f.claim.Count {
			return nil, errors.New("the claim is used up")
		}
		fid := f.first
		fid.Key += blob.Key(f.next)
		part := bytes.Clone(data[:min(len(data), f.disk.ChunkBytes)])
		f.disk.blobs[fid] = part
		up.Chunks = append(up.Chunks, codec.Chunk{FID: fid, Size: int64(len(part))})
		up.Uses = append(up.Uses, store.Use{Claim: f.claim.ID, Index: f.next})
		f.next++
	}
	up.Settle = func(err error) {
		if err != nil {
			_ = f.store.Abandon(ctx, up.Uses) // what that misses goes with the claim
		}
	}
	return up, nil
}

// Open implements objects.Blobs.
func (f *filer) Open(_ context.Context, chunks []codec.Chunk, start, length int64) (io.ReadCloser, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	var all []byte
	r := &reading{disk: f.disk, blobs: map[blob.FileID][]byte{}}
	for _, c := range chunks {
		data, ok := f.disk.findLocked(c.FID)
		if !ok {
			return nil, fmt.Errorf("%s: %w", c.FID, objects.ErrGone)
		}
		all, r.blobs[c.FID] = append(all, data...), data
	}
	r.Reader, f.disk.held[r] = bytes.NewReader(all[start:start+length]), true
	return r, nil
}

// A reading keeps its blobs readable until it is closed, also if they are deleted.
type reading struct {
	io.Reader
	disk  *Disk
	blobs map[blob.FileID][]byte
}

func (r *reading) Close() error {
	r.disk.mu.Lock()
	defer r.disk.mu.Unlock()
	delete(r.disk.held, r)
	return nil
}

func (d *Disk) findLocked(fid blob.FileID) ([]byte, bool) {
	if data, ok := d.blobs[fid]; ok {
		return data, true
	}
	for r := range d.held {
		if data, ok := r.blobs[fid]; ok {
			return data, true
		}
	}
	return nil, false
}

// Probe reports a volume that is lost.
func (f *filer) Probe(_ context.Context, c *codec.Chunk) error {
	fid := c.FID
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if fid.Volume <= f.disk.lost {
		return fmt.Errorf("no server has the volume of %s", fid)
	}
	return nil
}

// Collect implements objects.Blobs. Settle does the work.
func (f *filer) Collect(bool) {}

// Show implements objects.Blobs. There is no tree.
func (f *filer) Show(context.Context) error { return nil }

// Settle releases all claims of a store and deletes what nothing refers to, as filers do in the background.
func Settle(t *testing.T, disk *Disk, s store.Store) {
	t.Helper()
	ctx := context.Background()
	claims, err := s.Claims(ctx)
	for _, c := range claims {
		err = errors.Join(err, s.ReleaseClaim(ctx, c.ID, c.Count))
	}
	for more := true; more && err == nil; {
		var swept store.Swept
		swept, err = s.Sweep(ctx, 10)
		more = swept.More
	}
	for after := ""; err == nil; {
		var drops []store.Drop
		if drops, err = s.Drops(ctx, after, 1000); len(drops) == 0 {
			break
		}
		for _, d := range drops {
			fid, bad := blob.ParseFileID(d.FID)
			disk.mu.Lock()
			delete(disk.blobs, fid)
			disk.mu.Unlock()
			err = errors.Join(err, bad)
		}
		after = drops[len(drops)-1].ID
		err = errors.Join(err, s.Dropped(ctx, drops))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// End removes what Clients has left, with its bucket. No blob may be there afterwards, and none may be missed before.
func End(t *testing.T, disk *Disk, s store.Store, b *objects.Buckets, last map[string]string) {
	t.Helper()
	ctx := context.Background()
	Settle(t, disk, s)
	for key, etag := range last {
		_, body, err := b.Get(ctx, bucket, key, func(o *objects.Object) (start, length int64, err error) { return 0, o.Size, nil })
		if err == nil {
			err = body.Close()
		} else if etag == "" && errors.Is(err, objects.ErrNoKey) {
			err = nil
		}
		_, err2 := b.Delete(ctx, bucket, key, nil)
		if err := errors.Join(err, err2); err != nil {
			t.Errorf("%s: %v", key, err)
		}
	}
	if err := b.RemoveBucket(ctx, bucket); err != nil {
		t.Error(err)
	}
	Settle(t, disk, s)
	if n := disk.Len(); n != 0 {
		t.Errorf("%d blobs are left", n)
	}
}
