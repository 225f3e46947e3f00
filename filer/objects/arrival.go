package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"weed/filer/store"
	"weed/internal/bucket/sse"
)

// This file is the one way in for a version that has an identity already: an id, a time, an ETag, parts and a place among the versions of
// its key. A restore, an import, a load and a mirror use it. No request of an S3 client reaches it.

// arrivalID is the WriteID of the upload that owns the parts of an arrival until its row is written. Clients can only abort such an upload.
const arrivalID = "\x00arrival"

// An arrival is a version whose content comes from outside.
type arrival struct {
	b       *Buckets
	by      writer
	bucket  string
	version *Object // with a veil, the content is the stored ciphertext
	parts   []Part  // in the order of the content; none for a version that came as a whole
	content io.Reader
	encrypt sse.Choice // of a plain content
	// verify, unless nil, gets the ETag that a plain content has. Its error ends the arrival.
	verify func(etag string) error
}

// run stores the content, and commits the plan that join makes. join gets the description with the new content, and without id, time
// and lock. If join plans nothing, the content is given up.
func (a *arrival) run(ctx context.Context, join func(m *mutation, next Object) error) (err error) {
	b, bucket := a.b, a.bucket
	next, up, upload := a.version.description(), &Upload{Settle: func(error) {}}, ""
	defer func() {
		if up.Settle(err); err != nil && upload != "" {
			// This fails if the row was written after all. An upload that stays is aborted when it is idle.
			_ = b.abort(context.WithoutCancel(ctx), bucket, next.Key, upload, store.Any)
		}
		if errors.Is(err, errUnwanted) {
			err = nil
		}
	}()
	if !a.version.DeleteMarker {
		if upload, err = a.receive(ctx, next, up); err != nil {
			return err
		}
	}
	_, err = b.mutate(ctx, a.by, bucket, func(m *mutation) error {
		if err := join(m, *next); err != nil || len(m.change.Edits) == 0 {
			return cmp.Or(err, errUnwanted)
		}
		if m.change.Uses = up.Uses; upload != "" {
			m.edit(store.Edit{Set: store.Uploads, Name: store.Name{Key: next.Key, ID: upload}, Was: store.Any, Do: store.Remove})
		}
		return nil
	})
	return noUpload(next.Key, err)
}

var errUnwanted = errors.New("the version is not needed any more")

// receive gives next the content of an arrival. It sets whole for a content without parts, and else returns the upload that has the parts.
func (a *arrival) receive(ctx context.Context, next *Object, whole *Upload) (upload string, err error) {
	b, bucket, from := a.b, a.bucket, a.version
	if next.Encryption = a.encrypt; from.veil == nil {
		err = b.crypter.begin(ctx, &Bucket{}, next) // the caller has applied the bucket's default, or does not want it
	}
	if err == nil && len(a.parts) > 0 {
		upload, err = a.receiveParts(ctx, next)
	} else if err == nil {
		var up *Upload
		if up, err = b.contents.receive(ctx, bucket, next.Key, next, from, a.content); err == nil {
			*whole = *up
		}
	}
	if err == nil && from.veil == nil && a.verify != nil {
		err = a.verify(next.ETag)
	}
	if err != nil {
		return upload, err
	}
	if next.ETag, next.Checksums, next.Modified = from.ETag, from.Checksums, b.now(); from.veil == nil {
		next.conceal()
	} else {
		next.Encryption, next.veil = from.Encryption, from.veil
	}
	return upload, nil
}

// receive stores the next bytes of content, which are those of from, and describes them in o.
func (c *contents) receive(ctx context.Context, bucket, key string, o, from *Object, content io.Reader) (*Upload, error) {
	if content = io.LimitReader(content, from.StoredSize()); from.veil != nil {
		return c.uploadCopy(ctx, bucket, key, o, from, content)
	}
	up, err := c.upload(ctx, bucket, key, o, content, from.Size)
	if err == nil && o.Size != from.Size {
		up.Settle(io.ErrUnexpectedEOF)
		return nil, io.ErrUnexpectedEOF
	}
	return up, err
}

