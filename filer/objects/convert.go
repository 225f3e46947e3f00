package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"weed/filer/codec"
	"weed/filer/store"
)

// settingConverting marks a bucket into which files of the tree are still on their way.
const settingConverting = "converting"

// ErrConverting says that files are becoming a bucket's objects: until all have, it serves nobody.
var ErrConverting = errors.New("a directory is becoming this bucket")

// ErrInTree says that the filer has a directory of a bucket's name.
var ErrInTree = store.ErrInTree

// BeginConversion makes a bucket of the directory that is at its place, or goes on with that: until EndConversion others meet
// ErrConverting. Errors: store.ErrNotDirectory.
func (b *Buckets) BeginConversion(ctx context.Context, name, owner string) error {
	next := Bucket{Created: b.now(), Owner: owner, Settings: map[string]string{settingConverting: "1"}}
	_, err := b.rows.PutBucket(ctx, name, store.OverDir, next.encode())
	if !isConflict(err) {
		return err
	}
	_, err = b.ChangeBucket(ctx, name, func(now *Bucket) error {
		if now.Settings == nil {
			now.Settings = map[string]string{}
		}
		now.Settings[settingConverting] = "1"
		return nil
	})
	return err
}

// IsConverting reports whether files are still on their way into a bucket.
func (b *Bucket) IsConverting() bool { return b.Settings[settingConverting] != "" }

// EndConversion has the bucket serve. Errors: ErrNoBucket.
func (b *Buckets) EndConversion(ctx context.Context, name string) error {
	_, err := b.ChangeBucket(ctx, name, func(now *Bucket) error {
		delete(now.Settings, settingConverting)
		return nil
	})
	return err
}

// File is a file of the tree that becomes an object.
type File struct {
	store.TreeFile
	Object Object // its key and what describes it
	Chunks []codec.Chunk
}

// Adopt makes objects of files, which leave the tree in the same change: all or none. Errors: ErrNoBucket, ErrKey,
// store.ErrConflict (a file has changed, or there is an object of its key).
func (b *Buckets) Adopt(ctx context.Context, bucket string, files []File) error {
	var c store.Change
	for i := range files {
		f := &files[i]
		o := f.Object
		o.Size, o.content = 0, content{chunks: f.Chunks}
		for i := range f.Chunks {
			o.Size += f.Chunks[i].Size
		}
		err := cmp.Or(checkKey(o.Key), b.catalog.gate.fit(ctx, &o))
		if err == nil {
			var edit store.Edit
			edit, err = o.write(store.Objects, "", 0)
			c.Edits, c.Takes = append(c.Edits, edit), append(c.Takes, f.TreeFile)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", f.Path, err)
		}
	}
	_, err := b.rows.Change(ctx, bucket, c)
	return err
}
