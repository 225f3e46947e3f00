package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"weed/filer/codec"
	"weed/filer/store"
)

// Versions reads and changes single versions of objects. In its methods the version id "" is the current object.
type Versions struct {
	rowStore store.Buckets
	extended store.Extended // nil for a store without versions
	catalog  *catalog
	contents *contents
	b        *Buckets // makes the changes
}

// Versions returns the versions of the objects.
func (b *Buckets) Versions() Versions {
	return Versions{rowStore: b.rows, extended: b.catalog.can.Extended, catalog: &b.catalog, contents: &b.contents, b: b}
}

// Latest returns the latest version of a key, which may be a delete marker. It is nil if the key has no version. Errors: ErrNoBucket.
func (v Versions) Latest(ctx context.Context, bucket, key string) (*Object, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	// The first row of History matters only if it is a delete marker, which has no body.
	pages, err := v.pages(ctx, bucket, oneKey(store.Objects, key, 1, true), oneKey(store.History, key, 1, false))
	for i := range pages {
		if rows := pages[i].Rows; len(rows) > 0 && rows[0].Key == key {
			o, err := versionOf(&rows[0])
			return v.contents.crypter.revealed(ctx, o, err)
		}
	}
	return nil, err
}

func oneKey(set store.Set, key string, limit int, bodies bool) store.PageRequest {
	return store.PageRequest{Set: set, OneKey: true, PageOptions: store.PageOptions{Prefix: key, Limit: limit, Bodies: bodies}}
}

// versionOf reads a row of Objects or History.
func versionOf(row *store.Row) (*Object, error) {
	o, err := objectOf(row)
	if err == nil {
		o.rowID = row.ID
	}
	return o, err
}

// newest returns the n newest versions of a key with their contents, or all if there are fewer.
func (v Versions) newest(ctx context.Context, bucket, key string, n int) (list []Object, err error) {
	for want, more := oneKey(0, key, n, true), true; more && len(list) < n; {
		page, err := v.rows(ctx, bucket, want)
		for i := 0; i < len(page.Rows) && err == nil; i++ {
			var o *Object
			if o, err = versionOf(&page.Rows[i]); err == nil && o.Key == key {
				list = append(list, *o)
			}
		}
		if err != nil {
			return nil, err
		}
		want.From, more = page.Next, page.More // large bodies end a page early
	}
	return list, nil
}

// at returns the version of a generation, or nil.
func (v Versions) at(ctx context.Context, bucket, key string, generation uint64) (*Object, error) {
	older := oneKey(store.History, key, 1, true)
	older.From = store.Name{Key: key, ID: historyID(generation)}
	pages, err := v.pages(ctx, bucket, oneKey(store.Objects, key, 1, true), older)
	for i := range pages {
		if rows := pages[i].Rows; len(rows) > 0 && rows[0].Key == key {
			if o, err := versionOf(&rows[0]); err != nil || o.lineage.generation == generation {
				return v.contents.crypter.revealed(ctx, o, err)
			}
		}
	}
	return nil, err
}

// find returns a version with its content, or nil.
func (v Versions) find(ctx context.Context, bucket, key, versionID string) (o *Object, err error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	switch versionID {
	case "":
		return v.b.find(ctx, bucket, key)
	case NullVersion:
		return v.findNull(ctx, bucket, key)
	}
	generation, malformed := generationOf(versionID)
	if malformed == nil {
		if o, err = v.at(ctx, bucket, key, generation); err != nil || o != nil && o.VersionID == versionID {
			return o, err
		}
	}
	return v.findByAlias(ctx, bucket, key, versionID, malformed)
}

// findNull finds the null version, whose id names no row. It is mostly from before versioning, and else it takes a scan of the key's versions.
func (v Versions) findNull(ctx context.Context, bucket, key string) (*Object, error) {
	for generation := uint64(0); ; {
		o, err := v.at(ctx, bucket, key, generation)
		if err != nil || o != nil && o.isNull() {
			return o, err
		}
		found := false
		for one, err := range v.scan(ctx, bucket, oneKey(0, key, scannedAtOnce, false), true) {
			if err != nil {
				return nil, err
			}
			if found = one.Key == key && one.isNull(); found {
				generation = one.lineage.generation
				break
			}
		}
		if !found {
			return nil, nil
		}
	}
}

// Head returns a version. Errors: ErrNoBucket, ErrNoKey, ErrVersionID, ErrNoVersion, and ErrDeleteMarker together with the marker.
func (v Versions) Head(ctx context.Context, bucket, key, versionID string) (*Object, error) {
	o, err := v.find(ctx, bucket, key, versionID)
	if err == nil {
		err = v.catalog.confirm(ctx, bucket, o.was())
	}
	switch {
	case err != nil:
		return nil, err
	case o == nil && versionID == "":
		return nil, fmt.Errorf("%q: %w", key, ErrNoKey)
	case o == nil:
		return nil, fmt.Errorf("%q: %w", key, ErrNoVersion)
	case o.DeleteMarker:
		return o, fmt.Errorf("%q: %w", key, ErrDeleteMarker)
	}
	return o, nil
}

// IsCurrent reports whether a version was the current object when it was read.
func (o *Object) IsCurrent() bool { return o.rowID == "" }

// ChangeOptions say what a change of a version may do.
type ChangeOptions struct {
	Overrides
	// Unversioned refuses the change with ErrVersioned in a bucket that keeps versions.
	Unversioned bool

	setsAside bool // the earlier description
}

