package disks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/disk"
	"weed/internal/disk/iosched"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
)

// The phases of a bay.
const (
	closed   = iota // the directory is not open. It is opened when its disk works, unless it is forgotten
	serving         // it takes reads and writes
	crippled        // its disk is broken. It serves reads of last copies and of shards
	replaced        // another bay has its path
)

// bay is one disk at one path of -dir.
type bay struct {
	m        *Manager
	n        int // ordinal of the directory
	path     string
	entry    *roster.Entry // guarded by Manager.mu
	watch    *disk.Watch
	turns    *iosched.Scheduler
	surveyor roster.Surveyor // for commands
	accepted time.Time       // when a command put this disk in the place of another; guarded by Manager.commands

	fs      atomic.Pointer[disk.FS] // of the latest opening
	anchor  atomic.Pointer[anchor]  // of the latest opening
	phase   atomic.Int32
	verdict atomic.Pointer[disk.Status] // of the latest probe, or of a later failure
	broken  atomic.Pointer[disk.Status] // why it is out of service
	// displaced says that the path leads to the right disk, but through another mount than the open files.
	displaced atomic.Bool
	admitting atomic.Bool            // a late opening has begun, and has not saved the roster yet
	closing   atomic.Int32           // evicted volumes that are not closed yet
	stuck     atomic.Pointer[string] // why a drain does not advance

	othersCanRead atomic.Bool            // as of the latest probe
	isBlank       atomic.Bool            // the latest probe has found disk.ErrBlank
	denied        atomic.Pointer[string] // disk.DeniedPath of the latest probe, or of a later failure
	sectors       sectorCount

	loading chan loaded // hands the first opening to Manager.Open
	first   loaded      // between Manager.Open and Manager.Serve

	// ours says that the directory has belonged to this server before, so that its copies are of this cluster.
	ours   atomic.Bool
	passed []*storage.Volume // closed copies here that lost against a copy in another directory; guarded by Manager.mu

	mu sync.Mutex // held while the phase changes
}

// addBay puts a new bay at an ordinal, and begins to watch it. A bay with a fault is not opened before a probe has succeeded.
func (m *Manager) addBay(n int, entry *roster.Entry, fault error) *bay {
	s := &bay{m: m, n: n, path: path.Clean(m.cfg.Dirs[n].Path), entry: entry, loading: make(chan loaded)}
	s.watch = disk.NewWatch(disk.Config{Probe: s.probe, Progress: disk.DeviceProgress(s.path), Idle: disk.DeviceIdle(s.path), HungAfter: m.cfg.HungAfter})
	s.turns = iosched.New(s.watch.Busy)
	unopened := disk.NewFS(m.raw, s.watch, func() error { return nil })
	unopened.Fence(disk.ErrMissing)
	s.fs.Store(unopened)
	s.verdict.Store(&disk.Status{State: disk.OK})
	if fault != nil {
		s.fail(fault)
	}
	m.change(func() { m.all = append(m.all, s) })
	m.bays[n].Store(s)
	m.watches.Go(func() { s.watch.Run(m.watching) })
	return s
}

// Turn implements core.Node.Turn.
func (m *Manager) Turn(ctx context.Context, dir string, class iosched.Class, bytes int) error {
	if s := (router{m: m}).bayOf(dir); s != nil {
		return s.turns.Wait(ctx, class, bytes)
	}
	return ctx.Err()
}

// Runs implements core.Node.Runs.
func (m *Manager) Runs(ctx context.Context, dir string, class iosched.Class) vfs.Runs {
	s := (router{m: m}).bayOf(dir)
	if s == nil {
		return vfs.InTurns(func(int) error { return ctx.Err() })
	}
	return func(offset, length int64, do func(offset, n int64) error) error {
		return s.turns.Run(ctx, class, offset, length, do)
	}
}

func (s *bay) remembered() (e roster.Entry) {
	s.m.change(func() { e = *s.entry })
	return e
}

// fail notes an error that concerns the whole directory.
func (s *bay) fail(err error) {
	status := &disk.Status{State: disk.ProbeState(err), Reason: err.Error()}
	if status.State == disk.OK { // the process lacks something, and the directory is closed all the same
		status.State = disk.Failed
	}
	s.denied.Store(new(disk.DeniedPath(err)))
	s.verdict.Store(status)
	s.broken.Store(status)
	s.watch.Report(err)
}

// use returns what the store may do in the directory.
func (s *bay) use(readOnly bool) storage.DirectoryUse {
	switch {
	case readOnly:
		return storage.UseReads
	case s.remembered().Draining:
		return storage.UseExisting
	}
	return storage.UseAll
}

