// Package disks keeps the directories of a volume server in service.
//
// It watches each disk, takes a broken disk out of the store, and opens it again when it works. It carries out the operator's commands
// for disks, and keeps the roster that lists the server's directories.
//
// Invariants:
//   - Nothing is written to a path that does not lead to its disk.
//   - Files of a broken disk are never deleted, and the last copy of a volume is served as long as it can be read.
//   - A directory is opened again only after every call to it has returned.
//   - List never waits for a disk.
package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/wire"
	"weed/storage"
	"weed/volume/internal/core"
)

// Config holds the settings of a Manager.
type Config struct {
	Pin     *clusterid.Pin // the server's store
	Dirs    []storage.Directory
	FS      vfs.FS
	Storage storage.Config
	// StateDir is the directory of Dirs with the state of `weed server`, "" for none. StatePaths are other places with such state.
	StateDir   string
	StatePaths []string
	HungAfter  time.Duration // see disk.Config
	// Inherited are the files of storage.Store.KeepFile that a directory gets when it is opened late.
	Inherited []string
	// SharedDevice is passed on in heartbeats: see wire.Disk.
	SharedDevice string
}

// Manager owns the directories of one store. Call Open, then Serve, then Run, and at last Close.
type Manager struct {
	cfg   Config
	node  *core.Node
	store *storage.Store
	raw   vfs.FS // below any view
	view  func(vfs.FS) vfs.FS
	bays  []atomic.Pointer[bay] // in the order of Config.Dirs

	watching context.Context //nolint:containedctx // of the watches, which outlive Run
	stop     context.CancelFunc
	watches  sync.WaitGroup
	keepers  sync.WaitGroup // the goroutine of each bay
	closing  sync.WaitGroup // evicted volumes that are being closed
	started  chan struct{}  // closed by Run
	ending   chan struct{}  // closed when Run's context ends

	mu       sync.Mutex // guards roster with its entries, and all; never held during a call to a disk
	roster   roster.Roster
	all      []*bay // also those that were replaced
	saving   sync.Mutex
	commands sync.Mutex // held by Command
	mover    mover
}

// layered is a view of a file system that looks into several directories. The watches belong below it, so that each call is charged to the right disk.
type layered interface {
	Over(wrap func(vfs.FS) vfs.FS) vfs.FS
}

// New returns a manager that has touched nothing.
func New(cfg Config, node *core.Node) *Manager {
	cfg.HungAfter = cmp.Or(cfg.HungAfter, disk.HungAfter)
	m := &Manager{cfg: cfg, node: node, store: storage.NewStore(cfg.Dirs, cfg.Storage), raw: cfg.FS, bays: make([]atomic.Pointer[bay], len(cfg.Dirs)),
		view: func(f vfs.FS) vfs.FS { return f }, started: make(chan struct{}), ending: make(chan struct{})}
	if l, ok := cfg.FS.(layered); ok {
		l.Over(func(below vfs.FS) vfs.FS { m.raw = below; return below })
		m.view = func(f vfs.FS) vfs.FS { return l.Over(func(vfs.FS) vfs.FS { return f }) }
	}
	m.mover.wake = make(chan struct{}, 1)
	m.watching, m.stop = context.WithCancel(context.Background())
	return m
}

// FS returns the file system of all directories, as they are at the time of each call.
func (m *Manager) FS() vfs.FS { return m.view(router{m: m}) }

// Open opens the directories that work, and returns their store, still without volumes. It fails only if another process has a
// directory, or if there is nothing to serve.
func (m *Manager) Open() (*storage.Store, error) {
	if len(m.cfg.Dirs) == 0 {
		return m.store, errors.New("no directory for volumes is given")
	}
	var paths []string
	for _, d := range m.cfg.Dirs {
		paths = append(paths, d.Path)
	}
	found := roster.Survey(m.raw, paths, m.cfg.HungAfter)
	if err := roster.CheckOneStore(found); err != nil {
		return m.store, err
	}
	var places []roster.Place
	m.roster, places = roster.Match(found)
	for i, p := range places {
		if errors.Is(p.Err, roster.ErrNewer) {
			return m.store, p.Err
		}
		m.notePlace(i, p, found[i])
	}
	for i, p := range places { // a view may look into any directory, so all are known before the first is opened
		m.addBay(i, p.Entry, p.Err).ours.Store(p.Known)
	}
	for _, s := range m.all {
		m.keepers.Go(s.keep)
	}
	var failures []error
	usable, locked := false, false
	for _, s := range m.all {
		s.first = s.awaitFirst()
		if err := s.first.err; err != nil {
			failures, locked = append(failures, err), locked || errors.Is(err, vfs.ErrLocked)
			continue
		}
		s.first.listing.Enter(s.use(s.first.readOnly != nil))
		if s.first.readOnly != nil {
			failures = append(failures, s.first.readOnly)
		}
		usable = usable || s.first.readOnly == nil || len(s.first.listing.Volumes()) > 0
	}
	if locked || !usable {
		return m.store, errors.Join(failures...)
	}
	return m.store, nil
}

// notePlace updates the entry of a directory at the start.
func (m *Manager) notePlace(i int, p roster.Place, f roster.Finding) {
	dir := m.cfg.Dirs[i].Path
	if p.Replaced != nil {
		m.node.Log.Warn("a directory is empty, and is used as a new disk", "directory", dir)
		p.Entry.State = p.Replaced.State
	}
	if p.Err == nil && !f.Used {
		p.Entry.Unused = true // until it has been opened
	}
	if m.cfg.StateDir == "" {
		return
	}
	if dir == m.cfg.StateDir {
		for _, e := range m.roster.Disks {
			e.OldState = e != p.Entry && (e.OldState || e.State)
			e.State = e == p.Entry
		}
		p.Entry.Draining, p.Entry.Secret = false, f.Secret
	}
}

