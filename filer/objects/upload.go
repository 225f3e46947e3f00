package objects

import (
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // S3's ETags
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	"weed/filer/store"
	"weed/internal/bucket/sse"
)

// MaxParts is the highest number of a part.
const MaxParts = 10_000

// Part is a part of an upload. Its Size, ETag, Modified and Checksums are those of an object.
type Part struct {
	Number int
	Object
}

// PartRef names a part that an object is to be made of.
type PartRef struct {
	Number int
	ETag   string // without quotes
}

// Begin opens an upload. What describes o will describe the object. Checksums name the algorithms that were asked for.
func (b *Buckets) Begin(ctx context.Context, bucket string, o *Object) (upload string, err error) {
	if err := checkKey(o.Key); err != nil {
		return "", err
	}
	if err := b.clock.Await(ctx); err != nil { // an idle upload expires
		return "", err
	}
	next := *o
	next.Modified, next.Size, next.content = b.latest(), 0, content{}
	upload = newUploadID(next.Modified)
	_, err = b.mutate(ctx, asClient{}, bucket, func(m *mutation) error {
		if _, err := m.in.Locking.lockOf(next.Lock, m.now); err != nil {
			return err
		}
		next.Encryption = o.Encryption
		if err := b.crypter.begin(ctx, m.in, &next); err != nil {
			return err
		}
		if err := b.Keys().keeps(ctx, m.in, &next); err != nil {
			return err
		}
		if err := b.catalog.gate.fit(ctx, &next); err != nil {
			return err
		}
		edit, err := next.write(store.Uploads, upload, 0)
		m.edit(edit)
		return err
	})
	return upload, err
}

// newUploadID begins with the time, so that the uploads of a key are listed in the order in which they were begun.
func newUploadID(begun time.Time) string {
	return fmt.Sprintf("%016x%s", begun.UnixNano(), strings.ToLower(rand.Text()[:16]))
}

// uploadName returns the name of an upload's row, if there can be one.
func uploadName(key, upload string) (store.Name, error) {
	if err := checkKey(key); err != nil {
		return store.Name{}, err
	}
	if len(upload) > store.MaxIDBytes {
		return store.Name{}, ErrNoUpload
	}
	return store.Name{Key: key, ID: upload}, nil
}

// noUpload says of an upload that is not there which one it is.
func noUpload(key string, err error) error {
	if isMissing(err) {
		return fmt.Errorf("%q: %w", key, ErrNoUpload)
	}
	return err
}

// Upload returns an open upload: what the object will be. Errors: ErrNoBucket, ErrNoUpload.
func (b *Buckets) Upload(ctx context.Context, bucket, key, upload string) (*Object, error) {
	name, err := uploadName(key, upload)
	if err != nil {
		return nil, err
	}
	row, err := b.rows.Row(ctx, bucket, store.Uploads, name)
	if err == nil {
		err = b.catalog.confirm(ctx, bucket, row.Version)
	}
	if err != nil {
		return nil, noUpload(key, err)
	}
	o, err := objectOf(&row)
	if err == nil && o.WriteID == arrivalID {
		return nil, fmt.Errorf("%q: %w", key, ErrNoUpload)
	}
	return b.crypter.revealed(ctx, o, err)
}

// PutPart writes a part of an upload, in place of one of the same number. size is that of the body, -1 if it is not
// known; seal is as PutOptions.Seal. Errors: ErrNoBucket, ErrNoUpload, ErrPartNumber.
func (b *Buckets) PutPart(ctx context.Context, bucket, key, upload string, number int, body io.Reader, size int64, seal func(*Object) error) (*Part, error) {
	return b.PutPartWith(ctx, bucket, key, upload, number, body, size, PartOptions{Seal: seal})
}

// PartOptions say how a part is written.
type PartOptions struct {
	Seal        func(*Object) error // as PutOptions.Seal
	CustomerKey *sse.CustomerKey    // that the upload was begun with, or nil
}