// keep is the goroutine of the bay. It may get stuck in its own disk while it opens the directory, and in no other.
func (s *bay) keep() {
	m, first := s.m, loaded{}
	if verdict := s.verdict.Load(); s.remembered().Forgotten {
		first.err = errForgotten(s.path)
	} else if verdict.State != disk.OK {
		first.err = errors.New("directory " + s.path + " can't be used: " + verdict.Reason)
	} else {
		first = s.load()
	}
	select {
	case s.loading <- first:
	case <-m.started: // it was too slow for the start, or is a replacement
		s.admitLate(first)
	case <-m.ending:
		first.abort()
	}
	select {
	case <-m.started:
	case <-m.ending:
	}
	look := time.NewTicker(m.cfg.HungAfter / 20)
	defer look.Stop()
	defer s.saveSectors() // or a stop would lose the sectors that were found since the last round
	for s.phase.Load() != replaced {
		select {
		case <-m.ending:
			return
		case <-look.C:
		case <-s.watch.Changed():
		}
		if s.step() {
			s.admitLate(s.load())
		}
		s.saveSectors()
	}
}

// step brings the phase in line with the state of the disk. It reports whether the directory is to be opened now.
func (s *bay) step() (open bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	status, verdict := s.watch.Status(), *s.verdict.Load()
	// An error of one file is that volume's matter. Only a probe or a hang takes a whole directory out.
	if !status.Hung {
		status = verdict
	}
	// The watch keeps a failure for a while, so that a disk which fails again and again is not opened each time.
	readable := isReadable(status.State) && isReadable(s.watch.Status().State)
	switch s.phase.Load() {
	case serving:
		if status.State.Broken() || s.fs.Load().Fenced() || s.displaced.Load() {
			s.cripple(status)
		} else {
			s.dropSuperseded()
		}
	case crippled:
		s.closeLater(s.m.node.Store.Disable(s.path)) // a volume may have arrived meanwhile
		empty := len(s.m.node.Store.In(s.path))+len(s.m.node.Shelf.In(s.path)) == 0
		if readable && (status.State != disk.ReadOnly || s.displaced.Load()) || !readable && empty { // an empty disk can then be unmounted
			s.close()
		}
	case closed:
		s.evictAll()
		return readable && !s.remembered().Forgotten && s.closing.Load() == 0 && s.fs.Load().Quiet()
	}
	return false
}

func isReadable(s disk.State) bool { return s != disk.Failed && s != disk.Missing }

// cripple stops all writes to the directory. s.mu is held.
func (s *bay) cripple(why disk.Status) {
	if !why.State.Broken() { // it is over already
		why = disk.Status{State: disk.Failed, Reason: "its files are being opened again"}
	}
	s.broken.Store(&why)
	s.verdict.Store(&why) // until the next probe
	s.m.node.Log.Error("a disk is out of service: the other disks are served", "directory", s.path, "state", string(why.State), "reason", why.Reason)
	s.disable()
	s.m.node.Changed()
}

// disable is the part of cripple that a read-only opening needs too. s.mu is held.
func (s *bay) disable() {
	s.fs.Load().Fence(storage.ErrReadOnly)
	s.m.store.SetUse(s.n, storage.UseReads)
	s.phase.Store(crippled)
	s.closeLater(s.m.node.Store.Disable(s.path))
	s.m.node.Shelf.Distrust(s.path)
}

// close takes everything of the directory out of service, and unlocks it. It does not wait for the disk. s.mu is held.
func (s *bay) close() {
	s.fs.Load().Fence(storage.ErrReadOnly)
	s.m.store.SetUse(s.n, storage.UseReads)
	s.phase.Store(closed)
	s.evictAll()
	s.m.node.Shelf.Drop(s.path)
	_ = s.m.store.CloseDirectory(s.n) // the lock holds no data
	s.anchor.Store(nil)
	s.m.change(func() { s.passed = nil })
	s.ours.Store(true)
	s.m.node.Changed()
}

func (s *bay) evictAll() {
	volumes := s.m.node.Store.In(s.path)
	for _, v := range volumes {
		s.m.node.Store.Evict(v)
	}
	s.closeLater(volumes)
}

// closeLater closes evicted volumes. One goroutine closes them all, because it may get stuck.
func (s *bay) closeLater(volumes []*replica.Volume) {
	if len(volumes) == 0 {
		return
	}
	s.closing.Add(1)
	for _, v := range volumes {
		v.Quit() // the requests for a volume get their responses, even if another volume is stuck
	}
	s.m.closing.Go(func() {
		defer s.closing.Add(-1)
		for _, v := range volumes {
			_ = v.Close() // the disk's failure was reported, and the next opening recovers as after a crash
		}
	})
}

