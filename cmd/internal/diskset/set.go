package diskset

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/disk"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
	"weed/internal/security/secret"
	"weed/storage"
)

// patience is how long a look or a write may take before the disk counts as hung for that call.
const patience = 2 * disk.HungAfter

// Config says which disks a machine has.
type Config struct {
	Paths []string // from Expand
	// Fast are directories for seats only. Their ordinals follow the ordinals of Paths.
	Fast []string
	// SameDevice counts directories on one device as separate disks.
	SameDevice bool
	Log        *slog.Logger
}

// Set is the disks of a machine. One goroutine at a time may use it, but several may call Status and Ordinal while nothing else is called.
type Set struct {
	Layout
	cfg    Config
	places []*place
	found  []finding
	// secret is stored on every disk; nil if the operator keeps the secret elsewhere.
	secret *secret.Secret
	saved  []byte // the layout of the current revision
	// The last result of metadataBytes.
	measuredAt    time.Time
	measuredBytes uint64
}

// place is one path of the list.
type place struct {
	verdict
	path     string
	fast     bool
	revision uint64 // of the layout that it has
	mount    string // where its disk was last seen mounted
	// busy is set until a look or a write has returned. It names the device that was mounted when the call began.
	busy atomic.Pointer[string]

	watch     *disk.Watch // nil while the path must not be used
	stopWatch context.CancelFunc
	usage     atomic.Pointer[vfs.Usage]
	readable  atomic.Bool // by other users
	brokenAt  time.Time   // zero while it works
	// lastBroken is when the disk that is here was last seen broken; zero if it never was.
	lastBroken time.Time
}

func placesAt(paths []string) (places []*place) {
	for _, path := range paths {
		places = append(places, &place{path: path})
	}
	return places
}

// Survey looks at the disks, and changes nothing. The set has no Machine if no disk has a layout.
func Survey(cfg Config) (*Set, error) {
	s := &Set{cfg: cfg, places: placesAt(slices.Concat(cfg.Paths, cfg.Fast))}
	for _, p := range s.places[len(cfg.Paths):] {
		p.fast = true
	}
	s.survey()
	for _, f := range s.found {
		if errors.Is(f.Err, roster.ErrNewer) {
			return nil, fmt.Errorf("%s: %w", f.Path, f.Err)
		}
	}
	l, err := latest(s.found)
	if l == nil {
		return s, err
	}
	s.Layout, s.saved = *l.clone(), encode(l, "")
	s.take(s.match(s.found, func(_ int, doubt disk.Absence) bool { return s.Pending && doubt == "" }))
	return s, nil
}

// HasLayout returns a directory that is a disk of a machine, or "".
func HasLayout(dirs []string) string {
	has := onEach(placesAt(dirs), disk.HungAfter, false, func(p *place) bool {
		f, err := readFile(p.path)
		return f != nil || errors.Is(err, errDamaged) || badsector.Is(err) || errors.Is(err, roster.ErrNewer)
	})
	if i := slices.Index(has, true); i >= 0 {
		return dirs[i]
	}
	return ""
}

// onEach calls do for all places at once. A place whose call does not return in time, or is still stuck in an earlier one, gets hung.
func onEach[T any](places []*place, within time.Duration, hung T, do func(*place) T) []T {
	var mu sync.Mutex
	var calls sync.WaitGroup
	results := slices.Repeat([]T{hung}, len(places))
	mounts := disk.ReadMounts()
	for i, p := range places {
		// A call that is stuck in a disk which was unmounted must not keep the new disk at that path out of service.
		device := mounts.Above(p.mount).Device
		if stuck := p.busy.Load(); stuck == nil || *stuck != device {
			p.busy.Store(&device)
			calls.Go(func() {
				defer p.busy.CompareAndSwap(&device, nil)
				result := do(p)
				mu.Lock()
				defer mu.Unlock()
				results[i] = result
			})
		}
	}
	done := make(chan struct{})
	go func() {
		calls.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(within):
	}
	mu.Lock()
	defer mu.Unlock()
	return slices.Clone(results)
}

func (s *Set) survey() {
	hung := slices.DeleteFunc(slices.Clone(s.places), func(p *place) bool { return p.disk == "" || !errors.Is(p.err, disk.ErrHung) })
	s.found = onEach(s.places, patience, finding{Finding: roster.Finding{Err: disk.ErrHung}}, func(p *place) finding {
		if slices.Contains(hung, p) { // the last look may only have waited for a bad sector
			roster.EmptyUnreadable(vfs.OS, p.path, FileName, SecretName)
		}
		return look(p.path, s.cfg.SameDevice)
	})
	for i, p := range s.places {
		s.found[i].Path, s.found[i].fast = p.path, p.fast
	}
}

