package objects

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/task/retry"
)

// Chunks returns the chunks that a row refers to.
func Chunks(row *store.Row) ([]codec.Chunk, error) {
	o, err := objectOf(row)
	if err != nil {
		return nil, err
	}
	return o.content.chunks, nil
}

// UploadOf returns the upload whose parts belong to a row of a set, "" if there is none or the row can't be read.
func UploadOf(set store.Set, row *store.Row) string {
	if set == store.Uploads {
		return row.ID
	}
	o, err := objectOf(row)
	if err != nil {
		return ""
	}
	return o.content.upload
}

// LoadBucket puts a bucket that was saved in place of the one that is there. Rows stay, and so do versioning and object lock.
func (b *Buckets) LoadBucket(ctx context.Context, name string, value []byte) error {
	saved, err := decodeBucket(name, value)
	if err == nil {
		err = b.blobs.Show(ctx)
	}
	if err != nil {
		return err
	}
	return retry.While(isConflict, func() error {
		rec, err := b.rows.Bucket(ctx, name)
		if err != nil && !errors.Is(err, ErrNoBucket) {
			return err
		}
		old, next := &Bucket{}, *saved
		if there, err := decodeBucket(name, rec.Value); err == nil { // a damaged record may be replaced
			old = there
		}
		if err == nil { // an old dump must not close a bucket that clients write
			next.ImportedFrom, next.Importing = old.ImportedFrom, old.Importing
			if old.Created.IsZero() { // the record is damaged
				old.Site = saved.Site
			}
			next.Site = old.Site
		}
		next.Site = next.Site.loaded()
		if old.version = rec.Version; old.Locking.Enabled {
			// Masters know a bucket with locks by its time of creation.
			next.Versioning, next.Locking, next.Created = old.Versioning, old.Locking, old.Created
		} else if old.Versioning == Enabled || next.Versioning == Unversioned {
			next.Versioning = old.Versioning
		}
		if err = b.catalog.write(ctx, old, &next); err == nil && next.Quota != (store.Usage{}) {
			_, err = b.Quotas().Held(ctx, name)
		}
		return err
	})
}

// LoadRow puts a row that was saved in place of the one that is there, with the chunks that it refers to. A version takes its place among the
// versions of its key, whichever set it was saved from. Errors: ErrLocked, if that would destroy a locked version or weaken its lock.
func (b *Buckets) LoadRow(ctx context.Context, bucket string, set store.Set, row *store.Row) error {
	if err := checkKey(row.Key); err != nil {
		return err
	}
	if len(row.ID) > store.MaxIDBytes || len(row.Head) > store.MaxHeadBytes || len(row.Body) > store.MaxValueBytes {
		return fmt.Errorf("%q: %w", row.Key, ErrTooLarge)
	}
	next, err := objectOf(row)
	if err == nil {
		err = b.catalog.gate.admitSaved(ctx, next)
	}
	if err == nil {
		err = b.Versions().allowAlias(ctx, asRestore{}, bucket, next)
	}
	if err != nil {
		return err
	}
	_, err = b.mutate(ctx, asRestore{}, bucket, func(m *mutation) error {
		if set == store.Uploads || set == store.Parts || set == store.Aside {
			return m.loadOther(set, row, next)
		}
		if m.in.Versioning == Unversioned && (set == store.History || next.DeleteMarker || next.lineage != lineage{}) {
			return ErrNotVersioned
		}
		if next.Lock.Active(m.cutoff) && !m.in.Locking.Enabled {
			return ErrNoLocking
		}
		return m.loadVersion(next)
	})
	if err != nil {
		return fmt.Errorf("%q: %w", row.Key, err)
	}
	return nil
}

// loadOther loads an upload, a part, or what a mirror has set aside.
func (m *mutation) loadOther(set store.Set, row *store.Row, next *Object) error {
	var old *Object
	there, err := m.b.rows.Row(m.ctx, m.in.Name, set, row.Name)
	if err == nil {
		old, err = objectOf(&there)
	}
	if err != nil && !isMissing(err) {
		return err
	}
	if set == store.Aside && (len(row.ID) != asideIDBytes || m.in.Site.Role == "" || old != nil && !old.hasContentOf(next)) {
		return fmt.Errorf("%w: it does not fit among what this bucket has set aside", errValue)
	}
	if m.in.Locking.Enabled && set == store.Parts { // a part does not know whether its object is locked
		if old != nil && !old.hasContentOf(next) {
			return fmt.Errorf("%w: no part is replaced in this bucket", ErrLocked)
		}
		m.locked = append(m.locked, next)
	}
	m.edit(store.Edit{Set: set, Name: row.Name, Was: old.was(), Head: row.Head, Body: row.Body})
	old.without(next).letGo(&m.change)
	return nil
}