// Serve admits the volumes and shards of the directories that Open has opened. The node has its store and its shelf.
func (m *Manager) Serve() (err error) {
	for _, s := range m.all {
		if first := s.first; first.err == nil {
			s.first = loaded{}
			err = errors.Join(err, s.admit(first))
		}
	}
	m.markOldStates()
	m.store.CheckSpace() // before the first put
	m.save()
	for _, d := range m.List() {
		if state := disk.State(d.State); state.Broken() {
			m.node.Log.Error("a disk is out of service: the other disks are served", "directory", d.Dir, "state", d.State, "reason", d.Reason)
		}
	}
	return err
}

// markOldStates notes which directories have files of a state beside the real one. A later start must not take them for a state that was moved.
func (m *Manager) markOldStates() {
	for _, s := range m.all {
		if m.cfg.StateDir != "" && s.phase.Load() == serving {
			s.noteOldState(roster.Look(s.fs.Load(), s.path))
		}
	}
}

func (s *bay) noteOldState(found roster.Finding) {
	m := s.m
	if m.cfg.StateDir == "" || samePath(s.path, m.cfg.StateDir) || found.Err != nil {
		return
	}
	if m.change(func() { s.entry.OldState = found.State }); found.State && !s.holdsState() {
		m.node.Log.Warn("a directory has the files of another state, which is not in use", "directory", s.path, "inUse", m.cfg.StateDir)
	}
}

// Run looks after the disks, and moves volumes between them, until ctx ends.
func (m *Manager) Run(ctx context.Context) {
	close(m.started)
	m.runMover(ctx)
	m.end()
}

// end has the bays stop. It returns when they have, and when the volumes that they evicted are closed.
func (m *Manager) end() {
	m.commands.Lock() // a command may add a bay
	select {
	case <-m.ending:
	default:
		close(m.ending)
	}
	m.commands.Unlock()
	m.keepers.Wait()
	m.closing.Wait()
}

// Close ends the watches. It also cleans up after an Open or a Serve that has failed.
func (m *Manager) Close() {
	m.UnlessHung(func() {
		m.end()
		for _, s := range m.all {
			if s.first.listing != nil {
				for _, v := range s.first.listing.Volumes() {
					_ = v.Close() // the start has failed for another reason
				}
			}
		}
	})
	m.stop()
	m.watches.Wait()
}

// UnlessHung runs work that may wait for a disk, and reports whether it has ended. It gives up if a disk hangs for long.
func (m *Manager) UnlessHung(work func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		work()
	}()
	look := time.NewTicker(m.cfg.HungAfter / 5)
	defer look.Stop()
	for {
		select {
		case <-done:
			return true
		case <-look.C:
		}
		m.mu.Lock()
		hung := slices.ContainsFunc(m.all, func(s *bay) bool { return s.watch.Status().Hung })
		m.mu.Unlock()
		if hung {
			return false
		}
	}
}

// change changes the roster in memory.
func (m *Manager) change(edit func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	edit()
}

// save writes the roster into all directories that can be written. One that fails has an older revision, which the others outvote.
func (m *Manager) save() {
	m.saving.Lock()
	defer m.saving.Unlock()
	files := make([][]byte, len(m.bays))
	m.change(func() {
		m.roster.Revision++
		for i := range m.bays {
			files[i] = m.roster.Encode(m.bays[i].Load().entry, m.node.Self.ID)
		}
	})
	for i, content := range files {
		if err := m.store.KeepFileIn(i, roster.FileName, content); err != nil {
			m.node.Log.Error("the list of this server's directories was not saved", "directory", m.cfg.Dirs[i].Path, "error", err)
		}
	}
}

// AnyOut reports whether a directory is out of service, so that a volume which is not served may still be on this server.
func (m *Manager) AnyOut() bool {
	for i := range m.bays {
		if s := m.bays[i].Load(); s.phase.Load() != serving && !s.remembered().Forgotten {
			return true
		}
	}
	return false
}

// List describes the directories, in the order of -dir. The directories that were removed from -dir come last.
func (m *Manager) List() []wire.Disk {
	var all []wire.Disk
	var given []*roster.Entry
	for i, d := range m.store.Directories() {
		s := m.bays[i].Load()
		all, given = append(all, s.describe(&d)), append(given, s.entry)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range m.roster.Disks {
		if slices.Contains(given, e) {
			continue
		}
		reason := "it is not in -dir"
		// The path is listed twice then. The disk that is gone may have volumes, so only an operator gives it up.
		if slices.ContainsFunc(given, func(g *roster.Entry) bool { return g.Path == e.Path }) {
			reason = "another disk has taken its path, and is listed too. disk.forget gives up only the missing disk"
		}
		all = append(all, wire.Disk{Dir: e.Path, State: string(disk.Missing), Reason: reason, Use: wire.DiskRemoved, Mount: e.Mount, OldState: e.OldState,
			Drives: e.Drives})
	}
	return all
}

// errForgotten stands for a directory that is not opened on purpose.
func errForgotten(dir string) error {
	return fmt.Errorf("directory %s was given up with disk.forget or disk.drain: empty it to use it again", dir)
}
