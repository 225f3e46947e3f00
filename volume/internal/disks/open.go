package disks

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"weed/internal/disk"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/storage"
)

// loaders is how many volumes of a directory are opened at a time. Loading is bound by the processor.
const loaders = 4

// loaded is a directory whose volumes are open, but not served yet.
type loaded struct {
	listing  *storage.Listing
	readOnly error // why it was opened for reading only
	err      error
}

func (l loaded) abort() {
	if l.listing != nil {
		_ = l.listing.Abort() // nothing was written
	}
}

// anchor recognizes an open directory. An unmounted disk takes the marker along, and another mount has another device.
type anchor struct {
	marker string
	device uint64
	// Another inode may be another directory that was moved here. But some file systems change their inodes, so checkStore decides.
	inode      atomic.Uint64
	checkStore func(roster.Finding) error
}

func inodeOf(info fs.FileInfo) uint64 {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return st.Ino
	}
	return 0
}

func deviceOf(info fs.FileInfo) uint64 {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return uint64(st.Dev) //nolint:unconvert // its type differs between systems
	}
	return 0
}

// check fails with disk.ErrMissing if the path leads elsewhere now. A directory that is being opened has no anchor yet.
func (a *anchor) check(fsys vfs.FS, dir string) error {
	if a == nil {
		return nil
	}
	info, err := fsys.Stat(path.Join(dir, a.marker))
	if errors.Is(err, fs.ErrNotExist) || err == nil && deviceOf(info) != a.device {
		return fmt.Errorf("%s: %w", dir, disk.ErrMissing)
	}
	if err == nil && inodeOf(info) != a.inode.Load() {
		if err = a.checkStore(roster.Look(fsys, dir)); err == nil {
			a.inode.Store(inodeOf(info))
		}
	}
	return err
}

// files returns the file system of the latest opening.
func (s *bay) files() vfs.FS { return s.m.view(router{s.m, s.fs.Load(), s.path}) }

// maxLoads bounds the attempts of load.
const maxLoads = 4

// load opens the directory and its volumes. While the disk tries a bad sector of one volume, it counts as hung, and other volumes fail to
// open. So the directory is then opened again, with that sector known.
func (s *bay) load() loaded {
	for attempt := 1; ; attempt++ {
		hangs := s.watch.Hangs()
		l := s.loadOnce()
		if l.err != nil || s.watch.Hangs() == hangs || attempt == maxLoads {
			return l
		}
		s.anchor.Store(nil)
		l.abort()
		for s.fs.Load().Fence(disk.ErrHung); s.watch.Status().Hung || !s.fs.Load().Quiet(); {
			select {
			case <-s.m.ending:
				return loaded{err: disk.ErrHung}
			case <-time.After(s.m.cfg.HungAfter / 20):
			}
		}
	}
}

// loadOnce opens the directory and its volumes through a new file system.
func (s *bay) loadOnce() (l loaded) {
	var own atomic.Pointer[anchor]
	fsys := disk.NewFS(s.m.raw, s.watch, func() error { return own.Load().check(s.m.raw, s.path) })
	fsys.Mount = disk.MountOf(s.path)
	s.fs.Store(fsys)
	s.displaced.Store(false)
	l.listing, l.err = s.m.store.OpenDirectory(s.n, s.files(), false)
	if disk.ProbeState(l.err) == disk.ReadOnly {
		s.fail(l.err)
		fsys.Fence(storage.ErrReadOnly)
		l.readOnly = l.err
		if listing, err := s.m.store.OpenDirectory(s.n, s.files(), true); err == nil {
			l.listing, l.err = listing, nil
		}
	}
	if l.err != nil {
		s.fail(l.err)
		return l
	}
	for _, marker := range []string{storage.LockName, "."} { // a read-only directory may have no lock
		if info, err := fsys.Stat(path.Join(s.path, marker)); err == nil {
			a := &anchor{marker: marker, device: deviceOf(info), checkStore: s.m.checkStore}
			a.inode.Store(inodeOf(info))
			own.Store(a)
			break
		}
	}
	s.anchor.Store(own.Load())
	s.recallSectors()
	var loading sync.WaitGroup
	for range loaders {
		loading.Go(l.listing.Load)
	}
	loading.Wait()
	return l
}

// sectorPatience, times Config.HungAfter, covers the attempts of a drive and of the kernel at one bad sector.
const sectorPatience = 24

// awaitFirst waits for the first opening, unless the disk hangs. Then the server starts without the directory.
// A server can't start without its only directory, and its next start would meet the same bad sector. So it waits much longer.
func (s *bay) awaitFirst() loaded {
	patient := len(s.m.bays) == 1
	patience := time.NewTimer(0)
	defer patience.Stop()
	for {
		changed := s.watch.Changed()
		status := s.watch.Status()
		if patience.Stop(); status.Hung && patient {
			patience.Reset(sectorPatience * s.m.cfg.HungAfter)
		} else if status.Hung {
			s.broken.Store(&status)
			return loaded{err: fmt.Errorf("directory %s: %w", s.path, disk.ErrHung)}
		}
		select {
		case l := <-s.loading:
			return l
		case <-patience.C:
			patient = false
		case <-changed:
		}
	}
}