// take gives each place its verdict.
func (s *Set) take(verdicts []verdict) {
	for i, p := range s.places {
		if v := verdicts[i]; v.disk != p.disk || v.err != nil || v.adopt {
			p.unwatch()
		}
		if verdicts[i].adopt {
			p.lastBroken = time.Time{}
		}
		if p.verdict, p.revision = verdicts[i], 0; s.found[i].file != nil {
			p.revision = s.found[i].file.layout.Revision
		}
		if d := s.disk(p.disk); d != nil {
			p.mount = d.Mount
		}
	}
}

func (p *place) unwatch() {
	if p.watch != nil {
		p.stopWatch()
		p.watch = nil
	}
}

// Open takes the empty directories that are plainly disks of their own as new disks, and begins to watch the disks. own is the secret to
// keep on each disk, or nil.
func (s *Set) Open(ctx context.Context, own *secret.Secret) {
	s.keepSecret(own)
	s.take(s.match(s.found, func(_ int, doubt disk.Absence) bool { return doubt == "" }))
	s.renewSetBack()
	for i, p := range s.places {
		if p.adopt {
			s.cfg.Log.Warn("a directory is used as a new disk", "directory", p.path)
		}
		// The data is there already, and a refusal to start would not make it safer.
		if err := s.Sharing(i); err != nil {
			s.cfg.Log.Error("the store does not survive the loss of a disk: replace these directories with disks of their own, one at a time",
				"directory", p.path, "reason", err)
		}
	}
	s.Save(ctx)
}

// Sharing returns an ErrSameDevice if the disk at the path with an ordinal would be lost together with another disk that is in use.
func (s *Set) Sharing(i int) error {
	if s.places[i].err != nil {
		return nil
	}
	return sharing(s.found, i, func(k int) bool { return s.places[k].err == nil })
}

// SharedDevice names the device of the error of Sharing, or returns "".
func (s *Set) SharedDevice(i int) string {
	_, device := sharedWith(s.found, i, func(k int) bool { return s.places[k].err == nil })
	return device
}

// Close ends the watches. It waits for no disk.
func (s *Set) Close() {
	for _, p := range s.places {
		p.unwatch()
	}
}

// Refresh looks for disks that have left or come back.
func (s *Set) Refresh(ctx context.Context) {
	for i, p := range s.places {
		if broken := s.Status(i).State.Broken(); !broken {
			p.brokenAt = time.Time{}
		} else if p.lastBroken = time.Now(); p.brokenAt.IsZero() {
			p.brokenAt = p.lastBroken
		}
	}
	// A look lists the directory, which costs too much to do it all the time.
	if !slices.ContainsFunc(s.places, func(p *place) bool { return !p.brokenAt.IsZero() || !p.fast && s.disk(p.disk).Server == "" }) {
		s.Save(ctx)
		return
	}
	s.Look(ctx)
}

// Look reads which disk is at each path now.
func (s *Set) Look(ctx context.Context) {
	s.survey()
	s.take(s.match(s.found, func(int, disk.Absence) bool { return false }))
	s.renewSetBack()
	s.Save(ctx)
}

// Save writes the layout to the disks that lack it, and returns the error of each. A disk that fails keeps an older revision.
func (s *Set) Save(ctx context.Context) []error {
	if !bytes.Equal(encode(&s.Layout, ""), s.saved) {
		s.Revision++
		s.saved = encode(&s.Layout, "")
	}
	var due []*place
	writes := map[*place]func() error{}
	errs := make([]error, len(s.places))
	for i, p := range s.places {
		if errs[i] = p.err; p.err != nil || p.revision == s.Revision && s.hasSecret(i) {
			continue
		}
		if p.watch != nil && !p.watch.Status().State.Writable() {
			errs[i] = errors.New(p.watch.Status().Reason)
			continue
		}
		id, adopt, layout, own := p.disk, p.adopt, s.clone(), s.secret // a write that hangs outlives this call
		due, writes[p] = append(due, p), func() error { return write(p.path, id, layout, own, adopt) }
	}
	for k, err := range onEach(due, patience, disk.ErrHung, func(p *place) error { return writes[p]() }) {
		p := due[k]
		i := slices.Index(s.places, p)
		if errs[i] = err; err == nil {
			p.revision, p.adopt = s.Revision, false
			s.found[i].file, s.found[i].secret = &file{Disk: p.disk, layout: *s.clone()}, s.secret
		} else if p.adopt {
			p.err = err
		}
	}
	for _, p := range s.places {
		if p.watch == nil && p.err == nil {
			p.startWatch(ctx)
		}
	}
	return errs
}