func (m *mutation) loadVersion(next *Object) error {
	old, err := m.latest(next.Key)
	if old != nil && m.in.Versioning != Unversioned {
		old, err = m.rival(next)
	}
	if err != nil {
		return err
	}
	return m.settle(old, next)
}

// rival returns the stored version that a saved version replaces, or nil. A load destroys and moves no other version.
func (m *mutation) rival(saved *Object) (*Object, error) {
	old, err := m.namesake(saved)
	if old != nil && (old.lineage.generation != saved.lineage.generation || old.DeleteMarker != saved.DeleteMarker) {
		return nil, errTaken
	}
	return old, err
}

// Has reports whether a bucket has a saved version or part, with the same content.
func (v Versions) Has(ctx context.Context, bucket string, set store.Set, row *store.Row) (bool, error) {
	saved, err := objectOf(row)
	if err != nil || set == store.Uploads {
		return false, err
	}
	var there *Object
	if set <= store.History {
		if there, err = v.find(ctx, bucket, saved.Key, saved.Version()); there == nil && saved.needsAlias() { // a load repairs a lost alias
			there, err = v.at(ctx, bucket, saved.Key, saved.lineage.generation)
		}
	} else if part, failure := v.rowStore.Row(ctx, bucket, set, row.Name); failure == nil {
		there, err = objectOf(&part)
	} else if !isMissing(failure) {
		err = failure
	}
	return there != nil && there.hasContentOf(saved), err
}

// EachLocked calls visit for the versions of a bucket that are locked now, with their contents.
func (v Versions) EachLocked(ctx context.Context, bucket string, visit func(o *Object, upload string) error) error {
	all, now := below("", ""), v.b.cutoff()
	all.Bodies = true
	for one, err := range v.scan(ctx, bucket, all, false) {
		if err == nil && one.Lock.Active(now) {
			err = visit(&one.Object, one.content.upload)
		}
		if err != nil {
			return err
		}
	}
	for kept, err := range LinkOf(v.b, bucket).Aside(ctx, "", store.Name{}) {
		if err == nil && kept.isRetained(now) {
			err = visit(&kept.Object, kept.content.upload)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (o *Object) hasContentOf(other *Object) bool {
	a, b := &o.content, &other.content
	return o.Size == other.Size && a.upload == b.upload && slices.Equal(a.parts, b.parts) && slices.Equal(a.chunks, b.chunks) &&
		slices.Equal(a.streams, b.streams) && o.envelope() == other.envelope()
}

// ImportBucket is LoadBucket for one of another program.
func (b *Buckets) ImportBucket(ctx context.Context, bucket *Bucket) error {
	return b.LoadBucket(ctx, bucket.Name, bucket.encode())
}

// Import is LoadRow for an object of another program, whose chunks are in the volumes.
func (b *Buckets) Import(ctx context.Context, bucket string, o Object, chunks []codec.Chunk) error {
	o.content = inChunks(chunks, nil)
	edit, err := o.write(store.Objects, "", 0)
	if err != nil {
		return err
	}
	return b.LoadRow(ctx, bucket, store.Objects, &store.Row{Name: edit.Name, Head: edit.Head, Body: edit.Body})
}

// without returns an object that refers to what this one does and another one doesn't.
func (o *Object) without(other *Object) *Object {
	if o == nil {
		return nil
	}
	rest := *o
	if o.content.upload == other.content.upload {
		rest.content.upload = ""
	}
	kept := make(map[blob.FileID]bool, len(other.content.chunks))
	for i := range other.content.chunks {
		kept[other.content.chunks[i].FID] = true
	}
	rest.content.chunks = slices.DeleteFunc(slices.Clone(o.content.chunks), func(c codec.Chunk) bool { return kept[c.FID] })
	return &rest
}
