package disks

import (
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weed/internal/disk"
	"weed/internal/disk/roster"
	"weed/internal/wire"
	"weed/storage"
	"weed/volume/internal/core"
)

// ErrRefused is the kind of the errors that tell an operator why a command was not carried out.
var ErrRefused = errors.New("refused")

type refusal string

func (r refusal) Error() string        { return string(r) }
func (r refusal) Is(target error) bool { return target == ErrRefused }

func refusef(format string, args ...any) error { return refusal(fmt.Sprintf(format, args...)) }

// commandPatience bounds how long a command waits for a look at a disk.
const commandPatience = 2 * time.Second

// repeatWindow is how long after a replacement the same command succeeds again. Its response may have been lost, and a refusal would
// advise the operator to drain the new disk.
const repeatWindow = 5 * time.Minute

// Command carries out an operator's command. Commands that take long are repeated until the answer says that they are done.
func (m *Manager) Command(c wire.DiskCommand) (answer wire.DiskAnswer, err error) {
	m.commands.Lock()
	defer m.commands.Unlock()
	select {
	case <-m.ending:
		return answer, storage.ErrClosed
	default:
	}
	if c.Op == wire.DiskPlan {
		return wire.DiskAnswer{Done: true, Moves: m.plan()}, nil
	}
	// A disk that was removed from -dir may share its path with its successor. The successor works, so the old disk is meant.
	if c.Op == wire.DiskForget && m.forgetRemoved(c.Dir) {
		return wire.DiskAnswer{Done: true, Disk: wire.Disk{Dir: c.Dir, Use: wire.DiskForgotten}}, nil
	}
	s, err := m.find(c.Dir)
	if err != nil {
		return answer, err
	}
	answer.Done = true
	switch c.Op {
	case wire.DiskDrain:
		err = s.drain()
		answer.Done = s.remembered().Forgotten
	case wire.DiskUndrain:
		err = s.undrain()
	case wire.DiskForget:
		err = s.forget()
	case wire.DiskReplace:
		if !s.isJustReplaced() {
			err = s.replace(c.Force)
			answer.Same = m.bays[s.n].Load() == s
		}
	case wire.DiskMove:
		answer.Done, err = m.follow(c.Volume, s)
	default:
		err = fmt.Errorf("%w op: %.32q is no command for disks", core.ErrParameter, c.Op)
	}
	answer.Disk = m.List()[s.n]
	m.node.Changed()
	return answer, err
}

func samePath(a, b string) bool { return roster.Within(a, b) && roster.Within(b, a) }

func (m *Manager) find(dir string) (*bay, error) {
	var known []string
	for i := range m.bays {
		s := m.bays[i].Load()
		if dir != "" && samePath(s.path, dir) {
			return s, nil
		}
		known = append(known, s.path)
	}
	return nil, refusef("%.200q is not a directory of this server, which has %s", dir, strings.Join(known, ", "))
}

// forgetRemoved drops the entry of a directory that is no longer in -dir, and reports whether there was one.
func (m *Manager) forgetRemoved(dir string) (dropped bool) {
	m.change(func() {
		before := len(m.roster.Disks)
		m.roster.Disks = slices.DeleteFunc(m.roster.Disks, func(e *roster.Entry) bool {
			return dir != "" && samePath(e.Path, dir) && !slices.ContainsFunc(m.all, func(s *bay) bool { return s.entry == e })
		})
		dropped = len(m.roster.Disks) < before
	})
	if dropped {
		m.save()
	}
	return dropped
}

// holdsState reports whether this process keeps more than volumes in the directory.
func (s *bay) holdsState() bool {
	cfg := &s.m.cfg
	return cfg.StateDir != "" && samePath(cfg.StateDir, s.path) || slices.ContainsFunc(cfg.StatePaths, func(p string) bool { return roster.Within(p, s.path) })
}

// refuseState says how to move the state, which the servers of this process have open.
func (s *bay) refuseState() error {
	if s.phase.Load() != serving {
		return refusef("%s holds this server's state, which can't be replaced while the server runs. Stop the server, mount the new disk, and start "+
			"it again. A machine with -peers then fetches its state from the others; a single server needs a backup", s.path)
	}
	other := "another directory of -dir"
	if to := s.m.emptiest(s, 0); to != nil {
		other = to.path
	}
	return refusef("%s also holds this server's state, which can't move while the server runs. Stop the server, move %s (as far as they exist) from %s to %s, run sync, "+
		"and start it again. It finds them there, unless -master.mdir, -filer.dir or -secretFile names the old place. Then repeat this command",
		s.path, strings.Join(roster.StateNames, ", "), s.path, other)
}

func (s *bay) drain() error {
	switch entry := s.remembered(); {
	case entry.Draining:
		return nil
	case entry.Forgotten:
		return refusef("%s was given up: disk.replace takes it into service again", s.path)
	case s.holdsState():
		return s.refuseState()
	case s.phase.Load() == closed:
		return refusef("%s can't be read, so nothing can be moved: disk.forget gives it up, and disk.replace accepts a new disk", s.path)
	}
	if err := s.checkFit(); err != nil {
		return err
	}
	s.setDraining(true)
	s.m.node.Log.Info("a disk is being drained", "directory", s.path)
	return nil
}