// admitLate serves a directory that was opened while the server runs.
func (s *bay) admitLate(l loaded) {
	m := s.m
	s.admitting.Store(true)
	defer s.admitting.Store(false)
	if l.err == nil {
		if l.err = m.checkStore(roster.Look(s.fs.Load(), s.path)); l.err != nil {
			s.fail(l.err)
		}
	}
	if l.err == nil && l.readOnly == nil {
		// A full disk still serves its volumes, and the next start writes these files.
		if err := l.listing.Inherit(m.node.Self, m.cfg.Inherited...); err != nil && disk.StateOf(err) != disk.Full {
			l.err = err
			s.fail(err)
		}
	}
	s.mu.Lock()
	if l.err != nil || s.phase.Load() != closed || s.remembered().Forgotten {
		s.mu.Unlock()
		s.anchor.Store(nil)
		l.abort()
		return
	}
	l.listing.Enter(s.use(l.readOnly != nil))
	err := s.admit(l)
	s.mu.Unlock()
	if err != nil {
		m.node.Log.Error("not everything in a directory is served", "directory", s.path, "error", err)
	}
	m.node.Log.Info("a disk is in service", "directory", s.path, "volumes", len(m.node.Store.In(s.path)), "readOnly", l.readOnly != nil)
	found := roster.Look(s.fs.Load(), s.path)
	m.change(func() { s.entry.Mount, s.entry.Drives = found.Mount, cmp.Or(found.Drives, s.entry.Drives) })
	s.noteOldState(found)
	m.store.CheckSpace()
	m.save()
	m.node.Changed()
}

// checkStore keeps the disk of another store closed, if it appears while the server runs.
func (m *Manager) checkStore(found roster.Finding) error {
	select {
	case <-m.started:
	default:
		return nil // Open checks the first directories, and the server has no identity before that
	}
	if err := found.CheckStore(m.node.Self.ID, m.cfg.Pin.Line()); err != nil && found.HasData {
		return fmt.Errorf("%w: %w", disk.ErrMissing, err)
	}
	return nil
}

// admit serves the volumes and shards of a directory that has entered the store.
func (s *bay) admit(l loaded) error {
	m := s.m
	// A tie between two copies is what a crash during a move leaves. The move is not undone.
	passed, err := m.node.Store.Admit(l.listing, l.readOnly != nil, func(served *storage.Volume) bool {
		other := router{m: m}.bayOf(served.Directory())
		return other.remembered().Draining || other.phase.Load() != serving
	})
	for _, v := range passed {
		served := ""
		if now, ok := m.node.Store.Volume(v.ID()); ok {
			served = now.Directory()
		}
		m.node.Log.Error("volume is here twice: only the newer copy is served", "volume", v.ID(), "served", served, "ignored", v.Directory())
		_ = v.Close() // nobody has written to it
		if at := (router{m: m}).bayOf(v.Directory()); at.ours.Load() {
			m.change(func() { at.passed = append(at.passed, v) })
		}
	}
	if shardErr := m.node.Shelf.Add(s.path); shardErr != nil {
		s.fail(shardErr) // the next step takes the directory out
	}
	m.change(func() { s.entry.Unused = false })
	if s.phase.Store(serving); l.readOnly != nil {
		s.disable()
	}
	return err
}

// probe is the probe of the watch.
func (s *bay) probe(depth disk.Depth) error {
	err := s.examine(depth)
	s.isBlank.Store(errors.Is(err, disk.ErrBlank))
	s.denied.Store(new(disk.DeniedPath(err)))
	status := disk.Status{State: disk.ProbeState(err)}
	if status.State != disk.OK {
		status.Reason = err.Error()
	}
	s.verdict.Store(&status)
	if status.State.Broken() && s.phase.Load() != serving {
		s.broken.Store(&status)
	}
	return err
}

func (s *bay) examine(depth disk.Depth) error {
	raw, entry := s.m.raw, s.remembered()
	if entry.Forgotten || s.phase.Load() == replaced {
		return nil // the operator may be unmounting it
	}
	a := s.anchor.Load()
	if a != nil {
		if err := a.check(raw, s.path); err == nil {
			if entry.OldState { // the warning ends when an operator has removed those files
				if found := roster.Look(raw, s.path); !found.State {
					s.noteOldState(found)
				}
			}
			s.othersCanRead.Store(disk.OthersCanRead(s.path, storage.LockName))
			return disk.Probe(raw, s.path, a.marker)(depth)
		} else if !errors.Is(err, disk.ErrMissing) {
			return err
		}
	}
	found := roster.Look(raw, s.path)
	if err := entry.Absence(found); err != nil || !found.Used {
		return err
	}
	if err := s.m.checkStore(found); err != nil {
		return err
	}
	if a != nil && s.anchor.Load() == a {
		s.displaced.Store(true)
	}
	return disk.Probe(raw, s.path, ".")(disk.Deep)
}
