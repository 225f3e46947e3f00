package replica

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/replication"
	"weed/storage"
)

// A column has a writer like any volume with one copy, and never joins a group. Its phase changes in a turn, and each operation is
// judged in the turn that appends it. So nothing that a phase forbids is appended after the phase has begun.

// Column returns the zero value for an ordinary volume.
func (v *Volume) Column() wire.Column { return stripe.Describe(v.ColumnState()) }

// CreateColumn is storage.Store.CreateColumn.
func (s *Set) CreateColumn(id blob.VolumeID, collection string, c wire.Column) (*Volume, error) {
	v, err := s.create(id, func() (*storage.Volume, error) {
		return s.Store.CreateColumn(id, collection, erasure.ColumnState{Column: stripe.Identity(c), Phase: uint8(cmp.Or(c.Phase, wire.ColumnOpen))})
	})
	if err == nil {
		v.ConfirmColumn()
	}
	return v, err
}

// ConfirmColumn notes that the masters have created or reopened a column, or have it in an open set. The note is not stored, because a disk may
// return as an older snapshot.
func (v *Volume) ConfirmColumn() { v.confirmed.Store(true) }

// IsConfirmedColumn reports whether ConfirmColumn was called since the column's files were opened.
func (v *Volume) IsConfirmedColumn() bool { return v.confirmed.Load() }

// PutFragment is Put for a column in an epoch. It also has the errors of stripe.Admit and stripe.CheckFragment.
func (v *Volume) PutFragment(n *storage.Needle, epoch uint64) error {
	return v.putFragment(n, stripe.Put, epoch, nil)
}

func (v *Volume) putFragment(n *storage.Needle, kind stripe.Operation, epoch uint64, repairs *Repairs) error {
	op := operations.Get().(*operation)
	defer op.release()
	if err := v.PreparePut(&op.Change, n); err != nil {
		return err
	}
	// The needle's checksum is the one in the header, so the bytes are read once.
	if err := stripe.CheckFragment(v.Column(), blob.FileID{Volume: v.ID(), Key: n.Key}, n.Pairs, len(n.Data), n.Checksum); err != nil {
		return err
	}
	op.fragment, op.epoch, op.repairs, op.durable = kind, epoch, repairs, repairs != nil
	return v.do(op)
}

// DeleteFragment is Delete for a column, also of a damaged fragment. Even a key that is not in the index goes to the writer: a repair
// may be about to append that key. It also has the error of stripe.ConfirmDelete.
func (v *Volume) DeleteFragment(key blob.Key, cookie blob.Cookie) (size int64, err error) {
	op := operations.Get().(*operation)
	defer op.release()
	v.PrepareDelete(&op.Change, key, cookie)
	op.fragment = stripe.Delete
	err = v.do(op)
	return op.Size, cmp.Or(stripe.ConfirmDelete(v.Column()), err)
}

// DeleteFragments is DeleteFragment with one sync for all. It returns the sizes of the fragments whose deletion it confirms.
func (v *Volume) DeleteFragments(fids []blob.FileID) (map[blob.FileID]int64, error) {
	ops, sizes := make([]*operation, len(fids)), map[blob.FileID]int64{}
	for i, fid := range fids {
		ops[i] = operations.Get().(*operation)
		defer ops[i].release()
		v.PrepareDelete(&ops[i].Change, fid.Key, fid.Cookie)
		ops[i].fragment = stripe.Delete
	}
	if err := v.doAll(ops...); err != nil {
		return nil, err
	}
	for i, op := range ops {
		if op.err == nil && stripe.ConfirmDelete(v.Column()) == nil {
			sizes[fids[i]] = op.Size
		}
	}
	return sizes, nil
}

// judgeFragment is called in the turn that appends the operation.
func (v *Volume) judgeFragment(op *operation) {
	state := v.ColumnState()
	c, fid := stripe.Describe(state), blob.FileID{Key: op.Needle.Key, Cookie: op.Needle.Cookie}
	refusal := stripe.Admit(c, cmp.Or(op.epoch, c.Epoch), op.fragment)
	switch {
	case refusal != nil:
	case op.Delete && state.Twin: // it would differ from the other twins
		refusal = stripe.ErrFormer
	case op.Delete:
		v.mu.Lock()
		for _, r := range v.repairs {
			r.deleted[fid] = true
		}
		v.mu.Unlock()
	case op.repairs != nil && op.repairs.deleted[fid]:
		refusal = storage.ErrNotFound
	}
	op.ForColumn(refusal, op.repairs != nil)
}

// Repairs appends computed fragments to a column, unless they were deleted since BeginRepairs.
type Repairs struct {
	v       *Volume
	kind    stripe.Operation
	deleted map[blob.FileID]bool // owned by the one that takes turns
}

