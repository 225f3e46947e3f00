package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/task/idlock"
	"weed/replica/link"
	"weed/replication"
	"weed/storage"
	"weed/storage/upkeep"
)

// Masters is who decides on configurations.
type Masters interface {
	// Configure asks for a configuration in the place of that of the epoch before. It returns the one in force then,
	// be it that or another; after an error it may come about or not.
	Configure(ctx context.Context, v blob.VolumeID, c replication.Config) (replication.Config, error)
}

// Links carries messages to other servers. They may be lost.
type Links interface {
	Send(to replication.Server, frames ...link.Frame)
}

// Config tells how a Set works.
type Config struct {
	Self    replication.Server
	Former  replication.Server // that held the volumes before it was split, "" for none
	Life    uint64             // of this process, higher than those before: see replication.NewLeases. 0 takes the time
	Links   Links
	Masters Masters
	Logger  *slog.Logger
	// Lease is how long servers promise each other to wait before they leave each other out; 3 s by default.
	Lease time.Duration
	// GiveUp bounds how long an operation waits to be settled; 10 s by default.
	GiveUp time.Duration
	// Changed is told of volumes of which the masters should hear.
	Changed func(blob.VolumeID)
	// Cluster returns the id of the server's cluster, which members store with their history: see StoredHistory. It may be nil.
	Cluster func() string
	// MoveTurn waits until the disk of a directory has time for so many bytes of a move. It may be nil.
	MoveTurn func(ctx context.Context, dir string, bytes int) error
}

// ticksPerLease is how often a group looks at its clock.
const ticksPerLease = 10

// Set is the volumes of one server, each with its writer, and the server's part in the groups of those that have other copies.
// It hides those methods of its Store that would give out a volume without its writer.
type Set struct {
	*storage.Store
	cfg    Config
	born   time.Time
	leases *replication.Leases
	asking chan struct{} // bounds the calls to masters under way

	// No lock that all volumes need is held while a turn or a disk is waited for.
	changing sync.RWMutex                // held for reading while a volume is created, joined, replaced or removed, and for writing by Close
	ids      idlock.Locks[blob.VolumeID] // the same for one volume

	mu         sync.Mutex // guards departures, rewriting, and changes of volumes
	volumes    atomic.Pointer[map[blob.VolumeID]*Volume]
	departures map[blob.VolumeID]departure
	rewriting  map[string]*Volume // is being compacted or moved, by its directory

	admitting sync.Mutex   // held by Admit, which locks many ids
	rewrites  sync.RWMutex // held for reading by each compaction and move

	readyMu sync.Mutex                       // guards ready
	ready   map[replication.Server][]*Member // those that have got something since the last Flush

	callsMu sync.Mutex      // guards the beginning of calls against their end
	ctx     context.Context // of calls to masters
	stop    context.CancelFunc
	calls   sync.WaitGroup

	stopSync chan struct{}
	syncDone chan struct{}
}

// OpenStore is storage.OpenStore, a few volumes at a time: loading is bound by the processor.
func OpenStore(fsys vfs.FS, dirs []storage.Directory, cfg storage.Config) (*storage.Store, error) {
	opening, err := storage.BeginOpen(fsys, dirs, cfg)
	if err != nil {
		return nil, err
	}
	var loaders sync.WaitGroup
	for range 4 {
		loaders.Go(opening.Load)
	}
	loaders.Wait()
	return opening.Store(), nil
}

