package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"runtime"
	"slices"
	"strings"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
)

// mover holds the move that an operator waits for. One goroutine does all moves, also for drains.
type mover struct {
	wake chan struct{}
	job  *job // guarded by Manager.mu
}

type job struct {
	volume blob.VolumeID
	to     *bay
	err    error // once done is closed
	done   chan struct{}
}

func (j *job) isDone() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

func (m *mover) kick() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

func (m *Manager) runMover(ctx context.Context) {
	again := time.NewTicker(m.cfg.HungAfter / 5)
	defer again.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-again.C:
		case <-m.mover.wake:
		}
		var j *job
		if m.change(func() { j = m.mover.job }); j != nil && !j.isDone() {
			v, err := m.node.Volume(j.volume)
			if err == nil {
				err = m.move(ctx, v, j.to)
			}
			if !errors.Is(err, storage.ErrCompacting) && !errors.Is(err, storage.ErrCompacted) { // else the next round tries again
				j.err = err
				close(j.done)
			}
		}
		for i := range m.bays {
			if s := m.bays[i].Load(); s.isDraining() && s.phase.Load() != closed {
				s.noteStuck(s.empty(ctx))
			}
		}
	}
}

// move moves a volume. It gives up when one of the two disks hangs, because the other disks may have volumes to move.
func (m *Manager) move(ctx context.Context, v *replica.Volume, to *bay) error {
	from := router{m: m}.bayOf(v.Directory())
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := make(chan error, 1)
	m.closing.Go(func() { result <- m.node.Store.Move(ctx, v, to.n, m.node.Self) })
	look := time.NewTicker(m.cfg.HungAfter / 5)
	defer look.Stop()
	for {
		select {
		case err := <-result:
			if m.node.Changed(); err == nil {
				m.node.Log.Info("a volume was moved to another disk", "volume", v.ID(), "from", from.path, "to", to.path)
				m.store.CheckSpace()
				if from.phase.Load() != serving { // the old files are left. The end of the drain saves this
					m.change(func() { from.entry.Left = append(slices.Clip(from.entry.Left), leftoverOf(v.Volume)) })
				}
			}
			return err
		case <-look.C:
		}
		// A disk whose writes hang may still be read.
		if to.watch.Status().Hung || from.watch.ReadsHang() {
			return fmt.Errorf("volume %d: a disk does not respond", v.ID())
		}
	}
}

// follow begins to move a volume, or reports how its move has ended.
func (m *Manager) follow(id uint32, to *bay) (done bool, err error) {
	v, err := m.node.Volume(blob.VolumeID(id))
	if err != nil {
		return false, err
	}
	var j *job
	m.change(func() { j = m.mover.job })
	if j == nil || j.volume != v.ID() || j.to != to {
		switch {
		case v.Directory() == to.path:
			return true, nil
		case j != nil && !j.isDone():
			return false, nil // after the other move
		case !to.takesVolumes():
			return false, refusef("%s takes no volumes now", to.path)
		}
		j = &job{volume: v.ID(), to: to, done: make(chan struct{})}
		m.change(func() { m.mover.job = j })
		m.mover.kick()
	}
	select {
	case <-j.done:
	case <-time.After(commandPatience / 2):
		return false, nil
	}
	if m.change(func() { m.mover.job = nil }); j.err != nil {
		return false, refusal(j.err.Error())
	}
	return true, nil
}

func (s *bay) isDraining() bool {
	entry := s.remembered()
	return entry.Draining && !entry.Forgotten
}

func (s *bay) takesVolumes() bool { return s.phase.Load() == serving && !s.remembered().Draining }

// heldBytes returns what the volumes and shards of the directory take.
func (s *bay) heldBytes() (sum uint64) {
	for _, v := range s.m.node.Store.In(s.path) {
		sum += uint64(v.StoredBytes())
	}
	for _, shard := range s.m.node.Shelf.In(s.path) {
		sum += uint64(shard.Bytes)
	}
	return sum
}

// hasOldCopy reports whether the directory has a log of a volume that is served elsewhere. A drain leaves such logs on a disk that can't
// be written. A move never overwrites them, because they may have blobs that the served copy lacks.
func (s *bay) hasOldCopy(v *replica.Volume) bool {
	_, err := s.files().Stat(storage.Files{Dir: s.path, Collection: v.Collection(), ID: v.ID()}.Base() + ".dat")
	return err == nil
}

// targetFor returns the disk that a drain moves a volume to, nil for none.
func (m *Manager) targetFor(v *replica.Volume, from *bay) *bay {
	if to := m.emptiestOf(v.StoredBytes(), func(s *bay) bool { return s != from && !s.hasOldCopy(v) }); to != nil {
		return to
	}
	return m.emptiest(from, v.StoredBytes()) // that move fails, and its error names the file that is in the way
}

// emptiest returns the other disk with the most free space, if so many bytes fit there.
func (m *Manager) emptiest(from *bay, bytes int64) *bay {
	return m.emptiestOf(bytes, func(s *bay) bool { return s != from })
}

func (m *Manager) emptiestOf(bytes int64, eligible func(*bay) bool) (best *bay) {
	most := uint64(bytes)
	for i, d := range m.store.Directories() {
		if s := m.bays[i].Load(); s.takesVolumes() && d.FreeSlots > 0 && d.SpareBytes >= most && eligible(s) {
			best, most = s, d.SpareBytes
		}
	}
	return best
}

func (s *bay) noteStuck(err error) {
	if err == nil || errors.Is(err, storage.ErrCompacting) || errors.Is(err, storage.ErrCompacted) || errors.Is(err, context.Canceled) {
		s.stuck.Store(nil)
		return
	}
	text := err.Error()
	if before := s.stuck.Swap(&text); before == nil || *before != text {
		s.m.node.Log.Warn("a drain does not advance", "directory", s.path, "error", err)
	}
}