// BeginRepairs comes before the other columns are asked for their keys. End must follow.
func (v *Volume) BeginRepairs() *Repairs { return v.beginRepairs(stripe.Repair) }

func (v *Volume) beginRepairs(kind stripe.Operation) *Repairs {
	r := &Repairs{v: v, kind: kind, deleted: map[blob.FileID]bool{}}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.repairs = append(v.repairs, r)
	return r
}

// Put is PutFragment with a sync. It replaces a damaged fragment. The error storage.ErrNotFound says that the fragment was deleted.
func (r *Repairs) Put(n *storage.Needle) error { return r.v.putFragment(n, r.kind, 0, r) }

// End stops the recording of deletes.
func (r *Repairs) End() {
	r.v.mu.Lock()
	defer r.v.mu.Unlock()
	r.v.repairs = slices.DeleteFunc(r.v.repairs, func(other *Repairs) bool { return other == r })
}

// Advance moves a column to a phase, durably, unless it is further already. All that it has admitted before is decided then.
func (v *Volume) Advance(phase wire.ColumnPhase) error {
	if v.Column().Phase >= phase {
		return nil
	}
	if v.Disabled().Err() != nil { // its turn may be stuck
		return v.Unwritable()
	}
	return v.Exclusive(func(l *storage.Log) error {
		l.Trim()
		_ = l.Sync() // a failure marks the column as damaged, and such a column must still be closed to be replaced
		return v.ChangeColumn(func(s *erasure.ColumnState) bool {
			s.Phase = max(s.Phase, uint8(phase))
			return true
		})
	})
}

// ReopenColumn has a column of an epoch take puts in a later epoch, durably. Errors: those of stripe.AdmitReopening, and the disk's.
func (v *Volume) ReopenColumn(epoch, next uint64) error {
	if err := v.Unwritable(); err != nil {
		return err
	}
	return v.Exclusive(func(*storage.Log) error {
		if err := stripe.AdmitReopening(v.Column(), epoch, next); err != nil {
			return err
		}
		v.ConfirmColumn()
		return v.ChangeColumn(func(s *erasure.ColumnState) bool {
			s.Reopened, s.Phase = next, uint8(wire.ColumnOpen)
			return true
		})
	})
}

// ReleaseTwin makes a twin a member of a new group, whose other members have the same log.
func (s *Set) ReleaseTwin(v *Volume, first replication.Config) error {
	if err := v.Unwritable(); err != nil {
		return err
	}
	defer s.lock(v.ID())()
	kept := stored{Durable: firstDurable(first)}
	if s.cfg.Cluster != nil {
		kept.Cluster = s.cfg.Cluster()
	}
	text, err := json.Marshal(kept)
	if err == nil {
		err = v.Exclusive(func(l *storage.Log) error { return l.Release(text) })
	}
	if err == nil {
		_, err = s.join(v, &first)
	}
	return err
}

// InstallColumn serves a finished draft in the place of old, which is nil if this server had no such volume when the rebuild began.
func (s *Set) InstallColumn(id blob.VolumeID, draft *storage.Draft, old *Volume) (*Volume, error) {
	defer s.lock(id)()
	var replaced *storage.Volume
	switch now, _ := s.Volume(id); {
	case now != old, old != nil && (old.ColumnState() == nil || old.Column().Epoch >= draft.Epoch()): // it may have been released or renewed
		return nil, fmt.Errorf("volume %d has changed on this server during its rebuild", id)
	case old == nil:
	case old.Disabled().Err() != nil: // its turn may be stuck, and its files stay
		s.Evict(old)
		s.call(func() { _ = old.Close() })
	default:
		old.Stop()
		replaced = old.Volume
	}
	served, err := draft.Install(replaced)
	if served == nil {
		s.replace(func(all map[blob.VolumeID]*Volume) { delete(all, id) })
		return nil, err
	}
	v := Serve(served)
	s.replace(func(all map[blob.VolumeID]*Volume) { all[id] = v })
	return v, err
}

// DiscardColumn deletes a volume if it is a column of a set in an epoch. The lock keeps a rebuilt column from taking its place in between.
func (s *Set) DiscardColumn(id blob.VolumeID, set, epoch uint64) (found bool, err error) {
	defer s.lock(id)()
	v, ok := s.Volume(id)
	switch {
	case !ok || set == 0 || v.Column().Set != set || v.Column().Epoch != epoch:
		return false, nil
	case v.Disabled().Err() != nil: // its turn may be stuck
		return true, v.Unwritable()
	}
	return true, s.delete(id, v.Collection())
}
