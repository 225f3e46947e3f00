package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/replica/link"
	"weed/replication"
	"weed/storage"
)

// A directory leaves a set as if its server had crashed, and comes back as if its server had restarted. The protocol knows both.
//
// The writers of a disk that hangs are stuck in their turns. So nothing here that takes volumes out waits for a turn or for a disk.

// departure is a member that was evicted, and still asks its group to go on without it.
type departure struct {
	config replication.Config
	until  replication.Instant
}

// In returns the volumes in a directory, in the order of their ids.
func (s *Set) In(dir string) (all []*Volume) {
	for _, v := range *s.volumes.Load() {
		if v.Directory() == path.Clean(dir) {
			all = append(all, v)
		}
	}
	slices.SortFunc(all, func(a, b *Volume) int { return cmp.Compare(a.ID(), b.ID()) })
	return all
}

// Disable stops all writes to the volumes of a directory whose disk is broken. The last copy of a volume stays, so that it serves what
// can still be read. The other volumes are evicted and returned: the caller closes them.
func (s *Set) Disable(dir string) (evicted []*Volume) {
	for _, v := range s.In(dir) {
		v.disable()
		if m := v.Member(); m != nil && !m.alone() {
			s.Evict(v)
			evicted = append(evicted, v)
		}
	}
	return evicted
}

// Disabled returns a context that ends when the volume's disk is taken out of service. Calls that are under way may then never return.
func (v *Volume) Disabled() context.Context { return v.enabled }

// disable refuses the operations that wait for a turn, and all later operations.
func (v *Volume) disable() {
	_ = v.SetReadOnly(storage.CauseDisk, true) // only the operator's mark can fail
	v.endEnabled()
	v.mu.Lock()
	waiting := v.waiting
	v.waiting, v.disabled = nil, true
	v.mu.Unlock()
	for _, op := range waiting {
		op.answer(v.Unwritable())
	}
}

// Evict takes a volume out of the set at once. The caller closes the volume, which waits for its disk.
func (s *Set) Evict(v *Volume) {
	v.disable()
	s.Withdraw(v.Volume)
	v.evicted.Store(true)
	m := v.Member()
	if m != nil {
		m.phase.Store(retired)
	}
	s.replace(func(all map[blob.VolumeID]*Volume) {
		if all[v.ID()] != v {
			return
		}
		delete(all, v.ID())
		if m != nil {
			// The member keeps its promises for a while, so that the other copies serve reads until they may go on without it.
			s.departures[v.ID()] = departure{m.Status().Config, s.now() + s.cfg.Lease*3/2}
		}
	})
}

// resignDeparted speaks for the evicted members, whose own turns may never end.
func (s *Set) resignDeparted(now replication.Instant) {
	s.mu.Lock()
	departures := make(map[blob.VolumeID]replication.Config, len(s.departures))
	for id, d := range s.departures {
		if now < d.until {
			departures[id] = d.config
		} else {
			s.endDeparture(id)
		}
	}
	s.mu.Unlock()
	for id, config := range departures {
		for _, other := range config.Members {
			if other != s.cfg.Self {
				s.cfg.Links.Send(other, link.Frame{Volume: id, Message: s.leases.Resignation(config.Epoch)})
			}
		}
	}
}

// endDeparture ends the promises of an evicted member. It comes before another copy of the volume joins a group. s.mu is held.
func (s *Set) endDeparture(id blob.VolumeID) {
	if _, ok := s.departures[id]; ok {
		delete(s.departures, id)
		s.leases.Withdraw(id)
	}
}

// Admit serves the volumes of a directory that was opened and entered. readOnly says that its disk can't be written.
//
// A volume may be here already: it was rebuilt or moved while this directory was away. Then the better copy is served, and the other
// copy is returned: the caller closes it. yields says whether the served copy loses a tie.
func (s *Set) Admit(l *storage.Listing, readOnly bool, yields func(served *storage.Volume) bool) (passed []*storage.Volume, err error) {
	s.admitting.Lock()
	defer s.admitting.Unlock()
	s.changing.RLock()
	defer s.changing.RUnlock()
	var admitted []*storage.Volume
	for _, found := range l.Volumes() {
		defer s.ids.Lock(found.ID())()
		served, twice := s.Volume(found.ID())
		if twice {
			order := CompareCopies(found, served.Volume)
			if order < 0 || order == 0 && !yields(served.Volume) {
				passed = append(passed, found)
				continue
			}
			s.Evict(served)
			served.Stop()
			passed = append(passed, served.Volume)
		}
		admitted = append(admitted, found)
	}
	l.Admit(admitted)
	volumes := make([]*Volume, len(admitted))
	for i, found := range admitted {
		volumes[i] = Serve(found)
		if readOnly { // before it tries to save an epoch
			volumes[i].disable()
		}
		// A volume without replication needs no group to be read, and could not save an epoch.
		if kept, _ := decodeKept(found.Kept()); !readOnly || kept.Config.Copies != 1 || !slices.Equal(kept.Config.Members, []replication.Server{s.cfg.Self}) {
			err = errors.Join(err, s.rejoin(volumes[i]))
		}
	}
	s.replace(func(all map[blob.VolumeID]*Volume) { // after the joins: without its group a copy would pass for the only one
		for _, v := range volumes {
			all[v.ID()] = v
		}
	})
	l.NoteUnserved()
	return passed, err
}