func (p *place) startWatch(ctx context.Context) {
	id, probe := p.disk, disk.Probe(vfs.OS, p.path, FileName)
	p.watch = disk.NewWatch(disk.Config{Progress: disk.DeviceProgress(p.path), Idle: disk.DeviceIdle(p.path), Probe: func(depth disk.Depth) error {
		if err := Check(p.path, id); err != nil {
			return err
		}
		usage, full := disk.CheckSpace(vfs.OS, p.path)
		p.usage.Store(&usage)
		p.readable.Store(disk.OthersCanRead(p.path, FileName))
		return errors.Join(probe(depth), full)
	}})
	// A disk may begin to hang while the server stops, so the watch lasts until Close.
	ctx, p.stopWatch = context.WithCancel(context.WithoutCancel(ctx))
	go p.watch.Run(ctx) // nobody may wait for a disk that hangs
}

// At returns the id of the disk at the path with an ordinal, or "" if no server may start there.
func (s *Set) At(i int) string {
	if p := s.places[i]; p.err == nil {
		return p.disk
	}
	return ""
}

// IsRelocated reports whether the layout on the disks has another path for the disk at the path with an ordinal.
func (s *Set) IsRelocated(i int) bool {
	stored, _ := latest(s.found) // Survey has reported that error
	return stored != nil && cmp.Or(stored.disk(s.places[i].disk), &Disk{}).Path != s.places[i].path
}

// Path returns the path with an ordinal.
func (s *Set) Path(i int) string { return s.places[i].path }

// Drives names the drives of the disk that is at the path with an ordinal, or that was there last.
func (s *Set) Drives(i int) string { return cmp.Or(s.disk(s.places[i].disk), &Disk{}).Drives }

// HasLeft reports whether the path with an ordinal can be read, and does not lead to a disk of the machine.
func (s *Set) HasLeft(i int) bool { return isAbsence(s.places[i].err) }

// BrokenFor returns for how long the disk at the path with an ordinal has been broken, as far as Refresh has seen.
func (s *Set) BrokenFor(i int) time.Duration {
	if since := s.places[i].brokenAt; !since.IsZero() {
		return time.Since(since)
	}
	return 0
}

// Ordinal returns the path at which a disk is or was last, or -1 if it is not in the list.
func (s *Set) Ordinal(id string) int {
	return slices.IndexFunc(s.places, func(p *place) bool { return id != "" && p.disk == id })
}

// Status returns the state of the disk at the path with an ordinal.
func (s *Set) Status(i int) disk.Status {
	switch p := s.places[i]; {
	case p.err != nil && disk.ProbeState(p.err).Broken():
		return disk.Status{State: disk.ProbeState(p.err), Reason: p.err.Error()}
	case p.err != nil: // such as a new disk that is full
		return disk.Status{State: disk.Failed, Reason: p.err.Error()}
	case p.watch == nil:
		return disk.Status{State: disk.OK}
	default:
		return p.watch.Status()
	}
}

// Removed returns the disks that are no longer in the list.
func (s *Set) Removed() []Disk {
	return slices.DeleteFunc(slices.Clone(s.Disks), func(d Disk) bool { return s.Ordinal(d.ID) >= 0 })
}

// Replace takes the empty directory at the path with an ordinal as a new disk. With force it may be a bare mount point.
func (s *Set) Replace(ctx context.Context, i int, force bool) error {
	s.survey()
	f := &s.found[i]
	var refusal error
	s.take(s.match(s.found, func(k int, doubt disk.Absence) bool {
		if k == i && doubt != "" && !force {
			refusal = fmt.Errorf("%s: %w, so data would fill another file system: mount the new disk, or add -force. A container may need a restart to see a new mount", f.Path, doubt)
		}
		return k == i && refusal == nil
	}))
	s.renewSetBack()
	if err := s.Save(ctx)[i]; refusal == nil && err != nil {
		return fmt.Errorf("%s can't be used: %w", f.Path, err)
	}
	return refusal
}

// Forget gives up a disk that is not there.
func (s *Set) Forget(ctx context.Context, id string) {
	if i := s.Ordinal(id); i >= 0 {
		s.places[i].disk = ""
	}
	s.forget(id)
	s.Save(ctx)
}

// InUse reports whether other processes have all disks that are there. One disk may be held by a process that is stuck in it.
func (s *Set) InUse() bool {
	there := slices.DeleteFunc(slices.Clone(s.places), func(p *place) bool { return p.err != nil || p.fast }) // only a volume server locks its directory
	// The children of a server that was killed need a moment to end.
	for end := time.Now().Add(2 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		locked := onEach(there, time.Second, false, func(p *place) bool {
			lock, err := storage.LockDirectory(vfs.OS, p.path)
			if err == nil {
				_ = lock.Close() // it holds no data
			}
			return errors.Is(err, storage.ErrInUse)
		})
		if all := len(locked) > 0 && !slices.Contains(locked, false); !all || time.Now().After(end) {
			return all
		}
	}
}