// NewSet gives the volumes of a store their writers. Each has one copy until it joins a group. Close ends the writers, and closes
// the store.
func NewSet(store *storage.Store, cfg Config) *Set {
	if cfg.Lease <= 0 {
		cfg.Lease = 3 * time.Second
	}
	if cfg.GiveUp <= 0 {
		cfg.GiveUp = 10 * time.Second
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	s := &Set{Store: store, cfg: cfg, born: time.Now(), asking: make(chan struct{}, 64), ready: map[replication.Server][]*Member{},
		departures: map[blob.VolumeID]departure{}, stopSync: make(chan struct{}), syncDone: make(chan struct{})}
	s.leases = replication.NewLeases(cmp.Or(cfg.Life, uint64(s.born.UnixNano())), replication.Times{Lease: cfg.Lease}, s.now())
	s.leases.SetFormer(cfg.Former)
	s.ctx, s.stop = context.WithCancel(context.Background())
	volumes := map[blob.VolumeID]*Volume{}
	s.volumes.Store(&volumes)
	for _, status := range store.Volumes() {
		if v, ok := store.Volume(status.ID); ok {
			volumes[status.ID] = Serve(v)
		}
	}
	go s.syncLoop()
	return s
}

// Rejoin has those volumes that were members of a group go on as such, from what they kept. One that is to have several copies
// and kept nothing, because its .meta was lost or left behind, is outside its group until it is told better.
func (s *Set) Rejoin() error {
	for _, v := range *s.volumes.Load() {
		unlock := s.lock(v.ID())
		err := s.rejoin(v)
		if unlock(); err != nil {
			return err
		}
	}
	return nil
}

func (s *Set) rejoin(v *Volume) error {
	if v.Kept() == nil && v.Placement().Copies() == 1 || v.ColumnState() != nil {
		return nil
	}
	_, err := s.join(v, nil)
	return err
}

// lock begins a change of one volume.
func (s *Set) lock(id blob.VolumeID) (unlock func()) {
	s.changing.RLock()
	unlockID := s.ids.Lock(id)
	return func() {
		unlockID()
		s.changing.RUnlock()
	}
}

// Volume finds a volume. It takes no lock.
func (s *Set) Volume(id blob.VolumeID) (*Volume, bool) {
	v, ok := (*s.volumes.Load())[id]
	return v, ok
}

// Create is storage.Store.Create. The volume has one copy until it joins a group.
func (s *Set) Create(id blob.VolumeID, collection string, placement blob.Placement, ttl blob.TTL) (*Volume, error) {
	return s.CreateCopy(id, collection, placement, ttl, 0, 0)
}

// CreateCopy is storage.Store.CreateCopy.
func (s *Set) CreateCopy(id blob.VolumeID, collection string, placement blob.Placement, ttl blob.TTL, revision uint16, bytes uint64) (*Volume, error) {
	return s.create(id, func() (*storage.Volume, error) {
		return s.Store.CreateCopy(id, collection, placement, ttl, revision, bytes)
	})
}

// CreateInReserve is storage.Store.CreateInReserve.
func (s *Set) CreateInReserve(id blob.VolumeID, collection string, placement blob.Placement, ttl blob.TTL, revision uint16, bytes uint64) (*Volume, error) {
	return s.create(id, func() (*storage.Volume, error) {
		return s.Store.CreateInReserve(id, collection, placement, ttl, revision, bytes)
	})
}

func (s *Set) create(id blob.VolumeID, create func() (*storage.Volume, error)) (*Volume, error) {
	defer s.lock(id)()
	made, err := create()
	if err != nil {
		return nil, err
	}
	v := Serve(made)
	s.replace(func(m map[blob.VolumeID]*Volume) { m[id] = v })
	return v, nil
}

// CreateOutside serves the empty copy that create adds to the store. A primary is going to fill that copy, so it begins outside of its
// group. Otherwise readers would take it for the only copy, and would be told that its blobs do not exist.
func (s *Set) CreateOutside(id blob.VolumeID, create func(*storage.Store) (*storage.Volume, error)) (*Volume, error) {
	defer s.lock(id)()
	made, err := create(s.Store)
	if err != nil {
		return nil, err
	}
	if made.Placement().Copies() == 1 { // with anything kept, a restart does not take it for the only copy either
		if err := made.Log().Save([]byte("{}"), false); err != nil {
			return nil, errors.Join(err, s.Store.Delete(id, made.Collection()))
		}
	}
	v := Serve(made)
	_, err = s.join(v, nil)
	s.replace(func(m map[blob.VolumeID]*Volume) { m[id] = v })
	return v, err
}

// Import is storage.Store.Import.
func (s *Set) Import(id blob.VolumeID, collection string, bytes uint64, write func(storage.Files) error) (*Volume, error) {
	made, err := s.Store.Import(id, collection, bytes, write)
	if err != nil {
		return nil, err
	}
	defer s.lock(id)()
	select {
	case <-s.stopSync: // Close has closed the volume
		return nil, storage.ErrClosed
	default:
	}
	v := Serve(made)
	s.replace(func(m map[blob.VolumeID]*Volume) { m[id] = v })
	return v, nil
}

// Delete has a volume leave its group, and removes its files. Errors are those of storage.Store.Delete.
func (s *Set) Delete(id blob.VolumeID, collection string) error {
	defer s.lock(id)()
	return s.delete(id, collection)
}

func (s *Set) delete(id blob.VolumeID, collection string) error {
	v, ok := s.Volume(id)
	if ok && v.Collection() == collection {
		s.replace(func(m map[blob.VolumeID]*Volume) { delete(m, id) })
		if m := v.Member(); m != nil {
			m.leave()
		}
		v.Stop()
	}
	return s.Store.Delete(id, collection)
}

// Reopen is storage.Store.Reopen. The volume takes its part in its group again.
func (s *Set) Reopen(id blob.VolumeID) (*Volume, error) {
	return s.reopen(id, (*Volume).DamagedWhenOpened, s.Store.Reopen)
}

// reopen ends the writer of a volume that is due for it, and serves what open returns. Any other one is storage.ErrNoVolume.
func (s *Set) reopen(id blob.VolumeID, due func(*Volume) bool, open func(blob.VolumeID) (*storage.Volume, error)) (*Volume, error) {
	defer s.lock(id)()
	before, ok := s.Volume(id)
	if !ok || !due(before) {
		return nil, fmt.Errorf("reopen volume %d: %w", id, storage.ErrNoVolume)
	}
	before.Stop()
	again, openErr := open(id)
	if again == nil {
		return nil, openErr
	}
	// Until here reads still meet the member that has failed, which answers none.
	v := Serve(again)
	var err error
	if before.Member() != nil {
		before.Member().retire()
		_, err = s.join(v, nil)
	} else if v.Directory() != before.Directory() { // a read-only disk may have kept it out of its group
		err = s.rejoin(v)
	}
	s.replace(func(m map[blob.VolumeID]*Volume) { m[id] = v })
	return v, errors.Join(openErr, err)
}

// Compact compacts a volume; one at a time, as several directories may be on one disk.
func (s *Set) Compact(v *Volume, o upkeep.CompactOptions) (upkeep.Compacted, error) {
	done, ok := s.beginRewrite(v)
	if !ok {
		return upkeep.Compacted{}, fmt.Errorf("volume %d: %w", v.ID(), storage.ErrCompacting)
	}
	defer done()
	return v.Keeper.Compact(o)
}

// beginRewrite admits one compaction or move at a time in each directory. Work on a broken disk may never end, so it holds up no other volume.
func (s *Set) beginRewrite(v *Volume) (done func(), ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	dir := v.Directory()
	if other := s.rewriting[dir]; other == v || other != nil && other.ReadOnly()&storage.CauseDisk == 0 || !s.rewrites.TryRLock() {
		return nil, false
	}
	if s.rewriting == nil {
		s.rewriting = map[string]*Volume{}
	}
	s.rewriting[dir] = v
	return func() {
		s.rewrites.RUnlock()
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.rewriting[dir] == v {
			delete(s.rewriting, dir)
		}
	}, true
}

// Close ends all writers after they have decided what waits, and closes the store.
func (s *Set) Close() error {
	s.changing.Lock()
	select {
	case <-s.stopSync:
	default:
		close(s.stopSync)
	}
	<-s.syncDone
	unsaved := s.saveUnlinked()
	var closing errgroup.Group
	closing.SetLimit(16) // each waits for a few syncs
	for _, v := range *s.volumes.Load() {
		closing.Go(v.Close)
	}
	_ = closing.Wait() // the store reports all errors
	s.changing.Unlock()
	s.rewrites.Lock() // until one that was under way has removed its files
	defer s.rewrites.Unlock()
	return errors.Join(unsaved, s.Store.Close())
}

// syncLoop serves storage.SyncInterval.
func (s *Set) syncLoop() {
	defer close(s.syncDone)
	every := s.SyncEvery()
	if every == 0 {
		return
	}
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	var syncs sync.WaitGroup
	defer syncs.Wait()
	var busy sync.Map // a volume of each directory that is being synced. Each has its own goroutine, because another disk may hang
	for {
		select {
		case <-s.stopSync:
			return
		case <-ticker.C:
		}
		byDirectory := map[string][]*Volume{}
		for _, v := range *s.volumes.Load() {
			byDirectory[v.Directory()] = append(byDirectory[v.Directory()], v)
		}
		for dir, volumes := range byDirectory {
			// A sync of a broken disk may never end, and another disk may have taken its path.
			if first, is := busy.Load(dir); is && first.(*Volume).ReadOnly()&storage.CauseDisk == 0 {
				continue
			}
			volumes = slices.DeleteFunc(volumes, func(v *Volume) bool { return v.ReadOnly()&storage.CauseDisk != 0 })
			if len(volumes) == 0 {
				continue
			}
			busy.Store(dir, volumes[0])
			syncs.Go(func() {
				defer busy.CompareAndDelete(dir, volumes[0])
				for _, v := range volumes {
					if err := v.Sync(); err != nil {
						s.cfg.Logger.Error("volume can't be synced", "error", err)
					}
				}
			})
		}
	}
}

// now is never zero, which stands for never in package replication.
func (s *Set) now() replication.Instant { return time.Since(s.born) + 1 }

// Run lets time pass until ctx ends. Then it tells the others that this server serves nothing any more.
func (s *Set) Run(ctx context.Context) {
	tick := time.NewTicker(s.cfg.Lease / ticksPerLease)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			s.callsMu.Lock()
			s.stop()
			s.callsMu.Unlock()
			s.calls.Wait()
			return
		case <-tick.C:
		}
		now := s.now()
		for _, v := range *s.volumes.Load() {
			if m := v.Member(); m != nil && m.needsTick(now) && !v.Post(m.tick) && int64(now) > v.movingUntil.Load() {
				m.retire()
			}
			if v.unflushed.CompareAndSwap(true, false) {
				v.Post(func() { v.log.Flush(true) })
			}
		}
		s.resignDeparted(now)
		s.sendLetters(s.leases.Tick(now))
	}
}

