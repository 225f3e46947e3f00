package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"time"

	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/bucket/events"
	"weed/internal/bucket/sse"
)

var errWrongContent = errors.New("the content does not match its ETag")

// ofRequest blames the request for a record that it has brought, and that can't be read. It returns nil for nil.
func ofRequest(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w request: %w", blob.ErrMalformed, err)
}

// An importer fills the buckets that it has created with the versions of another server. Clients can read those buckets, but not write them.
type importer struct {
	b      *Buckets
	source string
}

// describe says what an import finds here.
func (i importer) describe(ctx context.Context, bucket string) (r ImportResult, err error) {
	if queues, ok := i.b.Events().Queues(); ok {
		var all []store.Queue
		all, err = queues.Queues(ctx)
		for j := range all {
			if admits(all, all[j].Name, bucket) {
				r.Targets = append(r.Targets, all[j].Name)
			}
		}
	}
	if err == nil {
		if r.Bucket, err = i.b.catalog.read(ctx, bucket); errors.Is(err, ErrNoBucket) {
			err = nil
		}
	}
	if err == nil {
		r.Finished, err = i.hasFinished(ctx, bucket)
	}
	return r, err
}

// unfinished returns the buckets of this import that are still read-only.
func (i importer) unfinished(ctx context.Context) (names []string, _ error) {
	for after := ""; ; {
		list, err := i.b.Buckets(ctx, "", after, scannedAtOnce)
		for j := range list {
			if after = list[j].Name; i.owns(&list[j]) == nil {
				names = append(names, after)
			}
		}
		if err != nil || len(list) < scannedAtOnce {
			return names, err
		}
	}
}

func (i importer) owns(in *Bucket) error {
	if !in.Importing || in.ImportedFrom != i.source {
		return fmt.Errorf("%s: %w", in.Name, ErrNotImporting)
	}
	return nil
}

// configure creates a bucket, or gives it the settings of want. Quota, default retention and lifecycle rules wait for open, because they
// would refuse, lock or delete versions that the source has. Errors: ErrNotImporting, ErrPermanent, format.ErrOld.
func (i importer) configure(ctx context.Context, want *Bucket) error {
	closed := *want
	closed.Quota, closed.Lifecycle, closed.Locking = store.Usage{}, "", Locking{Enabled: want.Locking.Enabled}
	closed.ImportedFrom, closed.Importing, closed.ForeignIDs = i.source, true, true
	there, err := i.b.Bucket(ctx, want.Name)
	switch {
	case errors.Is(err, ErrNoBucket):
		err = i.b.catalog.gate.check(ctx)
	case err == nil:
		err = i.owns(there)
	}
	if err == nil {
		err = i.b.Keys().create(ctx, want.Encryption.Apply(sse.Choice{}))
	}
	if err == nil && there == nil {
		_, err = i.b.Create(ctx, want.Name, closed)
	} else if err == nil {
		err = i.replace(ctx, &closed)
	}
	return err
}

// open gives a bucket all settings of want, and lets clients write it. Errors: ErrNotImporting.
func (i importer) open(ctx context.Context, want *Bucket, rules events.Rules, end importEnd) error {
	open := *want
	open.ImportedFrom, open.Importing, open.Settings = i.source, false, map[string]string{}
	if maps.Copy(open.Settings, want.Settings); len(rules) > 0 {
		open.Settings[settingEvents] = rules.Encode()
	}
	in, err := i.b.Bucket(ctx, want.Name)
	if err == nil {
		err = i.owns(in)
	}
	if err == nil {
		_, err = i.b.Quotas().Held(ctx, want.Name) // a quota relies on the count
	}
	if err == nil { // all uploads are remains of interrupted runs
		err = i.b.abortIdle(ctx, want.Name, i.b.now().Add(time.Hour), func(string, *OpenUpload) {})
	}
	if err == nil { // first, so that no client can delete the bucket before
		err = i.noteEnd(ctx, want.Name, end)
	}
	if err != nil {
		return err
	}
	return i.replace(ctx, &open)
}

func (i importer) replace(ctx context.Context, want *Bucket) error {
	_, err := i.b.catalog.change(ctx, asImport{i}, want.Name, func(in *Bucket) error {
		if err := i.owns(in); err != nil {
			return err
		}
		created, owner := in.Created, in.Owner
		*in = *want
		in.Created, in.Owner = created, owner
		return nil
	})
	return err
}

// create creates the named key of a choice, unless it exists. The source's own key can't be read.
func (k Keys) create(ctx context.Context, c sse.Choice) error {
	ring := k.crypter.ring
	if c.Mode != sse.KMS || c.Key == sse.DefaultKey || ring == nil {
		return nil
	}
	_, err := ring.Find(ctx, c.Key)
	if errors.Is(err, sse.ErrNoKey) {
		if err = ring.Create(ctx, c.Key); errors.Is(err, sse.ErrExists) {
			return nil
		}
	}
	return err
}

