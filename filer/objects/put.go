package objects

import (
	"context"
	"encoding/hex"
	"io"

	"weed/filer/store"
)

// PutOptions say on which conditions an object is written.
type PutOptions struct {
	// Check, unless nil, judges what is there before the body is read, and at the moment of the change: nil if there is
	// no object. An error ends the write, and nothing has changed.
	Check func(now *Object) error
	// Seal, unless nil, is called when the body has been read to its end, with the object that is about to be written.
	// It may set its Checksums. An error ends the write, and nothing has changed.
	Seal func(*Object) error
	// WriteID, unless "", is the same for every try of one request. A write that meets itself succeeds, whatever Check
	// says to that.
	WriteID string
}

// judge asks the conditions about what is there. errRepeated says that it is what this request has written.
func (p *PutOptions) judge(now *Object) error {
	switch {
	case p.WriteID != "" && now != nil && now.WriteID == p.WriteID:
		return errRepeated
	case p.Check != nil:
		return p.Check(now)
	}
	return nil
}

// Put writes an object in place of the one that is there. Of o the key and what describes it count; the rest is found
// out. size is that of the body, -1 if it is not known. Errors: ErrNoBucket, ErrKey, ErrTooLarge.
func (b *Buckets) Put(ctx context.Context, bucket string, o *Object, body io.Reader, size int64, opts PutOptions) (*Object, error) {
	now, err := b.find(ctx, bucket, o.Key)
	if err == nil {
		if err = opts.judge(now); err == errRepeated {
			err = nil // the body is still to be read
		}
	}
	if err != nil {
		return nil, err
	}
	up, err := b.blobs.Upload(ctx, bucket, o.Key, body, size)
	if err != nil {
		return nil, err
	}
	next := *o
	next.Size, next.ETag, next.Modified, next.WriteID = up.Size, hex.EncodeToString(up.MD5[:]), b.now(), opts.WriteID
	next.Parts, next.DeleteMarker, next.content = 0, false, content{chunks: up.Chunks}
	if opts.Seal != nil {
		err = opts.Seal(&next)
	}
	if err == nil {
		now, err = b.replace(ctx, bucket, now, &next, &opts, store.Effects{Uses: up.Uses})
	}
	up.Settle(err)
	if err == errRepeated {
		return now, nil
	}
	if err != nil {
		return nil, err
	}
	return &next, nil
}

// replace writes an object that is complete, in place of now, which was there a moment ago. With errRepeated it returns the
// one that is there.
func (b *Buckets) replace(ctx context.Context, bucket string, now, next *Object, opts *PutOptions, effects store.Effects) (*Object, error) {
	for tries := 0; ; tries++ {
		if err := opts.judge(now); err != nil {
			return now, err
		}
		edit, err := next.write(store.Objects, "", now.was())
		if err != nil {
			return nil, err
		}
		c := store.Change{Edits: []store.Edit{edit}, Effects: effects}
		now.letGo(&c)
		if next.version, err = b.rows.Change(ctx, bucket, c); err == nil {
			b.collect(&c)
		}
		if !isConflict(err) || tries == maxConflicts {
			return next, err
		}
		if now, err = b.find(ctx, bucket, next.Key); err != nil {
			return nil, err
		}
	}
}

// Change changes what describes an object: its headers, metadata, tags, lock, owner or storage class. change is called
// again when somebody else was faster; its error ends it, and nothing has changed. Errors: ErrNoBucket, ErrNoKey.
func (b *Buckets) Change(ctx context.Context, bucket, key string, change func(*Object) error) (*Object, error) {
	for tries := 0; ; tries++ {
		now, err := b.Head(ctx, bucket, key)
		if err != nil {
			return nil, err
		}
		next := *now
		if err := change(&next); err != nil {
			return nil, err
		}
		next.Key, next.Size, next.content = now.Key, now.Size, now.content
		edit, err := next.write(store.Objects, "", now.version)
		if err != nil {
			return nil, err
		}
		next.version, err = b.rows.Change(ctx, bucket, store.Change{Edits: []store.Edit{edit}})
		if !isConflict(err) || tries == maxConflicts {
			return &next, err
		}
	}
}

// Delete removes an object, and returns it; nil if there was none. check, unless nil, judges what is there, nil for
// nothing: an error ends it, and nothing has changed. Errors: ErrNoBucket.
func (b *Buckets) Delete(ctx context.Context, bucket, key string, check func(now *Object) error) (*Object, error) {
	for tries := 0; ; tries++ {
		now, err := b.find(ctx, bucket, key)
		if err == nil && check != nil {
			err = check(now)
		}
		if now == nil || err != nil {
			return nil, err
		}
		c := store.Change{Edits: []store.Edit{{Set: store.Objects, Name: store.Name{Key: key}, Was: now.version, Do: store.Remove}}}
		now.letGo(&c)
		if _, err = b.rows.Change(ctx, bucket, c); err == nil {
			b.collect(&c)
			return now, nil
		}
		if !isConflict(err) || tries == maxConflicts {
			return nil, err
		}
	}
}