// Change is Buckets.Change for any version. Errors: those of Head, ErrLocked, ErrNoLocking, ErrVersioned.
func (v Versions) Change(ctx context.Context, bucket, key, versionID string, opts ChangeOptions, change func(*Object) error) (*Object, error) {
	var next Object
	version, err := v.b.mutate(ctx, asClient{}, bucket, func(m *mutation) error {
		if opts.Unversioned && m.in.Versioning != Unversioned {
			return ErrVersioned
		}
		old, err := v.Head(ctx, bucket, key, versionID)
		if err != nil {
			return err
		}
		next, m.may = *old, opts.Overrides
		if err := change(&next); err != nil {
			return err
		}
		if !next.Modified.Equal(old.Modified) {
			if _, err := m.date(&next); err != nil {
				return err
			}
		}
		if next.Lock != old.Lock && !m.in.Locking.Enabled {
			return ErrNoLocking
		}
		next.Key, next.Size, next.VersionID, next.DeleteMarker = old.Key, old.Size, old.VersionID, false
		next.content, next.lineage, next.rowID, next.veil, next.unknown = old.content, old.lineage, old.rowID, old.veil, old.unknown
		if next.Encryption = next.Encryption.Stored(); !next.Encryption.Same(old.Encryption) { // only the spelling of the key can change in place
			next.Encryption = old.Encryption
		}
		m.notifyChanged(old, &next)
		if err := m.rewrite(old, &next, old.IsCurrent()); err != nil || !opts.setsAside {
			return err
		}
		return m.keepDescription(old, false)
	})
	if err != nil {
		return nil, err
	}
	next.version = version
	return &next, nil
}

// DeleteOptions say what is deleted, and on which conditions.
type DeleteOptions struct {
	VersionID string // the version to delete permanently. With "" a bucket that keeps versions gets a delete marker
	Overrides
	// Check, unless nil, judges the version or the current object, which is nil if there is none. Its error ends the deletion.
	Check func(now *Object) error
	// MarkMissing adds a delete marker even if the key has no current object.
	MarkMissing bool
	Owner       string // of the delete marker

	onlyAdds  bool // see mutation.keeps
	setsAside bool // see mutation.setsAside
}

// Deletion is the outcome of Delete.
type Deletion struct {
	Found  *Object // the version or the current object; nil if there was none
	Marker *Object // the new delete marker, or nil
}

// Delete deletes a version, or the current object. What is missing is no error. Errors: ErrNoBucket, ErrVersionID, ErrLocked.
func (v Versions) Delete(ctx context.Context, bucket, key string, opts DeleteOptions) (done Deletion, err error) {
	_, err = v.b.mutate(ctx, asClient{}, bucket, func(m *mutation) (err error) {
		var latest *Object
		if done, m.may, m.setsAside = (Deletion{}), opts.Overrides, opts.setsAside; opts.VersionID == "" {
			latest, err = m.latest(key)
			done.Found = latest.current()
		} else {
			done.Found, err = v.find(ctx, bucket, key, opts.VersionID)
		}
		if err == nil && opts.Check != nil {
			err = opts.Check(done.Found)
		}
		switch err = cmp.Or(err, m.keeps(opts.onlyAdds)); {
		case err != nil:
		case opts.VersionID == "" && (done.Found != nil || opts.MarkMissing):
			done.Marker, err = m.hide(key, latest, opts.Owner)
		case done.Found != nil:
			err = m.remove(done.Found)
		}
		return err
	})
	if err != nil {
		return Deletion{}, err
	}
	return done, nil
}

// Get is Buckets.Get for any version. Errors: those of Head, and ErrGone.
func (v Versions) Get(ctx context.Context, bucket, key, versionID string, choose func(*Object) (start, length int64, err error)) (*Object, io.ReadCloser, error) {
	for last := store.Version(0); ; {
		o, err := v.Head(ctx, bucket, key, versionID)
		if err != nil {
			return o, nil, err
		}
		start, length, err := choose(o)
		if err != nil {
			return nil, nil, err
		}
		if start < 0 || length < 0 || length > o.Size-start {
			return nil, nil, fmt.Errorf("%d bytes from %d on, of %d", length, start, o.Size)
		}
		body, err := v.contents.openPlain(ctx, bucket, o, start, length)
		if !errors.Is(err, ErrGone) || o.version == last {
			return o, body, err
		}
		last = o.version // it may have been replaced; a second look tells
	}
}

// EachChunks calls visit with the chunks of a version that was read with its content: once, or once for each part.
func (v Versions) EachChunks(ctx context.Context, bucket string, o *Object, visit func([]codec.Chunk) error) error {
	if o.content.upload == "" {
		return visit(o.content.chunks)
	}
	return v.eachPart(ctx, bucket, o, func(_ *store.Row, chunks []codec.Chunk) error { return visit(chunks) })
}

// eachPart visits the rows of the parts of a version, if it has any.
func (v Versions) eachPart(ctx context.Context, bucket string, o *Object, visit func(*store.Row, []codec.Chunk) error) error {
	wanted := make(map[store.Name]bool, len(o.content.parts))
	for _, p := range o.content.parts {
		wanted[store.Name{Key: o.content.upload, ID: partID(p.number)}] = true
	}
	opts := store.PageOptions{Prefix: o.content.upload, Limit: scannedAtOnce, Bodies: true}
	for more := len(wanted) > 0; more; {
		page, err := v.rowStore.Rows(ctx, bucket, store.Parts, opts)
		for i := 0; i < len(page.Rows) && err == nil; i++ {
			var chunks []codec.Chunk
			if chunks, err = Chunks(&page.Rows[i]); err == nil && wanted[page.Rows[i].Name] {
				err = visit(&page.Rows[i], chunks)
			}
		}
		if err != nil {
			return err
		}
		opts.From, more = page.Next, page.More
	}
	return nil
}
