package filer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/wire"
)

const (
	convertBatch      = 200     // files that become objects in one change
	convertBatchBytes = 1 << 20 // of their entries
	convertTell       = time.Second
	convertPasses     = 100
	bucketOwner       = "root" // of buckets that no client of S3 has made
)

var (
	errNoDirectory = errors.New("there is no such directory")
	errIsBucket    = errors.New("it is an S3 bucket already")
	errBucketName  = errors.New("this is no name of an S3 bucket: 3 to 63 lower-case letters, digits, hyphens and dots. Move the directory to another name")

	bucketNames = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)
)

// conversion makes a bucket of a directory. First the bucket is made over the directory, so that nothing is written there any
// more. Then files become objects, some in each change of the store: whatever ends it, each file is in one of them, with its
// chunks. When no file is left the directories go, and the bucket serves. One that was broken off goes on from there.
type conversion struct {
	f       *Filer
	buckets *objects.Buckets
	bucket  string
	dir     store.Path

	batch      []objects.File
	batchBytes int
	left       int // files that a pass has not dealt with

	converted, aside atomic.Int64
}

// serveConvert answers POST /.weed/convert: see wire.PathFilerConvert.
func (f *Filer) serveConvert(r *call) {
	name := r.query.Get("bucket")
	c := &conversion{f: f, bucket: name, dir: bucketsDir + "/" + store.Path(name)}
	err := error(nil)
	if !bucketNames.MatchString(name) || strings.Contains(name, "..") {
		err = fmt.Errorf("%.100q: %w", name, errBucketName)
	}
	if err == nil {
		err = f.wantsAdmin(r, &objects.Bucket{Name: name})
	}
	if err == nil {
		c.buckets, err = f.Buckets()
	}
	if err == nil {
		err = c.begin(r.ctx)
	}
	if err != nil {
		f.fail(r, err)
		return
	}
	f.answerLines(r, func(ctx context.Context, tell teller) {
		say := func(now wire.Conversion) {
			now.Objects, now.Aside = c.converted.Load(), c.aside.Load()
			tell(&now, true)
		}
		var beside sync.WaitGroup
		telling, stop := context.WithCancel(ctx)
		beside.Go(func() {
			for pause(telling, convertTell) {
				say(wire.Conversion{})
			}
		})
		err := c.run(ctx)
		stop()
		beside.Wait()
		if err != nil {
			f.log.Warn("a directory has not become an S3 bucket yet", "bucket", name, "objects", c.converted.Load(), "error", err)
			say(wire.Conversion{Failure: err.Error()})
			return
		}
		f.log.Info("a directory has become an S3 bucket", "bucket", name, "objects", c.converted.Load(), "aside", c.aside.Load())
		say(wire.Conversion{Done: true})
	})
}

// begin has the bucket take the directory's place.
func (c *conversion) begin(ctx context.Context) error {
	there, err := c.f.store.Find(ctx, c.dir)
	if isNotFound(err) {
		switch _, err := c.buckets.Bucket(ctx, c.bucket); {
		case errors.Is(err, objects.ErrConverting):
			return nil // all but its end was done
		case err == nil:
			return fmt.Errorf("%s: %w", c.bucket, errIsBucket)
		case !errors.Is(err, objects.ErrNoBucket):
			return err
		}
		return fmt.Errorf("%s: %w", c.dir, errNoDirectory)
	}
	if err == nil && !there.Dir {
		err = fmt.Errorf("%s: %w", c.dir, store.ErrNotDirectory)
	}
	if err != nil {
		return err
	}
	return c.buckets.BeginConversion(ctx, c.bucket, bucketOwner)
}