// PutPartWith is PutPart with more options. Errors: also those of Object.Unlock.
func (b *Buckets) PutPartWith(ctx context.Context, bucket, key, upload string, number int, body io.Reader, size int64, opts PartOptions) (*Part, error) {
	if number < 1 || number > MaxParts {
		return nil, fmt.Errorf("%w: this one is %d", ErrPartNumber, number)
	}
	open, err := b.Quotas().admitPart(ctx, bucket, key, upload, number, size)
	if err == nil {
		err = open.Unlock(opts.CustomerKey)
	}
	if err != nil {
		return nil, err
	}
	part := &Part{Number: number, Object: Object{Key: upload, Encryption: sse.Choice{Mode: open.Encryption.Mode}}}
	if open.veil != nil {
		part.veil = &veil{key: open.veil.key}
	}
	up, err := b.contents.upload(ctx, bucket, key, &part.Object, body, size)
	if err != nil {
		return nil, err
	}
	if part.Modified = b.latest(); opts.Seal != nil {
		err = opts.Seal(&part.Object)
	}
	if err == nil {
		part.conceal()
		_, err = b.mutate(ctx, asClient{}, bucket, func(m *mutation) error {
			m.change.Uses = up.Uses
			return m.keepPart(key, part)
		})
		err = noUpload(key, err)
	}
	up.Settle(err)
	if err != nil {
		return nil, err
	}
	return part, nil
}

// part returns a part of an upload, or the zero Object.
func (m *mutation) part(upload string, number int) (*Object, error) {
	row, err := m.b.rows.Row(m.ctx, m.in.Name, store.Parts, store.Name{Key: upload, ID: partID(number)})
	if isMissing(err) {
		return &Object{}, nil
	}
	if err != nil {
		return nil, err
	}
	return objectOf(&row)
}

// keepPart writes a part, if its upload is still open. It gives the upload a new version, so that a completion has to look again.
func (m *mutation) keepPart(key string, part *Part) error {
	upload := part.Key
	old, err := m.part(upload, part.Number)
	if err != nil {
		return err
	}
	edit, err := part.write(store.Parts, partID(part.Number), old.version)
	if err != nil {
		return err
	}
	m.edit(edit)
	old.letGo(&m.change)
	if m.in.Quota == (store.Usage{}) { // parts that arrive together do not conflict then
		m.edit(store.Edit{Set: store.Uploads, Name: store.Name{Key: key, ID: upload}, Was: store.Any, Do: store.Touch})
		return nil
	}
	open, err := m.b.Upload(m.ctx, m.in.Name, key, upload)
	if err != nil {
		return err
	}
	open.Size = max(open.Size-old.Size, 0) + part.Size
	edit, err = open.write(store.Uploads, upload, open.version)
	m.edit(edit)
	return err
}

// Parts returns up to limit parts of an open upload whose numbers are above after. See Object.RevealParts.
func (b *Buckets) Parts(ctx context.Context, bucket, upload string, after, limit int) (parts []Part, more bool, err error) {
	if after >= MaxParts {
		return nil, false, nil
	}
	page, err := b.rows.Rows(ctx, bucket, store.Parts, store.PageOptions{Prefix: upload, From: store.Name{Key: upload, ID: partID(max(after, 0) + 1)}, Limit: limit})
	if err != nil {
		return nil, false, err
	}
	objects, err := objectsOf(page.Rows)
	for i, o := range objects {
		if o.Key != upload {
			return parts, false, nil
		}
		parts = append(parts, Part{Number: PartNumber(page.Rows[i].ID), Object: o})
	}
	return parts, page.More, err
}

// CompleteOptions say on which conditions an upload becomes an object.
type CompleteOptions struct {
	// Check is that of PutOptions.
	Check func(now *Object) error
	// Seal, unless nil, is called with the object that is about to be written and the parts that it is made of, in order.
	// It may set its Checksums. An error ends it, and the upload stays open. It is called again when others change
	// parts meanwhile.
	Seal func(o *Object, parts []Part) error
	// AsPut says that the client has sent one request. The upload then fails with ErrNowEncrypted, as Put does.
	AsPut bool
}

