package state

import (
	"encoding/binary"
	"fmt"
	"iter"
	"math"
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure"
)

// Set is the record of the volumes that hold the fragments of stripes, its columns. A column has no Volume record, so nothing that is done
// to volumes can reach a single column. A Set is never changed; a change makes a new one.
type Set struct {
	ID         uint64        // random, never 0
	First      blob.VolumeID // of the consecutive ids of its columns
	Revision   uint64        // counts the changes of this record; 0 for a set that has none yet
	Collection string
	Placement  blob.Placement // that the writers asked for. The columns must survive the same losses
	Scheme     Scheme
	State      VolumeState // Creating, then Writable, then ReadOnly. Only higher epochs for all columns lead back
	Columns    []Column    // by position
	Twins      Twins       // the latest of a set that dissolves, or zero
}

// Twins says that some servers have identical and complete logs of a data column, in its promised epoch. They become an ordinary volume.
type Twins struct {
	Position  int
	Placement blob.Placement
	Members   []ServerID // the primary first
}

// HasTwins reports whether the set's twins belong to a position.
func (s *Set) HasTwins(position int) bool {
	return len(s.Twins.Members) > 0 && s.Twins.Position == position
}

// Dissolves reports whether a data column has become an ordinary volume, or is about to.
func (s *Set) Dissolves() bool {
	return len(s.Twins.Members) > 0 || slices.ContainsFunc(s.Columns, func(c Column) bool { return c.Ordinary })
}

// Column is the record of one column.
type Column struct {
	Holder ServerID // "" if masters that had lost their records have not seen the column
	Epoch  uint64   // 0 without a holder
	// Promised is the highest epoch that was given out. Each attempt to rebuild the column gets its own epoch, so a late command to
	// discard one attempt can't hit another. Target is the server of the attempt that may still be recorded, or "".
	Promised uint64
	Target   ServerID
	// Checked is the incarnation of the holder in which the column was created, or was last compared with the other columns.
	// An ordinary column has no holder. There, any other value than 0 says that its volume was found, and was not recorded with its twins.
	Checked uint64
	// Ordinary says that a volume has taken the place of this data column permanently. The column has no holder then.
	Ordinary bool
}

// VolumeID returns the id of the column at a position.
func (s *Set) VolumeID(position int) blob.VolumeID { return s.First + blob.VolumeID(position) }

// Holders returns the holders by position.
func (s *Set) Holders() []ServerID {
	holders := make([]ServerID, len(s.Columns))
	for i := range s.Columns {
		holders[i] = s.Columns[i].Holder
	}
	return holders
}

// In returns a copy of the record with another state.
func (s *Set) In(state VolumeState) *Set {
	next := *s
	next.State = state
	return &next
}

// With returns a copy of the record with another column.
func (s *Set) With(position int, c Column) *Set {
	next := *s
	next.Columns = slices.Clone(s.Columns)
	next.Columns[position] = c
	return &next
}

// PutSet replaces the record that has the revision of s. With revision 0 it records a set whose ids are not in use. A repetition is a
// conflict. If the column of the twins becomes ordinary, the same command records their volume.
// Result: the new record; ErrConflict, ErrRemoved, ErrNoServer, ErrExhausted.
func PutSet(s *Set) Command[*Set] { return Command[*Set]{appendSet(head(kindPutSet, 512), s)} }

// RemoveSet removes the record that has the revision of s. The ids of its columns are never used again, and its ordinary volumes stay.
// Result: that record; ErrConflict.
func RemoveSet(s *Set) Command[*Set] {
	return Command[*Set]{binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(head(kindRemoveSet, 12), uint32(s.First)), s.Revision)}
}

// SetOf returns the set of which a volume is a column, or nil.
func (v *View) SetOf(id blob.VolumeID) *Set { return v.records.setOf(id) }

// IsColumn reports whether an id belongs to a set, and no ordinary volume has taken it.
func (v *View) IsColumn(id blob.VolumeID) bool { return v.records.isColumn(id) }