// list returns a page of a bucket's versions, or of the versions of one key. next is From of the next page, and zero after the last.
func (i importer) list(ctx context.Context, bucket, onlyKey string, from store.Name) (list []Foreign, next store.Name, err error) {
	want := store.PageRequest{PageOptions: store.PageOptions{Prefix: onlyKey, From: from, Limit: scannedAtOnce}, OneKey: onlyKey != ""}
	page, err := i.b.Versions().rows(ctx, bucket, want)
	if err != nil {
		return nil, next, err
	}
	versions, err := versionsOf(page.Rows, from, false)
	for j, read := 0, time.Now(); j < len(versions) && err == nil; j++ {
		o := &versions[j].Object
		err = i.b.crypter.reveal(ctx, o, read)
		list = append(list, Foreign{Object: *o, Generation: o.lineage.generation, Previous: o.lineage.previous, Born: o.lineage.born})
	}
	if page.More {
		next = page.Next
	}
	return list, next, err
}

// mutate is Buckets.mutate in a bucket of this import. The source may have lifted a legal hold or a retention in governance mode.
func (i importer) mutate(ctx context.Context, bucket string, plan func(*mutation) error) error {
	_, err := i.b.mutate(ctx, asImport{i}, bucket, func(m *mutation) error {
		m.may = Overrides{Governance: true, Hold: true}
		return plan(m)
	})
	return err
}

// identify gives next the identity and the lock of a foreign version, and returns the stored version that it replaces, or nil.
func (m *mutation) identify(next *Object, f *Foreign) (old *Object, err error) {
	next.VersionID, next.Modified, next.Lock, next.HoldOff = f.VersionID, f.Modified, f.Lock, f.HoldOff
	next.lineage = lineage{generation: f.Generation, previous: f.Previous, born: f.Born}
	if f.isNull() && f.Generation == 0 {
		next.VersionID, next.lineage = "", lineage{}
	}
	switch {
	case f.Generation > maxGeneration || f.Generation == 0 && !f.isNull():
		return nil, fmt.Errorf("generation %d: %w", f.Generation, ErrVersionID)
	case m.in.Versioning == Unversioned && (f.Generation > 0 || f.DeleteMarker):
		return nil, ErrNotVersioned
	case f.Lock != Lock{} && !m.in.Locking.Enabled:
		return nil, ErrNoLocking
	}
	if old, err = m.latest(f.Key); old == nil || m.in.Versioning == Unversioned {
		return old, err
	}
	return m.namesake(next)
}

// put writes a version with its content, in place of the version with the same id. It reports whether the content has the version's
// ETag, and with mustMatch refuses it otherwise. Errors: ErrNotImporting, errWrongContent, errTaken, ErrLocked, and those of Buckets.Put.
func (i importer) put(ctx context.Context, bucket string, f *Foreign, content io.Reader, mustMatch bool) (matches bool, err error) {
	if err := cmp.Or(checkKey(f.Key), checkForeignID(f.Version())); err != nil {
		return false, err
	}
	if f.Size < 0 || f.Encryption.Mode > sse.KMS {
		return false, ofRequest(fmt.Errorf("%q: %w", f.Key, errValue))
	}
	if err := i.mutate(ctx, bucket, func(m *mutation) error { m.probes = true; return nil }); err != nil {
		return false, err
	}
	if err := i.b.Keys().create(ctx, f.Encryption); err != nil {
		return false, err
	}
	a := arrival{b: i.b, by: asImport{i}, bucket: bucket, version: &f.Object, parts: f.Layout, content: content, encrypt: f.Encryption, verify: func(etag string) error {
		if matches = etag == f.ETag; !matches && mustMatch {
			return fmt.Errorf("%w: it has %s", errWrongContent, etag)
		}
		return nil
	}}
	err = a.run(ctx, func(m *mutation, next Object) error {
		if err := m.b.Keys().keeps(m.ctx, m.in, &next); err != nil {
			return err
		}
		old, err := m.identify(&next, f)
		if next.Owner, m.may = m.in.Owner, (Overrides{Governance: true, Hold: true}); err != nil {
			return err
		}
		return m.settle(old, &next)
	})
	return matches, err
}

// change gives a stored version the place, the time, the headers, the metadata, the tags and the lock of f. Errors: ErrNoVersion, and those of put.
func (i importer) change(ctx context.Context, bucket string, f *Foreign) error {
	if err := cmp.Or(checkKey(f.Key), checkForeignID(f.Version())); err != nil {
		return err
	}
	return i.mutate(ctx, bucket, func(m *mutation) error {
		named := Object{Key: f.Key}
		old, err := m.identify(&named, f)
		if err != nil || old == nil {
			return cmp.Or(err, ErrNoVersion)
		}
		next := *old
		next.VersionID, next.lineage, next.Modified, next.Lock, next.HoldOff = named.VersionID, named.lineage, f.Modified, f.Lock, f.HoldOff
		next.Headers, next.Metadata, next.Tags, next.StorageClass = f.Headers, f.Metadata, f.Tags, f.StorageClass
		return m.settle(old, &next)
	})
}

// remove deletes a version permanently. A missing version is no error. Errors: ErrNotImporting, ErrLocked for a retention in compliance mode.
func (i importer) remove(ctx context.Context, bucket, key, versionID string) error {
	return i.mutate(ctx, bucket, func(m *mutation) error {
		old, err := m.b.Versions().find(ctx, bucket, key, cmp.Or(versionID, NullVersion))
		if old == nil {
			return err
		}
		old.Lock.Hold = false
		return m.remove(old)
	})
}
