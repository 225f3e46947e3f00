package objects

import (
	"cmp"
	"context"
	"io"

	"weed/internal/bucket/sse"
)

// PutOptions say on which conditions an object is written.
type PutOptions struct {
	// Check, unless nil, judges what is there before the body is read, and at the moment of the change: nil if there is
	// no object. An error ends the write, and nothing has changed.
	Check func(now *Object) error
	// Seal, unless nil, is called when the body has been read to its end, with the object that is about to be written.
	// Its ETag is the MD5 of the body. It may set its Checksums. An error ends the write, and nothing has changed.
	Seal func(*Object) error
	// WriteID, unless "", is the same for every try of one request. A write that meets itself succeeds, whatever Check
	// says to that.
	WriteID string
	// CopyOf, unless nil, is the version whose stored content the body is: see Versions.Stored. The new object gets its ETag and its checksums.
	// An encrypted version is copied as it is, without a key. The ring must have the key that it was written with.
	CopyOf *Object

	onlyAdds  bool // see mutation.keeps
	setsAside bool // see mutation.setsAside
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

// Put writes an object in place of the one that is there, or as its next version. Of o the key and what describes it count; the rest is found
// out. size is that of the body, -1 if it is not known. Errors: ErrNoBucket, ErrKey, ErrTooLarge, ErrNoLocking, ErrQuota,
// ErrNowEncrypted, ErrCustomerKeysBlocked, and those of sse.Ring.NewKey.
func (b *Buckets) Put(ctx context.Context, bucket string, o *Object, body io.Reader, size int64, opts PutOptions) (*Object, error) {
	var latest *Object
	var seenIn *Bucket // the settings with which latest was read
	_, err := b.mutate(ctx, asClient{}, bucket, func(m *mutation) (err error) {
		if latest, err = m.latest(o.Key); err != nil {
			return err
		}
		seenIn, m.probes = m.in, true
		if err := opts.judge(latest.current()); err == errRepeated {
			return nil // the body is still to be read
		} else if err != nil {
			return err
		}
		return m.admits(o, size, latest)
	})
	if err != nil {
		return nil, err
	}
	next := *o
	up, err := b.contents.uploadObject(ctx, seenIn, &next, body, size, &opts)
	if err != nil {
		return nil, err
	}
	asked := next.Lock
	next.version, err = b.mutate(ctx, asClient{}, bucket, func(m *mutation) (err error) {
		if m.in != seenIn { // the first try relies on the read before the upload
			latest, err = m.latest(o.Key)
		}
		if seenIn = nil; err == nil {
			err = opts.judge(latest.current())
		}
		if err := cmp.Or(err, m.keeps(opts.onlyAdds)); err != nil {
			return err
		}
		if next.veil == nil && m.in.Encryption.Mode != sse.None {
			return ErrNowEncrypted
		}
		next.Lock, m.change.Uses, m.setsAside = asked, up.Uses, opts.setsAside
		return m.add(latest, &next)
	})
	up.Settle(err)
	if err == errRepeated {
		return latest, nil
	}
	if err != nil {
		return nil, err
	}
	return &next, nil
}

// uploadObject stores the body of a Put, and completes the description in o. After an error there is nothing to settle.
func (c *contents) uploadObject(ctx context.Context, in *Bucket, o *Object, body io.Reader, size int64, opts *PutOptions) (up *Upload, err error) {
	asStored := opts.CopyOf != nil && opts.CopyOf.veil != nil
	if asStored {
		up, err = c.uploadCopy(ctx, in.Name, o.Key, o, opts.CopyOf, body)
	} else if err = c.crypter.begin(ctx, in, o); err == nil {
		up, err = c.upload(ctx, in.Name, o.Key, o, body, size)
	}
	if err != nil {
		return nil, err
	}
	o.Modified, o.WriteID, o.Parts, o.DeleteMarker = c.now(), opts.WriteID, 0, false
	if opts.CopyOf != nil { // also those of a multipart upload: clients compare them with what they had
		o.ETag, o.Checksums = opts.CopyOf.ETag, opts.CopyOf.Checksums
	}
	if opts.Seal != nil {
		if err := opts.Seal(o); err != nil {
			up.Settle(err)
			return nil, err
		}
	}
	if !asStored {
		o.conceal()
	}
	return up, nil
}

// admits refuses an object before its body is read, if the bucket would not take it.
func (m *mutation) admits(o *Object, size int64, latest *Object) error {
	if _, err := m.in.Locking.lockOf(o.Lock, m.now); err != nil || m.in.Versioning == Suspended { // where any version may be replaced
		return err
	}
	if m.in.Versioning == Unversioned && latest != nil {
		size -= latest.Size
	}
	return m.fits(size)
}

// Change changes what describes an object: its headers, metadata, tags, lock, owner or storage class. change is called
// again when somebody else was faster; its error ends it, and nothing has changed. Errors: ErrNoBucket, ErrNoKey, ErrLocked, ErrNoLocking.
func (b *Buckets) Change(ctx context.Context, bucket, key string, change func(*Object) error) (*Object, error) {
	return b.Versions().Change(ctx, bucket, key, "", ChangeOptions{}, change)
}

// Delete removes an object, and returns it; nil if there was none. In a bucket that keeps versions it adds a delete marker. check, unless nil,
// judges what is there, nil for nothing: an error ends it, and nothing has changed. Errors: ErrNoBucket.
func (b *Buckets) Delete(ctx context.Context, bucket, key string, check func(now *Object) error) (*Object, error) {
	done, err := b.Versions().Delete(ctx, bucket, key, DeleteOptions{Check: check})
	return done.Found, err
}