// call runs a function beside the caller, unless Run is about to end.
func (s *Set) call(f func()) {
	s.callsMu.Lock()
	defer s.callsMu.Unlock()
	if s.ctx.Err() == nil {
		s.calls.Go(f)
	}
}

// Release tells the other servers that this one serves nothing any more, so that they need not wait for its
// promises to run out. No volume may be read or written here after that.
func (s *Set) Release() {
	for _, v := range *s.volumes.Load() {
		if m := v.Member(); m != nil {
			m.phase.CompareAndSwap(serving, released)
		}
	}
	s.sendLetters(s.leases.Release())
}

func (s *Set) sendLetters(letters []replication.Letter) {
	for i := range letters {
		s.cfg.Links.Send(letters[i].To, link.Frame{Lease: &letters[i].Message})
	}
}

// Join makes a volume one of a group: a new group whose first configuration is given, or the one that it kept. One that kept
// nothing is outside its group until a primary brings it to its log. A volume that is a member stays that. It may serve
// meanwhile: from one batch to the next other servers have a say.
func (s *Set) Join(v *Volume, first *replication.Config) (*Member, error) {
	if m := v.Member(); m != nil && m.phase.Load() != retired {
		return m, nil
	}
	if v.ReadOnly()&storage.CauseDisk != 0 {
		// Its turn may be stuck, and the caller serves other volumes too. A copy that others have replaced must still learn that.
		if first == nil && !v.joinsLate.Swap(true) {
			s.call(func() {
				defer s.lock(v.ID())()
				_, _ = s.join(v, nil) // it fails only for a volume that is closed
			})
		}
		return nil, fmt.Errorf("volume %d: %w", v.ID(), v.Unwritable())
	}
	defer s.lock(v.ID())()
	return s.join(v, first)
}

