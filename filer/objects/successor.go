package objects

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"weed/filer/store"
)

// A store knows a bucket by its name, and a name can pass to a successor: a new bucket, after the old one was deleted. This file keeps
// a request that was judged by the settings of one bucket away from the objects of its successor. The time of creation tells them apart.

// Judged returns the context for a request that was judged by the settings of a bucket. If a method then finds a successor under
// that name, it calls again, and ends with its error. Without again, it ends with ErrNoBucket.
//
// With again, only one goroutine may use the context at a time.
func Judged(ctx context.Context, in *Bucket, again func(successor *Bucket) error) context.Context {
	return &judged{Context: ctx, name: in.Name, created: in.Created, again: again}
}

type judged struct {
	context.Context
	name    string
	created time.Time
	again   func(*Bucket) error
}

type judgedKey struct{}

// Value implements context.Context.
func (j *judged) Value(key any) any {
	if key == (judgedKey{}) {
		return j
	}
	return j.Context.Value(key)
}

// judgedIn returns nil if the request was not judged in a bucket of that name. A copy is judged in two buckets.
func judgedIn(ctx context.Context, name string) *judged {
	j, _ := ctx.Value(judgedKey{}).(*judged)
	if j == nil || j.name == name {
		return j
	}
	return judgedIn(j.Context, name)
}

// covers reports whether the request may use a bucket without being judged again.
func (j *judged) covers(b *Bucket) bool { return j == nil || j.created.Equal(b.Created) }

// meet is called with a bucket that was just read from the store.
func (j *judged) meet(b *Bucket) error {
	if j.covers(b) {
		return nil
	}
	if j.again == nil {
		return fmt.Errorf("%s was deleted during the request: %w", b.Name, ErrNoBucket)
	}
	err := j.again(b)
	if err == nil {
		j.created = b.Created
	}
	return err
}

// SameRecord reports whether two buckets were read from the same state of one record.
func (b *Bucket) SameRecord(other *Bucket) bool {
	return b.version == other.version && b.Created.Equal(other.Created)
}

// A watermark is the highest version of a row that is known to be older than any successor of a bucket.
type watermark struct {
	created time.Time
	version atomic.Uint64
}

// confirm is called after a read, and makes sure that it was of the bucket in which the request was judged. row is the version of
// the row that was read, or 0 for a listing or a missing row.
//
// Versions only grow, so the rows of a successor are above the watermark. Most reads of an object therefore cost no second read.
func (c *catalog) confirm(ctx context.Context, name string, row store.Version) error {
	j := judgedIn(ctx, name)
	if j == nil {
		return nil
	}
	if w := c.watermarkOf(name, j.created); w != nil && row != 0 && uint64(row) <= w.version.Load() {
		return nil
	}
	in, err := c.read(ctx, name)
	if err == nil {
		c.raise(in, row)
	}
	return err
}

func (c *catalog) watermarkOf(name string, created time.Time) *watermark {
	if found, ok := c.watermarks.Load(name); ok && found.(*watermark).created.Equal(created) {
		return found.(*watermark)
	}
	return nil
}

// raise records that a bucket existed when a row with this version had been written.
func (c *catalog) raise(in *Bucket, row store.Version) {
	if c.can.Extended == nil { // only its versions are known to grow
		return
	}
	w := c.watermarkOf(in.Name, in.Created)
	if w == nil {
		w = &watermark{created: in.Created}
		c.watermarks.Store(in.Name, w)
	}
	if uint64(row) > w.version.Load() { // a race may leave the lower of two versions, which costs one more read
		w.version.Store(uint64(row))
	}
}