// receiveParts writes the parts as a client would, so each has its own transaction, and a crash leaks none.
func (a *arrival) receiveParts(ctx context.Context, next *Object) (upload string, err error) {
	b, bucket := a.b, a.bucket
	if err := a.checkParts(); err != nil {
		return "", err
	}
	open := Object{Key: next.Key, Modified: b.now(), Owner: next.Owner, WriteID: arrivalID}
	upload = newUploadID(open.Modified)
	write := func(up *Upload, o *Object, set store.Set, id string) error {
		_, err := b.mutate(ctx, a.by, bucket, func(m *mutation) error {
			edit, err := o.write(set, id, 0)
			if m.edit(edit); up != nil {
				m.change.Uses = up.Uses
				m.edit(store.Edit{Set: store.Uploads, Name: store.Name{Key: open.Key, ID: upload}, Was: store.Any, Do: store.Touch})
			}
			return err
		})
		return noUpload(open.Key, err)
	}
	if err := write(nil, &open, store.Uploads, upload); err != nil {
		return upload, err
	}
	parts := make([]Part, len(a.parts))
	for i := range parts {
		from, p := &a.parts[i], &parts[i]
		*p = Part{Number: from.Number, Object: Object{Key: upload, Encryption: sse.Choice{Mode: next.Encryption.Mode}}}
		if next.veil != nil {
			p.veil = &veil{key: next.veil.key}
		}
		up, err := b.contents.receive(ctx, bucket, next.Key, &p.Object, &from.Object, a.content)
		if err != nil {
			return upload, err
		}
		if p.Modified, p.Checksums = b.now(), from.Checksums; from.veil == nil {
			p.conceal()
		}
		err = write(up, &p.Object, store.Parts, partID(p.Number))
		if up.Settle(err); err != nil {
			return upload, err
		}
		p.content.chunks = nil // the row has them now
	}
	next.join(upload, parts)
	return upload, nil
}

// checkParts refuses parts that can't be those of the version.
func (a *arrival) checkParts() error {
	last, left := 0, a.version.Size
	for i := range a.parts {
		p := &a.parts[i]
		if p.Number <= last || p.Number > MaxParts || p.Size < 0 || p.Size > left || (p.veil == nil) != (a.version.veil == nil) {
			return fmt.Errorf("%w: number %d", ErrPart, p.Number)
		}
		last, left = p.Number, left-p.Size
	}
	if left != 0 {
		return fmt.Errorf("%w: %d bytes are in no part", ErrPart, left)
	}
	return nil
}

// errTaken says that a version can't be told apart from another version.
var errTaken = errors.New("another version has the id or the place of this version")

// namesake returns the stored version with the id of next, or nil. Errors: errTaken, if a version with another id has the place of next.
func (m *mutation) namesake(next *Object) (*Object, error) {
	v := m.b.Versions()
	old, err := v.at(m.ctx, m.in.Name, next.Key, next.lineage.generation)
	switch {
	case err != nil || old != nil && old.Version() == next.Version():
		return old, err
	case old != nil:
		return nil, errTaken
	case next.isNull() || m.in.ForeignIDs:
		return v.find(m.ctx, m.in.Name, next.Key, next.Version())
	}
	return nil, nil
}

// settle writes next at the place that its lineage names. old is its namesake, or nil, and may have another place.
// The latest version of the key may change by that.
func (m *mutation) settle(old, next *Object) error {
	if m.in.Versioning == Unversioned {
		return m.replace(old, next, true)
	}
	others, err := m.b.Versions().newest(m.ctx, m.in.Name, next.Key, 2)
	if err != nil {
		return err
	}
	if len(others) > 0 && old != nil && others[0].lineage.generation == old.lineage.generation {
		others = others[1:]
	}
	switch {
	case len(others) == 0 && old != nil:
	case len(others) == 0:
		err = m.demote(next.Key, nil)
	case others[0].lineage.generation < next.lineage.generation:
		err = m.demote(next.Key, &others[0])
	case others[0].lineage.generation == next.lineage.generation: // it was written just now
		err = store.ErrConflict
	default:
		return m.settleBelow(&others[0], old, next)
	}
	if err != nil {
		return err
	}
	return m.replace(old, next, true)
}

// settleBelow is settle where another version is the latest one afterwards.
func (m *mutation) settleBelow(latest, old, next *Object) error {
	if err := m.replace(old, next, false); err != nil {
		return err
	}
	if latest.rowID != "" && !latest.DeleteMarker { // old was the latest version
		m.at(latest, store.Remove)
		return m.place(latest, true)
	}
	m.at(latest, store.Touch) // whoever deletes the latest version has to look again for the next one
	return nil
}

// replace writes the row and the alias of next, and removes those of old, which may be nil.
func (m *mutation) replace(old, next *Object, latest bool) error {
	if wanted := next.needsAlias(); wanted || old.needsAlias() {
		if err := m.setAlias(next, wanted); err != nil {
			return err
		}
	}
	if old != nil {
		return m.rewrite(old, next, latest)
	}
	if next.Lock.Active(m.cutoff) {
		m.locked = append(m.locked, next)
	}
	return m.place(next, latest)
}
