package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/task/retry"
)

// A mutation plans one atomic change of a bucket. No other code removes or replaces a version, so locks are enforced here.
//
// The change is conditional on everything that the plan has read: the bucket's settings, and the latest version of each key. Rows that the plan
// relies on are compared, and whoever adds a version next to the latest one writes or touches that. So mutations of a key are serializable.
type mutation struct {
	ctx    context.Context
	b      *Buckets
	in     *Bucket
	by     writer
	now    time.Time // for new data
	cutoff time.Time // by which locks end
	may    Overrides
	change store.Change
	locked []*Object // whose chunks must be protected first
	// probes says that the plan only looks ahead, and that a later mutation checks its result again.
	probes bool
	// expires says that lifecycle rules make the change, so its events have other names.
	expires bool
	// spares says that removed versions are set aside, and so keep their contents.
	spares bool
	// setsAside says that a restore makes the change, so destroy sets versions aside.
	setsAside bool
}

// mutate plans a change and commits it, and starts again after a conflict. It returns the version of the written rows.
func (b *Buckets) mutate(ctx context.Context, by writer, bucket string, plan func(*mutation) error) (version store.Version, err error) {
	in, stale, err := b.catalog.recall(ctx, bucket)
	if err != nil {
		return 0, err
	}
	var again bool
	err = retry.While(func(error) bool { return again }, func() error {
		now := b.machine()
		m := &mutation{ctx: ctx, b: b, in: in, by: by, now: b.clock.Stamp(now), cutoff: b.clock.Cutoff(now)}
		err := b.catalog.admit(ctx, by, in)
		if message, fenced := by.(asMirror); fenced && err == nil && again {
			err = message.holds(ctx, b.rows, bucket)
		}
		version, again = 0, false
		if err == nil {
			err = plan(m)
		}
		if err == nil {
			err = m.checkSlash()
		}
		commits := err == nil && len(m.change.Edits) > 0
		if commits {
			if version, err = m.commit(); !isConflict(err) {
				return err
			}
		} else if !stale || err == nil && m.probes || errors.Is(err, ErrUnavailable) {
			return err
		}
		// Without a commit the store has not compared the settings. The refusal, or the empty plan, may be the result of stale ones.
		fresh, failure := b.catalog.refresh(ctx, bucket)
		if failure != nil {
			return failure
		}
		if !commits && fresh.version == in.version {
			return err
		}
		in, stale, again = fresh, false, true
		return cmp.Or(err, store.ErrConflict)
	})
	return version, err
}

func (m *mutation) commit() (store.Version, error) {
	for _, o := range m.locked {
		if err := m.protect(o); err != nil {
			return 0, err
		}
	}
	c := &m.change
	if c.Bucket = m.in.version; !c.Frees {
		c.Quota = m.in.Quota
	}
	if m.in.Site.Role.IsHome() {
		m.mark()
	} else if m.in.Site.Role == Mirror { // the home has applied the quota, and sends the events
		c.Quota, c.Events = store.Usage{}, nil
	}
	if message, fenced := m.by.(asMirror); fenced {
		c.Edits = append(c.Edits, message.fence())
	}
	version, err := m.b.rows.Change(m.ctx, m.in.Name, *c)
	if err == nil {
		m.b.catalog.raise(m.in, version)
	}
	if err == nil && len(c.Events) > 0 {
		select {
		case m.b.events.written <- struct{}{}:
		default:
		}
	}
	switch {
	case err == nil && len(c.Drops)+len(c.Detach) > 0:
		m.b.blobs.Collect(len(c.Detach) > 0)
	case errors.Is(err, ErrQuota):
		err = m.in.overQuota()
	case errors.Is(err, ErrNoBucket):
		m.b.catalog.forget(m.in.Name)
	}
	return version, err
}

func (m *mutation) protect(o *Object) error {
	p, ok := m.b.blobs.(Protector)
	if !ok {
		return nil
	}
	return m.b.Versions().EachChunks(m.ctx, m.in.Name, o, func(chunks []codec.Chunk) error { return p.Protect(m.ctx, m.in, chunks) })
}