// dropSuperseded removes the old copies that were rebuilt in another directory, or moved there, while this disk was broken. s.mu is held.
func (s *bay) dropSuperseded() {
	var passed []*storage.Volume
	s.m.change(func() { passed = slices.Clone(s.passed) })
	for _, old := range passed {
		if v, ok := s.m.node.Store.Volume(old.ID()); !ok || v.Directory() == s.path || !s.m.node.Store.Supersedes(old) && !s.wasMovedTo(old, v) {
			continue
		}
		s.m.change(func() {
			s.passed = slices.DeleteFunc(s.passed, func(v *storage.Volume) bool { return v == old })
			s.entry.Left = slices.DeleteFunc(slices.Clone(s.entry.Left), func(l roster.Leftover) bool { return l == leftoverOf(old) })
		})
		err := storage.Files{FS: s.files(), Dir: s.path, Collection: old.Collection(), ID: old.ID()}.Remove()
		s.m.node.Log.Info("removed an old copy of a volume that is in another directory now", "volume", old.ID(), "directory", s.path, "error", err)
		return // one at a time, so that a failure of the disk is noticed in between
	}
}

func leftoverOf(v *storage.Volume) roster.Leftover {
	return roster.Leftover{Volume: uint32(v.ID()), LogLength: v.LogLength()}
}

// wasMovedTo reports whether an old copy is unchanged since a move has copied it, and the served copy has no known damage.
func (s *bay) wasMovedTo(old *storage.Volume, served *replica.Volume) bool {
	return slices.Contains(s.remembered().Left, leftoverOf(old)) && served.Collection() == old.Collection() && !served.LostEnd() && !served.HasMarks() &&
		served.ReadOnly()&(storage.CauseDamaged|storage.CauseDisk) == 0
}

// deniedPath returns a file that the server may not open, or the directory itself, or "".
func (s *bay) deniedPath() string {
	if denied := s.denied.Load(); denied != nil && *denied != "" {
		return *denied
	}
	if s.phase.Load() != serving { // the files of an earlier opening say nothing about a disk that has failed since
		return ""
	}
	return s.fs.Load().Denied()
}

// describe returns the directory as heartbeats show it.
func (s *bay) describe(d *storage.DirectoryStatus) wire.Disk {
	entry, status := s.remembered(), s.watch.Status()
	if broken := s.broken.Load(); s.phase.Load() != serving && !status.State.Broken() && broken != nil {
		status = *broken // until it is open again
	}
	if d.ShortBytes > 0 && status.State.Writable() {
		status = disk.Status{State: disk.Full}
	}
	out := wire.Disk{Dir: d.Path, ShortBytes: d.ShortBytes, CopyBytes: d.CopyBytes, SpareBytes: d.SpareBytes, Punches: true,
		State: string(status.State), Reason: status.Reason, Mount: entry.Mount, HoldsState: s.holdsState() || entry.State && s.phase.Load() != serving,
		OldState: entry.OldState && !entry.Forgotten && !s.holdsState(), TotalBytes: d.Usage.TotalBytes, FreeBytes: d.Usage.FreeBytes, Volumes: d.Volumes, Shards: len(s.m.node.Shelf.In(s.path)),
		Slots: d.MaxVolumes, FreeSlots: d.FreeSlots, SharedDevice: s.m.cfg.SharedDevice, Spins: disk.Spins(entry.Mount), BadSectors: s.badSectors(),
		Drives: entry.Drives, WithheldBytes: d.Usage.WithheldBytes, Blank: s.isBlank.Load()}
	s.watch.NoteSpins(out.Spins)
	if files := s.fs.Load(); d.Usage.TotalBytes > 0 {
		out.FileSystem = files.Mount.Device
		out.Unfreed.Bytes, out.Unfreed.Lasts = files.Unfreed(d.Path, d.Usage, d.SpareBytes)
	}
	if s.othersCanRead.Load() && !entry.Forgotten {
		out.ReadablePath, _ = filepath.Abs(s.path) // without a working directory there is no advice
	}
	if denied := s.deniedPath(); denied != "" && !entry.Forgotten {
		out.DeniedPath, out.DeniedUser = denied, fmt.Sprintf("%d:%d", os.Geteuid(), os.Getegid())
	}
	switch {
	case entry.Forgotten && entry.Draining:
		out.Use, out.State, out.Reason = wire.DiskDrained, "", ""
	case entry.Forgotten:
		out.Use, out.State, out.Reason = wire.DiskForgotten, "", ""
	case entry.Draining:
		out.Use = wire.DiskDraining
		if stuck := s.stuck.Load(); stuck != nil {
			out.Stuck = *stuck
		}
	}
	return out
}
