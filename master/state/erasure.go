package state

import (
	"encoding/binary"
	"iter"
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure"
)

// Scheme says into how many data and parity shards a log is cut.
type Scheme = erasure.Scheme

// Erasure is what the masters record about the erasure coding of a volume. It is never changed; a change makes a new one.
type Erasure struct {
	Revision uint64 // counts the changes of this record; 0 for a volume that has none
	Wish     Policy // the operator's, for this volume
	Sealed   bool   // the volume is not assigned, and stays ReadOnly
	// Raised says that the masters have given the volume more members than the operator asked for with Before.
	Raised bool
	Before blob.Placement
	// Code is the code that members may use. Its Scheme outlasts it, for the next encoding.
	Code Code
}

// Code is one encoding of one generation of a volume's log. Without an ID, only Scheme may be set.
type Code struct {
	ID       uint64
	Scheme   Scheme
	Floor    int64 // with Revision, names the generation
	Revision uint16
	Holders  []ServerID // by shard number, each server at most once; "" for a shard that is nowhere
}

// Coding returns the volume's record of erasure coding, which is zero if there is none.
func (v *Volume) Coding() Erasure {
	if v == nil || v.Erasure == nil {
		return Erasure{}
	}
	return *v.Erasure
}

// Asked returns the placement that the operator has asked for. Shards must survive the same losses.
func (v *Volume) Asked() blob.Placement {
	if e := v.Coding(); e.Raised {
		return e.Before
	}
	return v.Wanted()
}

// ErasureChange asks for a new record of erasure coding.
type ErasureChange struct {
	ID    blob.VolumeID
	Epoch uint64 // that the volume must have
	// Wanted is the placement that the volume must have, or be about to get. If Request differs, a change to Request begins.
	Wanted, Request blob.Placement
	Erasure         Erasure // with the Revision of the record that it replaces
}

// ChangeErasure returns the change that gives a volume another record, and leaves its placement alone.
func (v *Volume) ChangeErasure(next Erasure) ErasureChange {
	next.Revision = v.Coding().Revision
	return ErasureChange{ID: v.ID, Epoch: v.Epoch, Wanted: v.Wanted(), Request: v.Wanted(), Erasure: next}
}

// SetErasure replaces the record of erasure coding of a volume that is Writable or ReadOnly. A volume that is sealed becomes
// ReadOnly. A repetition is a conflict.
//
// Outcomes, of which there is one: *ConflictError, ErrNoVolume, ErrRemoved.
func SetErasure(c ErasureChange) Command[[]Outcome] {
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(head(kindSetErasure, 256), uint32(c.ID)), c.Epoch)
	return Command[[]Outcome]{appendErasure(append(b, c.Wanted.Byte(), c.Request.Byte()), &c.Erasure)}
}

const (
	flagSealed = 1 << iota
	flagRaised
)

// maxErasureBytes bounds an Erasure in a snapshot, with the id of its volume.
const maxErasureBytes = 4 + 8 + 3 + 2 + 2 + 8 + 8 + 2 + 1 + erasure.MaxShards*(2+MaxTextBytes)

func appendErasure(b []byte, e *Erasure) []byte {
	var flags byte
	if e.Sealed {
		flags |= flagSealed
	}
	if e.Raised {
		flags |= flagRaised
	}
	b = append(appendPolicy(binary.BigEndian.AppendUint64(b, e.Revision), e.Wish), flags, e.Before.Byte())
	c := &e.Code
	b = binary.BigEndian.AppendUint64(appendScheme(b, c.Scheme), c.ID)
	if c.ID == 0 {
		return b
	}
	b = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(b, uint64(c.Floor)), c.Revision)
	b = append(b, byte(len(c.Holders)))
	for _, holder := range c.Holders {
		b = appendText(b, string(holder))
	}
	return b
}