func (r *records) isColumn(id blob.VolumeID) bool {
	s := r.setOf(id)
	return s != nil && !s.Columns[id-s.First].Ordinary
}

// SetCount returns the number of sets.
func (v *View) SetCount() int { return v.records.sets.len() }

// Sets yields all sets by the ids of their columns.
func (v *View) Sets() iter.Seq[*Set] {
	return func(yield func(*Set) bool) {
		v.records.sets.each(func(_ blob.VolumeID, s *Set) bool { return yield(s) })
	}
}

// OpenSets yields the sets of a collection that are Writable.
func (v *View) OpenSets(collection string) iter.Seq[*Set] {
	return v.theseSets(v.records.openSets.ids(collection))
}

// SetsOn yields the sets of which a server holds a column.
func (v *View) SetsOn(server ServerID) iter.Seq[*Set] {
	return v.theseSets(v.records.columns.ids(server))
}

// ColumnCountOn returns the number of columns that a server holds.
func (v *View) ColumnCountOn(server ServerID) int { return v.records.columns.ids(server).len() }

func (v *View) theseSets(ids *idSet) iter.Seq[*Set] {
	return func(yield func(*Set) bool) {
		ids.each(func(id blob.VolumeID, _ struct{}) bool { return yield(v.SetOf(id)) })
	}
}

func (r *records) setOf(id blob.VolumeID) (found *Set) {
	r.sets.entries.Descend(id, func(first blob.VolumeID, s *Set) bool {
		if id-first < blob.VolumeID(len(s.Columns)) {
			found = s
		}
		return false
	})
	return found
}

// maxSetBytes bounds a Set in a snapshot.
const maxSetBytes = 8 + 4 + 8 + 2 + MaxTextBytes + 4 + 3 + erasure.MaxShards*(3*(2+MaxTextBytes)+3*8+1)

func appendSet(b []byte, s *Set) []byte {
	be := binary.BigEndian
	b = be.AppendUint64(be.AppendUint32(be.AppendUint64(b, s.ID), uint32(s.First)), s.Revision)
	b = append(appendScheme(append(appendText(b, s.Collection), s.Placement.Byte()), s.Scheme), byte(s.State))
	for _, c := range s.Columns {
		b = be.AppendUint64(be.AppendUint64(appendText(b, string(c.Holder)), c.Epoch), c.Promised)
		b = be.AppendUint64(appendText(b, string(c.Target)), c.Checked)
		if b = append(b, 0); c.Ordinary {
			b[len(b)-1] = 1
		}
	}
	b = append(b, byte(s.Twins.Position), s.Twins.Placement.Byte(), byte(len(s.Twins.Members)))
	for _, member := range s.Twins.Members {
		b = appendText(b, string(member))
	}
	return b
}

func (f *fields) set() *Set {
	s := &Set{ID: f.u64(), First: f.volumeID(), Revision: f.u64(), Collection: f.text(), Placement: blob.PlacementFromByte(f.u8()),
		Scheme: f.scheme(), State: VolumeState(f.u8())}
	if s.ID == 0 || s.First > math.MaxUint32-erasure.MaxShards || s.Scheme.Data == 0 || s.State < Creating || s.State > ReadOnly ||
		blob.CheckCollection(s.Collection) != nil {
		f.fail("set %x from volume %d with scheme %s, %s, in collection %q", s.ID, s.First, s.Scheme, s.State, s.Collection)
	}
	for f.err == nil && len(s.Columns) < s.Scheme.Shards() {
		c := Column{Holder: ServerID(f.text()), Epoch: f.u64(), Promised: f.u64(), Target: ServerID(f.text()), Checked: f.u64()}
		ordinary := f.u8()
		if c.Ordinary = ordinary == 1; ordinary > 1 || c.Ordinary && (c.Holder != "" || c.Target != "" || len(s.Columns) >= s.Scheme.Data) {
			f.fail("ordinary column %+v", c)
		}
		if (c.Holder == "") != (c.Epoch == 0) || c.Promised < c.Epoch || c.Promised > MaxEpoch || c.Target != "" && c.Promised == c.Epoch {
			f.fail("column %+v", c)
		}
		// A rebuilt column lacks the stripes that are put after its rebuild has begun.
		if s.State != ReadOnly && (c.Promised != c.Epoch || c.Holder == "") {
			f.fail("a column of a set that is %s has the epoch %d", s.State, c.Promised)
		}
		s.Columns = append(s.Columns, c)
	}
	s.Twins = f.twins(s)
	return s
}