// latest returns the latest version of a key, which may be a delete marker. It is nil if the key has no version.
func (m *mutation) latest(key string) (*Object, error) {
	if m.in.Versioning == Unversioned {
		return m.b.find(m.ctx, m.in.Name, key)
	}
	return m.b.Versions().Latest(m.ctx, m.in.Name, key)
}

// keeps refuses a change that is only to add a version, if versioning is no longer enabled. The change could destroy the null version then.
func (m *mutation) keeps(onlyAdds bool) error {
	if onlyAdds && m.in.Versioning != Enabled {
		return ErrNotVersioned
	}
	return nil
}

// current returns the latest version as plain requests see it: nil for a delete marker.
func (o *Object) current() *Object {
	if o == nil || o.rowID != "" {
		return nil
	}
	return o
}

// edit adds an edit. A second edit of the same row replaces the action of the first, and keeps its condition.
func (m *mutation) edit(e store.Edit) {
	edits := m.change.Edits
	for i := len(edits) - 1; i >= 0 && edits[i].Name.Key == e.Name.Key; i-- {
		if first := &edits[i]; first.Set == e.Set && first.Name == e.Name {
			if e.Do != store.Check && e.Do != store.Touch || first.Do == store.Check {
				e.Was = first.Was
				*first = e
			}
			return
		}
	}
	m.change.Edits = append(m.change.Edits, e)
}

// at adds an edit without a value for the row from which a version was read.
func (m *mutation) at(o *Object, do store.Action) {
	set := store.Objects
	if o.rowID != "" {
		set = store.History
	}
	m.edit(store.Edit{Set: set, Name: store.Name{Key: o.Key, ID: o.rowID}, Was: o.version, Do: do})
}

// errPartial guards against a version from a listing: without its body its chunks would be lost or leaked.
var errPartial = errors.New("a version was read without its content")

func (o *Object) lacksContent() bool {
	return len(o.content.chunks) == 0 && o.content.upload == "" && (o.Size > 0 || o.Parts > 0)
}

// place writes a version into the row where it belongs, which must be free or vacated by this mutation.
func (m *mutation) place(o *Object, latest bool) error {
	if o.lacksContent() {
		return errPartial
	}
	o.HoldOff = o.HoldOff && m.in.Locking.Enabled && !o.Lock.Hold
	if err := m.b.catalog.gate.fit(m.ctx, o); err != nil {
		return err
	}
	set, id := store.Objects, ""
	if !latest || o.DeleteMarker {
		set, id = store.History, historyID(o.lineage.generation)
	}
	edit, err := o.write(set, id, 0)
	if err == nil {
		m.edit(edit)
	}
	return err
}

// demote makes way for a newer version. latest is nil if the key has no version.
func (m *mutation) demote(key string, latest *Object) error {
	switch {
	case latest == nil:
		m.change.Absent = append(m.change.Absent, key)
	case latest.rowID != "":
		m.at(latest, store.Touch)
	default:
		m.at(latest, store.Remove)
		return m.place(latest, false)
	}
	return nil
}

// destroy removes a version for good. The caller sees to it that the key's latest version is in its place afterwards.
func (m *mutation) destroy(o *Object) error {
	if o.lacksContent() {
		return errPartial
	}
	if err := o.Lock.permits(Lock{}, m.cutoff, Overrides{Governance: m.may.Governance}); err != nil {
		return err
	}
	m.at(o, store.Remove)
	if m.setsAside {
		if err := m.keep(o, KeptVersion, false); err != nil {
			return err
		}
	} else if !m.spares {
		o.letGo(&m.change)
	}
	if o.needsAlias() {
		return m.setAlias(o, false)
	}
	return nil
}

// rewrite replaces a version by another one with the same id. Content that next does not share with old is deleted.
func (m *mutation) rewrite(old, next *Object, latest bool) error {
	if err := old.Lock.permits(next.Lock, m.cutoff, m.may); err != nil {
		return err
	}
	if !m.spares && !old.hasContentOf(next) {
		if err := old.Lock.permits(Lock{}, m.cutoff, Overrides{}); err != nil {
			return err
		}
		old.without(next).letGo(&m.change)
	}
	if next.Lock.Active(m.cutoff) && !old.Lock.Active(m.cutoff) {
		if err := m.b.Keys().keeps(m.ctx, m.in, next); err != nil {
			return err
		}
		m.locked = append(m.locked, next)
	}
	m.at(old, store.Remove)
	return m.place(next, latest)
}