// checkFit refuses a drain whose volumes do not fit on the other disks.
func (s *bay) checkFit() error {
	var spare uint64
	slots, others := 0, 0
	for i, d := range s.m.store.Directories() {
		if other := s.m.bays[i].Load(); other != s && other.takesVolumes() {
			spare, slots, others = spare+d.SpareBytes, slots+d.FreeSlots, others+1
		}
	}
	const instead = "Add a directory to -dir, or move the volumes to other servers with server.drain or volume.move"
	switch volumes, need := len(s.m.node.Store.In(s.path)), s.heldBytes(); {
	case others == 0:
		return refusef("this server has no other disk that takes volumes. %s", instead)
	case need > spare:
		return refusef("%s holds %d MB, and this server's other disks have %d MB free. %s", s.path, need>>20+1, spare>>20, instead)
	case volumes > slots:
		return refusef("%s holds %d volumes, and this server's other disks have %d free slots. %s", s.path, volumes, slots, instead)
	}
	return nil
}

func (s *bay) setDraining(on bool) {
	s.mu.Lock()
	s.m.change(func() { s.entry.Draining, s.entry.Forgotten = on, false })
	if s.phase.Load() == serving {
		s.m.store.SetUse(s.n, s.use(false))
	}
	s.stuck.Store(nil)
	s.mu.Unlock()
	s.m.save()
	s.m.mover.kick()
}

func (s *bay) undrain() error {
	entry := s.remembered()
	if !entry.Draining {
		return refusef("%s is not being drained", s.path)
	}
	if !entry.Forgotten {
		s.setDraining(false)
		return nil
	}
	if err := entry.Absence(s.look()); err != nil {
		return refusef("%s is not the disk that was drained: %s. disk.replace accepts a new disk", s.path, err)
	}
	s.setDraining(false)
	return s.awaitService()
}

func (s *bay) look() roster.Finding {
	return s.surveyor.Survey(s.m.raw, []string{s.path}, commandPatience)[0]
}

func (s *bay) forget() error {
	if s.holdsState() {
		return s.refuseState()
	}
	s.mu.Lock()
	if s.phase.Load() == serving {
		s.mu.Unlock()
		return refusef("%s works: disk.drain moves its volumes to other disks, and then takes it out of service", s.path)
	}
	s.m.change(func() {
		s.entry.Draining = s.entry.Draining && s.entry.Forgotten
		s.entry.Forgotten, s.entry.OldState, s.entry.State = true, s.entry.OldState || s.entry.State, false
	})
	s.close()
	s.mu.Unlock()
	s.m.save()
	s.m.node.Log.Warn("an operator has given up a disk", "directory", s.path)
	return nil
}

// isJustReplaced reports whether the bay is the result of a recent replacement, and its disk still works.
func (s *bay) isJustReplaced() bool {
	if s.phase.Load() != serving || time.Since(s.accepted) > repeatWindow {
		return false
	}
	found := s.look()
	return found.File != nil && found.File.ID == s.remembered().ID
}

func (s *bay) replace(force bool) error {
	m, entry, found := s.m, s.remembered(), s.look()
	same := found.File != nil && found.File.ID == entry.ID
	switch {
	case s.phase.Load() == serving && !same && found.Err == nil && !found.Used: // the next probe would notice
		s.mu.Lock()
		s.cripple(disk.Status{State: disk.Missing, Reason: disk.ErrBlank.Error()})
		s.mu.Unlock()
	case s.phase.Load() == serving:
		return refusef("%s%srun disk.drain, mount the new disk, and repeat this command", s.path, wire.DiskInServiceText)
	}
	switch {
	case s.holdsState():
		return s.refuseState()
	case found.Err != nil:
		return refusef("%s can't be read: %s. Mount the new disk there first", s.path, found.Err)
	case same && entry.Forgotten:
		s.setDraining(false)
		return s.awaitService()
	case same:
		return refusef("the old disk is still at %s: run disk.forget, unmount it, and mount the new disk", s.path)
	case found.Used:
		return refusef("%s is not empty, but has the files of another disk: empty it, or restart the server to serve those files", s.path)
	case entry.Unmounted(found) && !force:
		return refusef("nothing is mounted at %s, so data would fill the file system of %s: mount the new disk, or add -force", entry.Mount, found.Mount)
	}
	s.mu.Lock()
	s.close()
	s.phase.Store(replaced)
	s.mu.Unlock()
	next := &roster.Entry{ID: rand.Text(), Path: filepath.Clean(found.Path), Mount: found.Mount, Unused: true, State: entry.State}
	m.change(func() { m.roster.Disks[slices.Index(m.roster.Disks, s.entry)] = next })
	successor := m.addBay(s.n, next, nil)
	successor.accepted = time.Now()
	m.keepers.Go(successor.keep)
	m.node.Log.Info("an operator has replaced a disk", "directory", s.path)
	return successor.awaitService()
}

// awaitService waits until the directory is open, and the disks remember that. A disk that has failed just before needs that long to be
// believed again.
func (s *bay) awaitService() error {
	look := time.NewTicker(commandPatience / 100)
	defer look.Stop()
	for end := time.Now().Add(2 * s.m.cfg.HungAfter); s.phase.Load() != serving || s.admitting.Load(); <-look.C {
		if time.Now().Before(end) {
			continue
		}
		if verdict := s.verdict.Load(); verdict.State != disk.OK {
			return refusef("%s is accepted, but its state is %s: %s. It is used as soon as that ends", s.path, verdict.State, verdict.Reason)
		}
		return refusef("%s is accepted, and its volumes are still being opened: disk.list shows when it is ok", s.path)
	}
	return nil
}
