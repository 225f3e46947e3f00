package objects

import (
	"context"
	"errors"
	"strings"
	"time"

	"weed/filer/store"
	"weed/internal/bucket/lifecycle"
)

// A step of a long walk ends at the next key after it has read scannedInStep versions, or has found dueInStep of them due.
const scannedInStep, dueInStep = 20_000, 1000

// RemovalKind says what a lifecycle rule removes.
type RemovalKind string

// The kinds.
const (
	RemovesCurrent    RemovalKind = "current" // in a bucket that keeps versions, by a delete marker
	RemovesNoncurrent RemovalKind = "noncurrent"
	RemovesMarker     RemovalKind = "marker" // that hides nothing
	RemovesUpload     RemovalKind = "upload"
)

// Removal is something that a lifecycle rule has found due.
type Removal struct {
	Kind     RemovalKind
	Rule     string
	Key, ID  string // the id of the version or the upload
	Size     int64
	Modified time.Time

	judged, latest *Object // as they were read
}

// Expiry applies lifecycle rules to a bucket.
type Expiry struct {
	b        *Buckets
	in       *Bucket
	schedule lifecycle.Schedule
}

// ErrRulesChanged says that the lifecycle rules or the versioning of a bucket are no longer those that an Expiry follows.
var ErrRulesChanged = errors.New("the lifecycle rules have changed")

// Expiry returns what applies a schedule to a bucket. For a dry run the schedule need not be the bucket's own.
func (b *Buckets) Expiry(in *Bucket, schedule lifecycle.Schedule) *Expiry {
	return &Expiry{b, in, schedule}
}

// A position of a pass is one of these phases and a key: the first key of the versions, or the last key of the uploads.
const (
	phaseVersions = "v"
	phaseUploads  = "u"
)

// Scan does one step of a pass over the bucket, and calls visit for everything that is due at a time. It changes nothing. A pass begins at the
// position "", and has ended when next is "". Locked versions are left out.
func (e *Expiry) Scan(ctx context.Context, position string, now time.Time, visit func(Removal) error) (next string, err error) {
	if after, ok := strings.CutPrefix(position, phaseUploads); ok {
		return e.scanUploads(ctx, after, now, visit)
	}
	from, j := strings.TrimPrefix(position, phaseVersions), judge{Expiry: e, now: now, visit: visit}
	for _, prefix := range e.schedule.Prefixes() {
		for v, err := range e.b.Versions().scan(ctx, e.in.Name, below(prefix, from), !e.schedule.UsesTags()) {
			if err == nil && (j.seen >= scannedInStep || j.due >= dueInStep) && v.Key != j.latest.Key {
				return phaseVersions + v.Key, j.endKey()
			}
			if err == nil {
				err = j.next(v)
			}
			if err != nil {
				return "", err
			}
		}
	}
	if e.schedule.AbortsUploads() {
		next = phaseUploads
	}
	return next, j.endKey()
}

func (e *Expiry) scanUploads(ctx context.Context, after string, now time.Time, visit func(Removal) error) (next string, err error) {
	seen := 0
	for u, err := range e.b.eachUpload(ctx, e.in.Name, after) {
		if err != nil {
			return "", err
		}
		if seen++; seen > dueInStep && u.Key != after {
			return phaseUploads + after, nil
		}
		after = u.Key
		if due := e.schedule.Upload(u.Key, u.Modified); due.By(now) {
			if err := visit(Removal{Kind: RemovesUpload, Rule: due.Rule, Key: u.Key, ID: u.ID, Modified: u.Modified, judged: &u.Object}); err != nil {
				return "", err
			}
		}
	}
	return "", nil
}

// judge gets the versions of each key, newest first. It keeps a constant amount of state, however many versions a key has.
type judge struct {
	*Expiry
	now       time.Time
	visit     func(Removal) error
	seen, due int

	latest   *Object   // of the key
	alone    bool      // the key has no other version so far
	replaced time.Time // when the previous version in the walk was written
	newer    int       // noncurrent versions so far. Delete markers do not count, so a rule keeps as many contents as it says
}