func (f *fields) twins(s *Set) Twins {
	t := Twins{Position: int(f.u8()), Placement: blob.PlacementFromByte(f.u8())}
	n := int(f.u8())
	if f.err == nil && n > 0 && (n != t.Placement.Copies() || t.Position >= s.Scheme.Data || s.State != ReadOnly || s.Columns[t.Position].Promised == 0) {
		f.fail("%d twins at position %d with placement %s", n, t.Position, t.Placement)
	}
	for f.err == nil && len(t.Members) < n {
		member := ServerID(f.text())
		if f.check(member.check); slices.Contains(t.Members, member) {
			f.fail("two twins on %s", member)
		}
		t.Members = append(t.Members, member)
	}
	return t
}

type putSet struct{ set *Set }

func (op putSet) apply(m *Machine) any {
	next := op.set
	before, _ := m.live.sets.get(next.First)
	if before == nil && next.Revision != 0 || before != nil && !next.follows(before) {
		return fmt.Errorf("%w: the set of volume %d has changed", ErrConflict, next.First)
	}
	if err := m.live.admitSet(next, before == nil); err != nil {
		return err
	}
	if at := next.Twins.Position; before != nil && next.HasTwins(at) && next.Columns[at].Ordinary && !before.Columns[at].Ordinary {
		if err := m.recordTwins(next); err != nil {
			return err
		}
	}
	next.Revision++
	m.raiseVolumeID(next.VolumeID(len(next.Columns) - 1))
	m.live.replaceSet(before, next)
	m.touched = true
	return next
}

// recordTwins records the volume of a set's twins, like a coded volume after its vacuum. So the encoder takes it at once.
func (m *Machine) recordTwins(s *Set) error {
	const diskVersion = 3
	t := &s.Twins
	v := &Volume{ID: s.VolumeID(t.Position), Layout: Layout{Collection: s.Collection, Placement: t.Placement, DiskVersion: diskVersion},
		State: ReadOnly, Epoch: s.Columns[t.Position].Promised, Group: Group{Members: slices.Clone(t.Members)},
		Erasure: &Erasure{Revision: 1, Sealed: true, Code: Code{Scheme: s.Scheme}}}
	if m.live.count >= MaxVolumes {
		return fmt.Errorf("%w: %d volumes", ErrExhausted, m.live.count)
	}
	if err := m.live.intern(&v.Group); err != nil {
		return err
	}
	if t.Placement.Copies() > s.Placement.Copies() {
		v.Erasure.Raised, v.Erasure.Before = true, s.Placement
	} else if t.Placement != s.Placement {
		v.request(s.Placement)
	}
	m.put(nil, v)
	return nil
}

// follows reports whether a record may replace another.
func (s *Set) follows(before *Set) bool {
	// No late command of the closed set may reach a column that takes puts again.
	reopens := s.State == Writable && before.State == ReadOnly &&
		slices.EqualFunc(s.Columns, before.Columns, func(c, old Column) bool { return c.Holder == old.Holder && c.Epoch > old.Promised })
	staysOpen := s.State >= before.State && slices.EqualFunc(s.Columns, before.Columns, func(c, old Column) bool { return c.Epoch == old.Epoch })
	return s.ID == before.ID && s.Revision == before.Revision && s.Collection == before.Collection && s.Scheme == before.Scheme &&
		(s.State == ReadOnly || staysOpen || reopens) && slices.EqualFunc(s.Columns, before.Columns, Column.follows)
}