// wholeIn returns the last epoch in which a copy had all that was acknowledged, 0 if it was never in a group.
func wholeIn(v *storage.Volume) uint64 {
	kept, _ := decodeKept(v.Kept())
	return kept.WholeIn(replication.Origin(v.Origin()), v.LogLength())
}

// CompareCopies orders two copies of a volume by how current they are. Unrelated volumes with the same id are equal.
func CompareCopies(a, b *storage.Volume) int {
	if a.Collection() != b.Collection() || a.TTL() != b.TTL() {
		return 0
	}
	return cmp.Or(cmp.Compare(stripe.Describe(a.ColumnState()).Epoch, stripe.Describe(b.ColumnState()).Epoch),
		cmp.Compare(wholeIn(a), wholeIn(b)), cmp.Compare(a.LogLength(), b.LogLength()))
}

// Supersedes reports whether the served copy of a volume is known to have everything that an older copy of its group has.
func (s *Set) Supersedes(old *storage.Volume) bool {
	v, ok := s.Volume(old.ID())
	if !ok || v.Member() == nil || v.Collection() != old.Collection() || v.Unwritable() != nil || v.HasMarks() {
		return false
	}
	status, before := v.Member().Status(), wholeIn(old)
	return status.InSync && len(status.Config.Members) >= status.Config.Copies && before > 0 && before < status.WholeIn
}

// moveTailBytes bounds what is copied while a moving volume takes no writes, unless the writes outrun moveRounds copies.
const moveTailBytes, moveRounds = 1 << 20, 8

// Move moves a volume into the directory with this ordinal. Writes fail for a moment at the end, as when a volume is full.
func (s *Set) Move(ctx context.Context, v *Volume, dir int, own storage.Identity) error {
	return s.MoveWith(ctx, v, dir, own, nil)
}

// MoveWith is Move with storage.Move.FillFrom, unless others is nil.
func (s *Set) MoveWith(ctx context.Context, v *Volume, dir int, own storage.Identity, others io.ReaderAt) error {
	return s.move(ctx, v, func() (*storage.Move, error) {
		move, err := s.BeginMove(v.Volume, dir, own)
		if err == nil && others != nil {
			move.FillFrom(others)
		}
		return move, err
	}, (*storage.Move).Finish)
}

// move carries out the move that begin returns. It calls finish when the volume's writer has ended.
func (s *Set) move(ctx context.Context, v *Volume, begin func() (*storage.Move, error), finish func(*storage.Move) (*storage.Volume, error)) error {
	done, ok := s.beginRewrite(v)
	if !ok {
		return fmt.Errorf("volume %d: %w", v.ID(), storage.ErrCompacting)
	}
	defer done()
	move, err := begin()
	if err != nil {
		return fmt.Errorf("volume %d: %w", v.ID(), err)
	}
	turn := func(dir string, bytes int) error {
		if s.cfg.MoveTurn == nil {
			return ctx.Err()
		}
		return s.cfg.MoveTurn(ctx, dir, bytes)
	}
	for range moveRounds {
		var bytes int64
		if bytes, err = move.CopyInTurns(turn); err != nil || bytes <= moveTailBytes {
			break
		}
	}
	if err == nil {
		// To its group the copy is only slow for now. If it ended its promises, reads on the other copies would wait until it is left out.
		v.movingUntil.Store(int64(s.now() + s.cfg.GiveUp))
		_, err = s.reopen(v.ID(), func(now *Volume) bool { return now == v }, func(blob.VolumeID) (*storage.Volume, error) { return finish(move) })
	}
	if err != nil {
		return errors.Join(fmt.Errorf("volume %d: %w", v.ID(), err), move.Abort())
	}
	return nil
}