// add makes next the latest version of its key, and gives it its id and its lock.
func (m *mutation) add(latest, next *Object) error {
	retainedFrom, err := m.date(next)
	if err != nil {
		return err
	}
	if !next.DeleteMarker {
		if err := m.b.Keys().keeps(m.ctx, m.in, next); err != nil {
			return err
		}
		if next.Lock, err = m.in.Locking.lockOf(next.Lock, retainedFrom); err != nil {
			return err
		}
		if next.Lock.Active(m.cutoff) {
			m.locked = append(m.locked, next)
		}
	}
	next.VersionID, next.lineage, next.rowID = "", lineage{}, ""
	switch m.in.Versioning {
	case Unversioned:
		if latest != nil {
			err = m.destroy(latest)
		}
	case Enabled:
		next.follow(latest)
		next.VersionID = newVersionID(next.lineage.generation)
		err = m.demote(next.Key, latest)
	case Suspended:
		next.follow(latest)
		next.VersionID = NullVersion
		err = m.replaceNull(next.Key, latest)
	}
	if err != nil {
		return err
	}
	m.notifyAdded(next)
	return m.place(next, true)
}

// follow sets the lineage of a new version.
func (o *Object) follow(latest *Object) {
	if o.lineage = (lineage{generation: 1, born: o.Modified.UnixNano()}); latest != nil {
		o.lineage = lineage{generation: latest.lineage.generation + 1, previous: latest.Modified.UnixNano(), born: latest.lineage.born}
	}
}

// replaceNull makes way for a new null version. A key has at most one.
func (m *mutation) replaceNull(key string, latest *Object) error {
	if latest != nil && latest.isNull() {
		return m.destroy(latest)
	}
	if err := m.demote(key, latest); err != nil || latest == nil {
		return err
	}
	null, err := m.b.Versions().find(m.ctx, m.in.Name, key, NullVersion)
	if null == nil {
		return err
	}
	return m.destroy(null)
}

// hide is a deletion without a version id. It returns the new delete marker, or nil in a bucket without versioning.
func (m *mutation) hide(key string, latest *Object, owner string) (*Object, error) {
	m.change.Frees = true // a marker is small, and must be accepted so that lifecycle rules can free the space
	if m.in.Versioning != Unversioned {
		marker := &Object{Key: key, Modified: m.now, DeleteMarker: true, Owner: owner}
		return marker, m.add(latest, marker)
	}
	if latest == nil {
		return nil, nil
	}
	m.notifyRemoved(latest)
	return nil, m.destroy(latest)
}

// remove deletes a version for good. If it is the latest, the next older version takes its place.
func (m *mutation) remove(o *Object) error {
	m.change.Frees = true
	m.notifyRemoved(o)
	if err := m.destroy(o); err != nil || m.in.Versioning == Unversioned || o.rowID != "" && !o.DeleteMarker {
		return err // a noncurrent object can't become the latest version without a change of its row
	}
	top, err := m.b.Versions().newest(m.ctx, m.in.Name, o.Key, 2)
	switch {
	case err != nil || len(top) == 0: // the version is gone, and the store will refuse the change
		return err
	case top[0].rowID != o.rowID || top[0].version != o.version:
		m.at(&top[0], store.Check)
	case len(top) > 1 && top[1].DeleteMarker:
		m.at(&top[1], store.Check)
	case len(top) > 1:
		m.at(&top[1], store.Remove)
		return m.place(&top[1], true)
	}
	return nil
}

// overQuota returns ErrQuota with the limits.
func (b *Bucket) overQuota() error {
	limits := fmt.Sprintf("%d bytes and %d objects", b.Quota.Bytes, b.Quota.Objects)
	if b.Quota.Objects == 0 {
		limits = fmt.Sprintf("%d bytes", b.Quota.Bytes)
	} else if b.Quota.Bytes == 0 {
		limits = fmt.Sprintf("%d objects", b.Quota.Objects)
	}
	return fmt.Errorf("%w: %s may hold %s, including old versions and unfinished uploads. Delete some, or raise the limit with s3.bucket.quota",
		ErrQuota, b.Name, limits)
}