// Complete makes an object of parts of an upload, and closes that. It copies nothing: the object takes the parts over.
// Asked again, it answers again while the object is there. Errors: ErrNoBucket, ErrNoUpload, ErrPart, ErrPartOrder.
func (b *Buckets) Complete(ctx context.Context, bucket, key, upload string, refs []PartRef, opts CompleteOptions) (*Object, error) {
	var o *Object
	version, err := b.mutate(ctx, asClient{}, bucket, func(m *mutation) (err error) {
		o, err = m.complete(key, upload, refs, &opts)
		return err
	})
	if err != nil {
		return nil, err
	}
	o.version = cmp.Or(version, o.version) // a repeated request has changed nothing
	return o, nil
}

func (m *mutation) complete(key, upload string, refs []PartRef, opts *CompleteOptions) (*Object, error) {
	o, err := m.b.Upload(m.ctx, m.in.Name, key, upload)
	if errors.Is(err, ErrNoUpload) {
		if now, err := m.b.find(m.ctx, m.in.Name, key); err == nil && now != nil && now.content.upload == upload {
			return now.ifMadeOf(refs)
		}
	}
	if err != nil {
		return nil, err
	}
	if opts.AsPut && o.Encryption.Mode == sse.None && m.in.Encryption.Mode != sse.None {
		return nil, ErrNowEncrypted
	}
	parts, rest, err := m.b.choose(m.ctx, m.in.Name, o, upload, refs)
	if err != nil {
		return nil, err
	}
	m.edit(store.Edit{Set: store.Uploads, Name: store.Name{Key: key, ID: upload}, Was: o.version, Do: store.Remove})
	o.join(upload, parts)
	o.Modified, m.change.Detach = m.now, rest
	if opts.Seal != nil {
		if err := opts.Seal(o, parts); err != nil {
			return nil, err
		}
	}
	o.conceal()
	latest, err := m.latest(key)
	if now := latest.current(); now != nil && now.content.upload == upload {
		m.change = store.Change{}
		return now.ifMadeOf(refs) // an earlier try has come through just now
	} else if err == nil && opts.Check != nil {
		err = opts.Check(now)
	}
	if err != nil {
		return nil, err
	}
	return o, m.add(latest, o)
}

// ifMadeOf answers a completion that comes after the upload has become this object. With other parts it is not the same request.
func (o *Object) ifMadeOf(refs []PartRef) (*Object, error) {
	var named Object
	parts := make([]Part, len(refs))
	for i, ref := range refs {
		parts[i].ETag = ref.ETag
	}
	if named.join("", parts); named.ETag != o.ETag {
		return nil, ErrNoUpload
	}
	return o, nil
}

// join makes an object of parts. Its ETag is the MD5 of their MD5s.
func (o *Object) join(upload string, parts []Part) {
	sum := md5.New() //nolint:gosec // see the import
	o.Size, o.content = 0, content{upload: upload, parts: make([]partSize, len(parts))}
	for i, p := range parts {
		one, _ := hex.DecodeString(p.ETag) // as PutPart made it
		_, _ = sum.Write(one)
		o.content.parts[i] = partSize{number: p.Number, size: p.Size}
		o.content.streams = append(o.content.streams, p.content.streams...)
		o.content.striped = o.content.striped || p.content.striped
		o.Size += p.Size
	}
	o.ETag, o.Parts = fmt.Sprintf("%x-%d", sum.Sum(nil), len(parts)), len(parts)
}

// choose returns the parts that are named, and runs of those that nobody will need.
func (b *Buckets) choose(ctx context.Context, bucket string, open *Object, upload string, refs []PartRef) (parts []Part, rest []store.Run, err error) {
	for i, ref := range refs {
		if i > 0 && ref.Number <= refs[i-1].Number {
			return nil, nil, fmt.Errorf("%w: %d comes after %d", ErrPartOrder, ref.Number, refs[i-1].Number)
		}
	}
	if len(refs) == 0 {
		return nil, nil, fmt.Errorf("%w: none is named", ErrPart)
	}
	unused := 0 // the first of a run of parts that are not named
	end := func(number int) {
		if unused > 0 {
			rest = append(rest, store.Run{Upload: upload, From: partID(unused), To: partID(number)})
		}
		unused = 0
	}
	for after, more := 0, true; more; {
		var page []Part
		if page, more, err = b.Parts(ctx, bucket, upload, after, 1000); err == nil {
			err = open.RevealParts(page)
		}
		if err != nil {
			return nil, nil, err
		}
		for _, p := range page {
			after = p.Number
			if next := len(parts); next < len(refs) && refs[next].Number == p.Number && refs[next].ETag == p.ETag {
				parts = append(parts, p)
				end(p.Number)
			} else if unused == 0 {
				unused = p.Number
			}
		}
	}
	end(MaxParts + 1)
	if len(parts) < len(refs) {
		return nil, nil, fmt.Errorf("%w: number %d", ErrPart, refs[len(parts)].Number)
	}
	return parts, rest, nil
}

