package buckets

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
)

const (
	convertBatch      = 200     // files that become objects in one change
	convertBatchBytes = 1 << 20 // limit for the encoded entries of one batch
	// ProgressInterval is the time between two progress reports of a conversion.
	ProgressInterval = time.Second
	convertPasses    = 100
	// DefaultOwner is the owner of converted and imported buckets and objects that have no other owner.
	DefaultOwner = "root"
)

// Errors of a conversion.
var (
	ErrNoDirectory = errors.New("there is no such directory")
	ErrIsBucket    = errors.New("it is an S3 bucket already")
	ErrBucketName  = errors.New("this is not a valid bucket name: 3 to 63 lower-case letters, digits, hyphens and dots. Move the directory to another name")

	bucketNames = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)
)

// Conversion turns a directory into a bucket. First the bucket is created over the directory, which blocks further writes there. Then the files
// become objects, one batch in each store change. After any interruption, each file is either in the tree or in the bucket, with its chunks. When no
// file is left, the directories are removed and the bucket starts serving. An interrupted conversion can be resumed.
type Conversion struct {
	service *Service
	buckets *objects.Buckets
	bucket  string
	dir     store.Path

	batch      []objects.File
	batchBytes int
	left       int // files that a pass has not dealt with

	converted, aside atomic.Int64
}

// begin creates the bucket in the directory's place.
func (c *Conversion) begin(ctx context.Context) error {
	there, err := c.service.Store.Find(ctx, c.dir)
	if tree.IsNotFound(err) {
		switch _, err := c.buckets.Bucket(ctx, c.bucket); {
		case errors.Is(err, objects.ErrConverting):
			return nil // only the last step is missing
		case err == nil:
			return fmt.Errorf("%s: %w", c.bucket, ErrIsBucket)
		case !errors.Is(err, objects.ErrNoBucket):
			return err
		}
		return fmt.Errorf("%s: %w", c.dir, ErrNoDirectory)
	}
	if err == nil && !there.Dir {
		err = fmt.Errorf("%s: %w", c.dir, store.ErrNotDirectory)
	}
	if err != nil {
		return err
	}
	return c.buckets.BeginConversion(ctx, c.bucket, DefaultOwner)
}

// moveAll moves all files, then removes the directories that are left.
func (c *Conversion) moveAll(ctx context.Context) error {
	for pass := 0; ; pass++ {
		c.left = 0
		before := c.converted.Load() + c.aside.Load()
		err := tree.WalkRecords(ctx, c.service.Store.List, c.dir, func(path store.Path, rec *store.Record) error { return c.add(ctx, path, rec) })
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
	dir, err := c.service.Store.Find(ctx, c.dir)
	if err == nil {
		err = c.service.Store.RemoveTree(ctx, c.dir, dir.Version)
		c.service.Chunks.SweepSoon()
	}
	if err != nil && !tree.IsNotFound(err) {
		return err
	}
	return c.buckets.EndConversion(ctx, c.bucket)
}

// add puts a file into the next batch. A file that can't become an object is moved aside, such as a damaged entry or a file with a time to live.
// Objects do not expire, but the chunks of such a file would.
func (c *Conversion) add(ctx context.Context, path store.Path, rec *store.Record) error {
	if rec.Dir {
		return nil
	}
	file := store.TreeFile{Path: path, Was: rec.Version}
	e, err := tree.Decode(rec.Value)
	if err == nil && e.Expired(c.service.Files.Now().Cutoff) {
		return nil // it is removed with the directory
	}
	key := strings.TrimPrefix(string(path), string(c.dir)+"/")
	if err != nil || e.Expires != 0 || !e.TTL.IsZero() || len(key) > store.MaxKeyBytes {
		return c.setAside(ctx, file)
	}
	next := objects.File{TreeFile: file, Chunks: e.Chunks,
		Object: objects.Object{Key: key, ETag: strings.Trim(e.ETag(), `"`), Modified: e.Mtime, Owner: DefaultOwner}}
	mode := fs.FileMode(0)
	if e.Mode != tree.DefaultFileMode {
		mode = e.Mode
	}
	Describe(&next.Object, e.Mime, e.Extended, time.Time{}, mode)
	c.batch = append(c.batch, next)
	if c.batchBytes += len(rec.Value); len(c.batch) < convertBatch && c.batchBytes < convertBatchBytes {
		return nil
	}
	return c.flush(ctx)
}

// flush turns the batch into objects. If a file has changed, or an object with its key exists, flush retries the files one by one.
func (c *Conversion) flush(ctx context.Context) error {
	batch := c.batch
	c.batch, c.batchBytes = nil, 0
	if len(batch) == 0 {
		return nil
	}
	err := c.buckets.Adopt(ctx, c.bucket, batch)
	if err == nil {
		c.converted.Add(int64(len(batch)))
	}
	if !tree.IsConflict(err) && !errors.Is(err, objects.ErrTooLarge) {
		return err
	}
	for i := range batch {
		err := c.buckets.Adopt(ctx, c.bucket, batch[i:i+1])
		if err == nil {
			c.converted.Add(1)
		} else if tree.IsConflict(err) || errors.Is(err, objects.ErrTooLarge) {
			err = c.setAside(ctx, batch[i].TreeFile)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// setAside moves a file to /lost+found, under its full path. A file that has changed meanwhile is left for the next pass.
func (c *Conversion) setAside(ctx context.Context, file store.TreeFile) error {
	for n := range tree.MaxAsideNames {
		to := tree.AsideDir + file.Path
		if n > 0 {
			to += store.Path(fmt.Sprintf("~%d", n))
		}
		if _, _, err := tree.ParsePath(string(to)); err != nil {
			return fmt.Errorf("%s can't be an object, nor be moved to %s: move it: %w", file.Path, tree.AsideDir, err)
		}
		err := c.service.Files.RenameTo(ctx, file.Path, file.Was, to, 0, nil, store.Effects{})
		if err == nil {
			c.aside.Add(1)
		}
		if !tree.IsConflict(err) {
			if tree.IsNotFound(err) {
				err = nil
			}
			return err
		}
	}
	c.left++
	return nil
}

// CheckName refuses a bucket name that S3 clients can't use.
func CheckName(name string) error {
	if !bucketNames.MatchString(name) || strings.Contains(name, "..") {
		return fmt.Errorf("%.100q: %w", name, ErrBucketName)
	}
	return nil
}

// Convert creates a bucket in the place of a directory. Call Run on the result to move the files into the bucket.
func (b *Service) Convert(ctx context.Context, name string) (_ *Conversion, err error) {
	c := &Conversion{service: b, bucket: name, dir: Dir + "/" + store.Path(name)}
	if c.buckets, err = b.Objects(); err != nil {
		return nil, err
	}
	return c, c.begin(ctx)
}

// Progress returns how many files have become objects, and how many were moved aside.
func (c *Conversion) Progress() (converted, aside int64) { return c.converted.Load(), c.aside.Load() }

// Run completes the conversion, and logs the outcome.
func (c *Conversion) Run(ctx context.Context) error {
	if err := c.moveAll(ctx); err != nil {
		c.service.Log.Warn("a directory has not become an S3 bucket yet", "bucket", c.bucket, "objects", c.converted.Load(), "error", err)
		return err
	}
	c.service.Log.Info("a directory has become an S3 bucket", "bucket", c.bucket, "objects", c.converted.Load(), "aside", c.aside.Load())
	return nil
}