func (j *judge) next(v *Version) (err error) {
	j.seen++
	o, subject := &v.Object, lifecycle.Object{Key: v.Key, Size: v.Size, Tags: v.Tags}
	if v.Latest {
		if err := j.endKey(); err != nil {
			return err
		}
		j.latest, j.alone, j.replaced, j.newer = o, true, o.Modified, 0
		if !o.IsCurrent() {
			return nil
		}
		return j.report(RemovesCurrent, o, j.schedule.Current(&subject, o.Modified))
	}
	if !o.Lock.Active(j.now) {
		err = j.report(RemovesNoncurrent, o, j.schedule.Noncurrent(&subject, j.replaced, j.newer))
	}
	if j.alone, j.replaced = false, o.Modified; !o.DeleteMarker {
		j.newer++
	}
	return err
}

func (j *judge) endKey() error {
	if !j.alone || !j.latest.DeleteMarker {
		return nil
	}
	j.alone = false
	return j.report(RemovesMarker, j.latest, j.schedule.Marker(j.latest.Key, j.latest.Modified))
}

func (j *judge) report(kind RemovalKind, o *Object, due lifecycle.Due) error {
	if !due.By(j.now) {
		return nil
	}
	j.due++
	return j.visit(Removal{Kind: kind, Rule: due.Rule, Key: o.Key, ID: o.Version(), Size: o.Size, Modified: o.Modified, judged: o, latest: j.latest})
}

// errOutdated says that a version has changed since it was judged. The next pass judges it again.
var errOutdated = errors.New("the version has changed")

// Remove carries out removals of Scan, in their order, and returns those that took effect. Each removal is conditional on the version that was
// judged. Errors: ErrRulesChanged, ErrNoBucket.
func (e *Expiry) Remove(ctx context.Context, due []Removal) (done []Removal, err error) {
	if err = e.removeTogether(ctx, due); err == nil {
		return due, nil
	}
	for i := 0; i < len(due) && isOutdated(err); i++ {
		if failure := e.removeTogether(ctx, due[i:i+1]); failure == nil {
			done = append(done, due[i])
		} else {
			err = failure
		}
	}
	if isOutdated(err) {
		err = nil
	}
	return done, err
}

func isOutdated(err error) bool { return errors.Is(err, errOutdated) || errors.Is(err, ErrLocked) }

func (e *Expiry) removeTogether(ctx context.Context, due []Removal) error {
	var tried *Bucket
	_, err := e.b.mutate(ctx, asClient{}, e.in.Name, func(m *mutation) error {
		switch {
		case m.in.Lifecycle != e.in.Lifecycle || m.in.Versioning != e.in.Versioning:
			return ErrRulesChanged
		case tried != nil && tried.version == m.in.version: // the conflict was about a row
			return errOutdated
		}
		tried, m.change.Frees, m.expires = m.in, true, true
		for i := range due {
			if err := m.expire(&due[i]); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

func (m *mutation) expire(r *Removal) error {
	o := r.judged
	if r.Kind == RemovesUpload {
		m.edit(store.Edit{Set: store.Uploads, Name: store.Name{Key: r.Key, ID: r.ID}, Was: o.version, Do: store.Remove})
		m.change.Detach = append(m.change.Detach, store.Run{Upload: r.ID})
		return nil
	}
	if !o.DeleteMarker { // the scan has read only a part of the row
		set := store.History
		if o.IsCurrent() {
			set = store.Objects
		}
		row, err := m.b.rows.Row(m.ctx, m.in.Name, set, store.Name{Key: o.Key, ID: o.rowID})
		if isMissing(err) || err == nil && row.Version != o.version {
			return errOutdated
		}
		if err == nil {
			o, err = versionOf(&row)
		}
		if err != nil {
			return err
		}
	}
	if r.Kind == RemovesCurrent {
		_, err := m.hide(o.Key, o, m.in.Owner)
		return err
	}
	if o.DeleteMarker { // a marker that has become the latest version must stay
		m.at(r.latest, store.Check)
	}
	m.notifyRemoved(o)
	return m.destroy(o)
}
