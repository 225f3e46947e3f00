package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"sync"

	"golang.org/x/sync/errgroup"

	"weed/filer"
	"weed/filer/codec"
	"weed/filer/store"
	"weed/filer/store/bolt"
	"weed/internal/meta/kv"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/task/pace"
	"weed/internal/wire"
)

const partWorkers = 8

// Part is a bucket or a path of a point.
type Part struct {
	Bucket, Path string // one of them
	Object       string // the only key of the bucket; "" for all
	As           string // its name in the running store; "" for the same
	Overwrite    bool
}

// Tally counts the files, objects and versions of a Part.
type Tally struct {
	Restored, Same, Kept, Lost int64
	Bytes                      int64
	Outdated                   int64 // keys with an earlier version in place of their lost latest version
	NewBucket                  bool
	FirstLost                  error
}

// RestorePart copies a part of the point into a running store, with new chunks. The same call continues after an interruption.
func (s *Source) RestorePart(ctx context.Context, c *Cluster, part Part) (Tally, error) {
	if len(s.Point.Stores) == 0 {
		return Tally{}, errors.New("the point has only blobs, and no files or buckets")
	}
	stores, err := c.StoresToFill(ctx)
	if err != nil {
		return Tally{}, err
	}
	for i := range s.Point.Stores {
		names := &s.Point.Stores[i]
		r := &partRestore{Part: part, source: s, blobs: blobs{source: s}, deleted: deletions{source: s}}
		for _, running := range stores {
			if running.ID == names.ID || len(stores) == 1 {
				r.into = running
			}
		}
		if r.into == nil {
			return Tally{}, fmt.Errorf("the cluster runs %d metadata stores, and none of them is the saved store %s: start a filer or a gateway with that store", len(stores), names.ID)
		}
		if err = r.from(ctx, names); !errors.Is(err, errNotSaved) {
			return r.tally, err
		}
	}
	return Tally{}, fmt.Errorf("%w: %s%s, at %s", errNotSaved, path.Join(part.Bucket, part.Object), part.Path, s.name())
}

var errNotSaved = errors.New("the point has no such bucket, object or path")

// partRestore restores a Part from one saved store.
type partRestore struct {
	Part
	source  *Source
	into    *remote.Store
	blobs   blobs
	deleted deletions
	meter   *pace.Meter
	// checking paces the reads of contents that are not sent.
	checking *pace.Meter

	mu    sync.Mutex
	tally Tally
}

// A unit is a key of a bucket with all its versions, or an entry of the tree.
type unit func(ctx context.Context, name string) error

// from rebuilds the names in a temporary store, which finds the part and reads it by the usual rules.
func (r *partRestore) from(ctx context.Context, names *repo.Names) (err error) {
	dir, err := os.MkdirTemp("", "weed-restore-")
	if err != nil {
		return fmt.Errorf("unpack the point's metadata: %w: set TMPDIR to a directory that can be written, or give the container a volume at /tmp", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	err = r.source.writeStore(ctx, dir, names, func(t kv.Table) bool {
		return t == kv.Settings || r.Path != "" && t == kv.Tree || t == kv.Buckets || r.Bucket != "" && (t == kv.Rows || t == kv.Bodies)
	})
	if err != nil {
		return fmt.Errorf("unpack the point's metadata into %s (TMPDIR chooses that place): %w", dir, err)
	}
	saved, err := bolt.Open(dir, store.Options{FIDs: filer.FIDs})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, saved.Close()) }()
	defer r.deleted.saved.close()
	var plan plan
	defer plan.order.Close()
	var restore unit
	if r.meter = (pace.Pace{}).Begin("", -1); r.Bucket != "" {
		restore, err = r.planBucket(ctx, saved, &plan)
	} else {
		restore, err = r.planTree(ctx, saved, &plan)
	}
	if err != nil {
		return err
	}
	r.meter = r.source.Begin("contents", plan.bytes)
	r.checking = pace.Pace{BytesPerSecond: r.source.BytesPerSecond}.Begin("", -1)
	workers, ctx := errgroup.WithContext(ctx)
	workers.SetLimit(partWorkers)
	units := plan.order.Sorted()
	for ctx.Err() == nil && units.Next() {
		name := units.Row.Key[placeBytes:]
		workers.Go(func() error { return restore(ctx, name) })
	}
	stopped := ctx.Err()
	return cmp.Or(workers.Wait(), units.Err, stopped)
}