// Abort gives an upload up, also in a bucket that is no home any more. Errors: ErrNoBucket, ErrNoUpload, ErrReadOnly.
func (b *Buckets) Abort(ctx context.Context, bucket, key, upload string) error {
	in, err := b.catalog.read(ctx, bucket)
	if err == nil && in.Site.IsReadOnly() { // uploads belong to one site. But the upload of a version that arrives is not a client's
		_, err = b.Upload(ctx, bucket, key, upload)
	} else if err == nil {
		err = asClient{}.mayWrite(in)
	}
	if err != nil {
		return err
	}
	return b.abort(ctx, bucket, key, upload, store.Any)
}

func (b *Buckets) abort(ctx context.Context, bucket, key, upload string, was store.Version) error {
	name, err := uploadName(key, upload)
	if err != nil {
		return err
	}
	_, err = b.rows.Change(ctx, bucket, store.Change{Detach: []store.Run{{Upload: upload}},
		Edits: []store.Edit{{Set: store.Uploads, Name: name, Was: was, Do: store.Remove}}})
	if err == nil {
		b.blobs.Collect(true)
	}
	return noUpload(key, err)
}

// OpenUpload is an upload in a listing.
type OpenUpload struct {
	ID string
	Object
}

// UploadOptions select a page of a bucket's open uploads.
type UploadOptions struct {
	Prefix, Delimiter     string
	AfterKey, AfterUpload string // the markers of S3: what the page before ended with
	Limit                 int
}

// UploadPage is a part of a listing of uploads.
type UploadPage struct {
	Uploads  []OpenUpload
	Prefixes []string
	More     bool // there is a next page. It begins after what is last here, an upload or a common prefix
}

// Uploads returns a page of a bucket's open uploads, by their keys, and those of one key in the order in which they were
// begun. Errors: ErrNoBucket.
func (b *Buckets) Uploads(ctx context.Context, bucket string, opts UploadOptions) (UploadPage, error) {
	from := store.Name{Key: opts.AfterKey, ID: opts.AfterUpload + "\x00"}
	if opts.AfterUpload == "" && opts.AfterKey != "" {
		from = store.Name{Key: After(opts.AfterKey, opts.Prefix, opts.Delimiter)}
	}
	page, err := b.rows.Rows(ctx, bucket, store.Uploads, store.PageOptions{Prefix: opts.Prefix, Delimiter: opts.Delimiter, From: from, Limit: opts.Limit})
	if err == nil {
		err = b.catalog.confirm(ctx, bucket, 0)
	}
	if err != nil {
		return UploadPage{}, err
	}
	objects, err := objectsOf(page.Rows)
	list := UploadPage{Prefixes: page.Prefixes, More: page.More}
	for i, o := range objects {
		list.Uploads = append(list.Uploads, OpenUpload{ID: page.Rows[i].ID, Object: o})
	}
	return list, err
}

// eachUpload yields the open uploads of the keys after one, and ends with the first error.
func (b *Buckets) eachUpload(ctx context.Context, bucket, afterKey string) iter.Seq2[*OpenUpload, error] {
	return func(yield func(*OpenUpload, error) bool) {
		opts := UploadOptions{AfterKey: afterKey, Limit: scannedAtOnce}
		for more := true; more; {
			page, err := b.Uploads(ctx, bucket, opts)
			if err != nil {
				yield(nil, err)
				return
			}
			for i := range page.Uploads {
				u := &page.Uploads[i]
				if opts.AfterKey, opts.AfterUpload = u.Key, u.ID; !yield(u, nil) {
					return
				}
			}
			more = page.More
		}
	}
}