// run moves all files, then removes the directories that are left.
func (c *conversion) run(ctx context.Context) error {
	for pass := 0; ; pass++ {
		c.left = 0
		before := c.converted.Load() + c.aside.Load()
		err := visitRecords(ctx, c.f.store.List, c.dir, func(path store.Path, rec *store.Record) error { return c.add(ctx, path, rec) })
		if err == nil {
			err = c.flush(ctx)
		}
		if err != nil {
			return err
		}
		if c.left == 0 && c.converted.Load()+c.aside.Load() == before {
			break
		}
		if pass == convertPasses {
			return fmt.Errorf("%s: %w", c.dir, store.ErrConflict)
		}
	}
	dir, err := c.f.store.Find(ctx, c.dir)
	if err == nil {
		err = c.f.store.RemoveTree(ctx, c.dir, dir.Version)
		c.f.drops.sweepSoon()
	}
	if err != nil && !isNotFound(err) {
		return err
	}
	return c.buckets.EndConversion(ctx, c.bucket)
}

// add takes a file into the next batch. What can't be an object is moved aside: a file with a time to live, since objects have
// none and its chunks go, and an entry that is damaged.
func (c *conversion) add(ctx context.Context, path store.Path, rec *store.Record) error {
	if rec.Dir {
		return nil
	}
	file := store.TreeFile{Path: path, Was: rec.Version}
	e, err := decodeEntry(rec.Value)
	if err == nil && e.expired(c.f.now()) {
		return nil // it goes with the directory
	}
	key := strings.TrimPrefix(string(path), string(c.dir)+"/")
	if err != nil || e.Expires != 0 || !e.TTL.IsZero() || len(key) > store.MaxKeyBytes {
		return c.setAside(ctx, file)
	}
	next := objects.File{TreeFile: file, Chunks: e.Chunks,
		Object: objects.Object{Key: key, ETag: strings.Trim(e.etag(), `"`), Modified: e.Mtime, Owner: bucketOwner}}
	mode := fs.FileMode(0)
	if e.Mode != defaultFileMode {
		mode = e.Mode
	}
	describe(&next.Object, e.Mime, e.Extended, time.Time{}, mode)
	c.batch = append(c.batch, next)
	if c.batchBytes += len(rec.Value); len(c.batch) < convertBatch && c.batchBytes < convertBatchBytes {
		return nil
	}
	return c.flush(ctx)
}

// flush makes objects of the batch. If others have changed one of the files, or there is an object of its key, each is tried by
// itself.
func (c *conversion) flush(ctx context.Context) error {
	batch := c.batch
	c.batch, c.batchBytes = nil, 0
	if len(batch) == 0 {
		return nil
	}
	err := c.buckets.Adopt(ctx, c.bucket, batch)
	if err == nil {
		c.converted.Add(int64(len(batch)))
	}
	if !isConflict(err) && !errors.Is(err, objects.ErrTooLarge) {
		return err
	}
	for i := range batch {
		err := c.buckets.Adopt(ctx, c.bucket, batch[i:i+1])
		if err == nil {
			c.converted.Add(1)
		} else if isConflict(err) || errors.Is(err, objects.ErrTooLarge) {
			err = c.setAside(ctx, batch[i].TreeFile)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// setAside moves a file to /lost+found, under its whole path. One that is another by now is left for the next pass.
func (c *conversion) setAside(ctx context.Context, file store.TreeFile) error {
	for n := range maxAsideNames {
		to := asideDir + file.Path
		if n > 0 {
			to += store.Path(fmt.Sprintf("~%d", n))
		}
		if _, _, err := parsePath(string(to)); err != nil {
			return fmt.Errorf("%s can't be an object, nor be moved to %s: move it: %w", file.Path, asideDir, err)
		}
		err := c.f.renameTo(ctx, file.Path, file.Was, to, 0, nil, store.Effects{})
		if err == nil {
			c.aside.Add(1)
		}
		if !isConflict(err) {
			if isNotFound(err) {
				err = nil
			}
			return err
		}
	}
	c.left++
	return nil
}

// getEither reads a file of a directory that is becoming a bucket: in the tree, or when it is not there any more in the bucket.
func (c *bucketCall) getEither() error {
	if err := c.who.may(c.in, opGet, c.key); err != nil {
		return err
	}
	if rec, err := c.f.store.Find(c.ctx, c.path); err == nil && rec.Dir {
		return objects.ErrConverting // a part of it may be in the bucket
	}
	c.granted = c.path
	err := c.f.tryGet(c.call, c.path, false)
	if isNotFound(err) {
		return c.getObject()
	}
	return err
}