// empty moves all volumes and shards to other disks, and then closes the directory. It returns the first error, but moves what it can.
func (s *bay) empty(ctx context.Context) (first error) {
	m := s.m
	volumes := m.node.Store.In(s.path)
	moved := len(volumes) > 0
	for _, v := range volumes {
		if ctx.Err() != nil || !s.isDraining() {
			return ctx.Err()
		}
		err := fmt.Errorf("no other disk has a slot and space for volume %d", v.ID())
		if to := m.targetFor(v, s); to != nil {
			err = m.move(ctx, v, to)
		}
		first = cmp.Or(first, err)
	}
	for _, shard := range m.node.Shelf.In(s.path) {
		if ctx.Err() != nil || !s.isDraining() {
			return ctx.Err()
		}
		first = cmp.Or(first, s.moveShard(ctx, shard))
	}
	if first != nil || moved { // reads in the old logs get until the next round
		return first
	}
	runtime.GC() // closes those logs, which would keep the disk from being unmounted
	return s.retire()
}

func (s *bay) moveShard(ctx context.Context, shard erasure.Status) error {
	to := s.m.emptiest(s, shard.Bytes)
	if to == nil {
		return fmt.Errorf("no other disk has space for %s", shard.ShardID)
	}
	if err := s.m.store.HoldShards(to.path, s.m.node.Self); err != nil {
		return err
	}
	return s.m.node.Shelf.Move(shard.ShardID, to.path, s.m.node.Runs(ctx, s.path, iosched.Upkeep), s.m.node.Runs(ctx, to.path, iosched.Upkeep))
}

// retire closes a directory that is empty, so that its disk can be unmounted.
func (s *bay) retire() error {
	m := s.m
	entries, err := s.files().ReadDir(s.path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		base, isLog := strings.CutSuffix(e.Name(), ".dat")
		if _, id, err := blob.ParseVolumeFileName(base); isLog && err == nil {
			if _, served := m.node.Store.Volume(id); !served {
				return fmt.Errorf("%s is not served, so it can't be moved: if volume.list shows that volume %d has its copies elsewhere, "+
					"remove that file, or give a broken disk up with disk.forget", path.Join(s.path, e.Name()), id)
			}
		}
	}
	s.mu.Lock()
	// A volume or a shard that was begun before the drain may be about to arrive. The next round moves it.
	empty := s.isDraining() && m.store.IsEmpty(s.n) && !m.node.Shelf.IsBuilding() && len(m.node.Shelf.In(s.path)) == 0
	if empty {
		m.change(func() { s.entry.Forgotten = true })
	}
	s.mu.Unlock()
	if !empty {
		return nil
	}
	m.save() // also into this directory, which may be the only one that a later start finds
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.remembered().Forgotten && s.phase.Load() != replaced {
		s.close()
		m.node.Log.Info("a disk is drained, and can be unmounted", "directory", s.path)
	}
	return nil
}

// slotWeight is what a volume counts beside its bytes, so that volumes which are still small are spread too.
const slotWeight = 1 << 20

// load is a disk as a plan changes it.
type load struct {
	bay            *bay
	held, capacity float64
	spare          int64
	slots          int
	volumes        []*replica.Volume // the largest first
}

func (l *load) share(more float64) float64 { return (l.held + more) / l.capacity }

// plan returns moves after which the disks hold volumes in proportion to their space.
func (m *Manager) plan() (moves []wire.PlannedMove) {
	var loads []*load
	for i, d := range m.store.Directories() {
		if s := m.bays[i].Load(); s.takesVolumes() {
			l := &load{bay: s, spare: int64(d.SpareBytes), slots: d.FreeSlots, volumes: m.node.Store.In(s.path)}
			slices.SortStableFunc(l.volumes, func(a, b *replica.Volume) int { return cmp.Compare(b.StoredBytes(), a.StoredBytes()) })
			held := float64(s.heldBytes())
			l.held, l.capacity = held+slotWeight*float64(len(l.volumes)), held+float64(d.SpareBytes)+1
			loads = append(loads, l)
		}
	}
	for len(loads) > 1 {
		slices.SortStableFunc(loads, func(a, b *load) int { return cmp.Compare(a.share(0), b.share(0)) })
		move, ok := nextMove(loads)
		if !ok {
			break
		}
		moves = append(moves, move)
	}
	return moves
}

// nextMove finds the largest volume of the fullest disk that is worth a move, and counts the move. loads are sorted by their shares.
func nextMove(loads []*load) (wire.PlannedMove, bool) {
	for k, from := range slices.Backward(loads) {
		for _, to := range loads[:k] {
			// Small differences are left alone, and the target must not become the fuller disk. So a second plan does not undo the first.
			i := slices.IndexFunc(from.volumes, func(v *replica.Volume) bool {
				weight := float64(v.StoredBytes() + slotWeight)
				return to.slots > 0 && v.StoredBytes() <= to.spare && to.share(0) < 0.9*from.share(0) && to.share(weight) <= 1.02*from.share(-weight) &&
					!to.bay.hasOldCopy(v)
			})
			if i < 0 {
				continue
			}
			v := from.volumes[i]
			weight := float64(v.StoredBytes() + slotWeight)
			from.volumes, from.held = slices.Delete(from.volumes, i, i+1), from.held-weight
			to.held, to.spare, to.slots = to.held+weight, to.spare-v.StoredBytes(), to.slots-1
			return wire.PlannedMove{Volume: uint32(v.ID()), From: from.bay.path, To: to.bay.path}, true
		}
	}
	return wire.PlannedMove{}, false
}