// A plan orders the units by the place of their chunks. So a segment of a volume is read about once, and not once for each small object.
type plan struct {
	order repo.Spool
	bytes int64
}

const placeBytes = 4 + 8

func (p *plan) add(name string, chunks []codec.Chunk) error {
	place := make([]byte, placeBytes)
	if len(chunks) > 0 {
		binary.BigEndian.PutUint32(place, uint32(chunks[0].FID.Volume))
		binary.BigEndian.PutUint64(place[4:], uint64(chunks[0].FID.Key))
	}
	return p.order.Add(kv.Write{Key: string(place) + name})
}

func sizeOf(chunks []codec.Chunk) (n int64) {
	for i := range chunks {
		n += chunks[i].Size
	}
	return n
}

// offer sends one item. It first asks whether the store wants the item, so that it reads no content in vain. Errors: errLost.
func (r *partRestore) offer(ctx context.Context, item *wire.RestoreItem, chunks []codec.Chunk) (outcome wire.RestoreOutcome, err error) {
	item.Bytes = sizeOf(chunks)
	err = remote.Persist(ctx, remote.Patience, func() (err error) {
		if item.Probe = item.Bytes > 0 && chunks[0].Data == ""; item.Probe {
			outcome, err = r.send(ctx, item, nil)
		}
		if err == nil && (!item.Probe || outcome == wire.Restored) {
			item.Probe = false
			outcome, err = r.send(ctx, item, chunks)
		}
		return err
	})
	// The store compares only metadata. What the point lacks, the store has probably lost too, so that must not count as unchanged.
	if err == nil && !r.source.Point.Complete && (outcome == wire.Same || outcome == wire.Kept) {
		_, err = io.Copy(io.Discard, r.checking.Reader(ctx, r.blobs.content(ctx, chunks)))
	}
	if err == nil && outcome == wire.Same && r.source.Point.Loss != "" {
		err = r.deleted.check(ctx, chunks, func(bytes int64) error { return r.checking.Add(ctx, bytes) })
	}
	return outcome, err
}

// count adds the result of an offer to the tally. It returns the errors that end the restore.
func (r *partRestore) count(name string, item *wire.RestoreItem, outcome wire.RestoreOutcome, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch t := &r.tally; {
	case errors.Is(err, errLost): // the other objects are still worth having
		t.Lost, t.FirstLost = t.Lost+1, cmp.Or(t.FirstLost, fmt.Errorf("%q: %w", name, err))
		if item.Bucket != "" && !item.Latest {
			r.source.warn("the point lacks data of an earlier version of %q", name)
		} else {
			r.source.warn("the point lacks data of %q", name)
		}
	case err != nil:
		return fmt.Errorf("%q: %w", name, err)
	case outcome == wire.Restored:
		t.Restored, t.Bytes = t.Restored+1, t.Bytes+item.Bytes
		return nil
	case outcome == wire.Same:
		t.Same++
	case outcome == wire.Kept:
		t.Kept++
	}
	r.meter.Skip(item.Bytes)
	return nil
}

func (r *partRestore) send(ctx context.Context, item *wire.RestoreItem, chunks []codec.Chunk) (outcome wire.RestoreOutcome, err error) {
	var head bytes.Buffer
	if err := gob.NewEncoder(&head).Encode(item); err != nil {
		return "", err
	}
	content := r.meter.Reader(ctx, r.blobs.content(ctx, chunks))
	err = r.into.Post(ctx, wire.PathRestoreItem, io.MultiReader(&head, content), int64(head.Len())+sizeOf(chunks),
		func(in io.Reader) error { return json.NewDecoder(in).Decode(&outcome) })
	return outcome, content.Explain(err)
}