func (f *fields) erasure() Erasure {
	e := Erasure{Revision: f.u64(), Wish: f.policy()}
	flags := f.u8()
	e.Sealed, e.Raised, e.Before = flags&flagSealed != 0, flags&flagRaised != 0, blob.PlacementFromByte(f.u8())
	c := &e.Code
	c.Scheme, c.ID = f.scheme(), f.u64()
	if flags > flagSealed|flagRaised || !e.Sealed && c.ID != 0 {
		f.fail("flags %d with code %x", flags, c.ID)
	}
	if c.ID == 0 {
		return e
	}
	c.Floor, c.Revision = int64(f.u64()), f.u16()
	if n := int(f.u8()); c.Floor <= 0 || n == 0 || n != c.Scheme.Shards() {
		f.fail("code with floor %d, scheme %s and %d holders", c.Floor, c.Scheme, n)
	}
	for f.err == nil && len(c.Holders) < c.Scheme.Shards() {
		holder := ServerID(f.text())
		if holder != "" {
			f.check(holder.check)
			if slices.Contains(c.Holders, holder) {
				f.fail("two shards on %s", holder)
			}
		}
		c.Holders = append(c.Holders, holder)
	}
	return e
}

type setErasure struct{ change ErasureChange }

func (f *fields) setErasure() setErasure {
	return setErasure{ErasureChange{ID: f.volumeID(), Epoch: f.epoch(MaxEpoch), Wanted: blob.PlacementFromByte(f.u8()),
		Request: blob.PlacementFromByte(f.u8()), Erasure: f.erasure()}}
}

func (op setErasure) apply(m *Machine) any { return outcomes([]ErasureChange{op.change}, m.setErasure) }

func (m *Machine) setErasure(c *ErasureChange) (*Volume, error) {
	v, err := m.live.volume(c.ID)
	if err != nil {
		return nil, err
	}
	if v.State != Writable && v.State != ReadOnly || v.Epoch != c.Epoch || v.Wanted() != c.Wanted || v.Coding().Revision != c.Erasure.Revision {
		return conflict(v)
	}
	next, e := *v, c.Erasure
	e.Revision++
	if next.Erasure = &e; e.Sealed {
		next.State = ReadOnly
	}
	if c.Request != c.Wanted {
		next.request(c.Request)
	}
	return m.put(v, &next), nil
}

// indexErasure keeps the indexes of erasure coding in line with a volume. before or after may be nil.
func (l *live) indexErasure(id blob.VolumeID, before, after *Volume) {
	old, now := before.Coding(), after.Coding()
	switch {
	case old.Revision == now.Revision:
		return
	case old.Revision == 0:
		l.erasures.set(l.edit, id, struct{}{})
	case now.Revision == 0:
		l.erasures.delete(l.edit, id)
	}
	for _, server := range now.Code.Holders {
		if server != "" && !slices.Contains(old.Code.Holders, server) {
			l.shards.add(l.edit, server, id)
		}
	}
	for _, server := range old.Code.Holders {
		if server != "" && !slices.Contains(now.Code.Holders, server) {
			l.shards.remove(l.edit, server, id)
		}
	}
}

// HasErasure reports whether anything about erasure coding is recorded. If so, all masters know its commands.
func (m *Machine) HasErasure() bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.live.erasures.len() > 0 || len(m.live.policies) > 0
}

// Erasures yields the volumes that have a record of erasure coding, by id.
func (v *View) Erasures() iter.Seq[*Volume] { return v.these(&v.records.erasures) }

// ShardsOn yields the volumes of which a server is recorded to hold a shard, by id.
func (v *View) ShardsOn(server ServerID) iter.Seq[*Volume] {
	return v.these(v.records.shards.ids(server))
}

// ShardCountOn returns the number of shards that a server is recorded to hold.
func (v *View) ShardCountOn(server ServerID) int { return v.records.shards.ids(server).len() }

func (w *snapshotWriter) erasures(r *records) {
	r.erasures.each(func(id blob.VolumeID, _ struct{}) bool {
		return w.record(appendErasure(binary.BigEndian.AppendUint32(w.block(sectionErasures), uint32(id)), find(r.volumes, id).Erasure))
	})
}

func (r *restoration) erasure(f *fields) {
	id, e := f.volumeID(), f.erasure()
	v := find(r.live.volumes, id)
	switch {
	case f.err != nil:
	case v == nil || id <= r.live.erasures.last() || e.Revision == 0 || e.Sealed && v.State == Writable:
		f.fail("erasure coding of volume %d is out of order, or does not fit a volume", id)
	default:
		next := *v
		next.Erasure = &e
		r.live.put(v, &next)
	}
}