// follows refuses to record a column that was replaced or given up, because a command to discard that column may be on its way.
func (c Column) follows(before Column) bool {
	if c.Ordinary || before.Ordinary {
		return c.Ordinary && c.Promised == before.Promised
	}
	stays := c.Holder == before.Holder && c.Epoch == before.Epoch
	rebuilt := c.Holder == before.Target && c.Epoch == before.Promised
	keepsPromise := c.Promised == before.Promised && (c.Target == before.Target || c.Target == "")
	return (stays || rebuilt || c.Epoch > before.Promised) && (keepsPromise || c.Promised > before.Promised)
}

// admitSet checks that the holders of a set are on record, and that the ids of a new set are free.
func (l *live) admitSet(s *Set, isNew bool) error {
	for _, member := range s.waitingTwins() {
		if l.known[member] == nil {
			return fmt.Errorf("%w: %s", ErrNoServer, member)
		}
	}
	for i, c := range s.Columns {
		switch v, err := l.volume(s.VolumeID(i)); {
		case c.Holder != "" && l.known[c.Holder] == nil:
			return fmt.Errorf("%w: %s", ErrNoServer, c.Holder)
		case !isNew:
		case l.sets.len() >= MaxVolumes/erasure.MaxShards:
			return fmt.Errorf("%w: %d sets", ErrExhausted, l.sets.len())
		case err == ErrRemoved && !c.Ordinary:
			return err
		case v != nil && !c.Ordinary || l.setOf(s.VolumeID(i)) != nil:
			return fmt.Errorf("%w: volume %d exists", ErrConflict, s.VolumeID(i))
		}
	}
	return nil
}

// waitingTwins returns the servers of the twins that have no volume record yet. They count as holders, so that their records stay.
func (s *Set) waitingTwins() []ServerID {
	if len(s.Twins.Members) == 0 || s.Columns[s.Twins.Position].Ordinary {
		return nil
	}
	return s.Twins.Members
}

// replaceSet changes the sets and their indexes. before or after may be nil.
func (l *live) replaceSet(before, after *Set) {
	if before != nil {
		l.sets.delete(l.edit, before.First)
		l.openSets.remove(l.edit, before.Collection, before.First)
		for i, c := range before.Columns {
			l.columns.remove(l.edit, c.Holder, before.VolumeID(i))
		}
		for _, member := range before.waitingTwins() {
			l.columns.remove(l.edit, member, before.VolumeID(before.Twins.Position))
		}
	}
	if after != nil {
		if l.sets.set(l.edit, after.First, after); after.State == Writable {
			l.openSets.add(l.edit, after.Collection, after.First)
		}
		for i, c := range after.Columns {
			l.columns.add(l.edit, c.Holder, after.VolumeID(i))
		}
		for _, member := range after.waitingTwins() {
			l.columns.add(l.edit, member, after.VolumeID(after.Twins.Position))
		}
	}
}

type removeSet struct {
	first    blob.VolumeID
	revision uint64
}

func (op removeSet) apply(m *Machine) any {
	s, ok := m.live.sets.get(op.first)
	if !ok || s.Revision != op.revision {
		return fmt.Errorf("%w: the set of volume %d has changed", ErrConflict, op.first)
	}
	m.live.replaceSet(s, nil)
	for i, c := range s.Columns {
		if !c.Ordinary {
			m.live.removed.set(m.live.edit, s.VolumeID(i), struct{}{})
		}
	}
	m.touched = true
	return s
}

func (r *restoration) set(f *fields) {
	s := f.set()
	if s.Revision == 0 || s.First <= r.live.sets.last() || s.VolumeID(len(s.Columns)-1) > r.live.lastVolume {
		f.fail("the set of volume %d is out of order, or its ids are not given out", s.First)
	}
	if f.check(func() error { return r.live.admitSet(s, true) }); f.err == nil {
		r.live.replaceSet(nil, s)
	}
}