func (s *Set) join(v *Volume, first *replication.Config) (*Member, error) {
	if err := v.CheckOrdinary(); err != nil {
		return nil, err
	}
	if m := v.Member(); m != nil && m.phase.Load() != retired {
		return m, nil
	}
	if v.evicted.Load() { // another copy may have its place
		return nil, fmt.Errorf("volume %d: %w", v.ID(), storage.ErrClosed)
	}
	s.mu.Lock()
	s.endDeparture(v.ID())
	s.mu.Unlock()
	m := &Member{set: s, v: v, id: v.ID()}
	kept, err := decodeKept(v.Kept())
	if err != nil {
		return nil, fmt.Errorf("what volume %d kept of its replication: %w", m.id, err)
	}
	fresh := first != nil
	if fresh {
		kept = firstDurable(*first)
	}
	return m, m.join(kept, fresh)
}

// firstDurable returns what each member of a new group keeps.
func firstDurable(c replication.Config) replication.Durable {
	return replication.Durable{Config: c, Complete: c.Epoch, History: replication.History{{Epoch: c.Epoch, Start: replication.LogStart}}}
}

func (s *Set) replace(change func(map[blob.VolumeID]*Volume)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := maps.Clone(*s.volumes.Load())
	change(next)
	s.volumes.Store(&next)
}

// Member returns this server's part in the group of a volume, nil if that has one copy or is not here.
func (s *Set) Member(id blob.VolumeID) *Member {
	if v, ok := s.Volume(id); ok {
		return v.Member()
	}
	return nil
}
