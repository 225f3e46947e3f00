package boltkv

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/disk/reserve"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
)

// ErrInUse says that another process has the store open.
var ErrInUse = errors.New("another filer uses it: stop that or choose another directory")

// FileName is the name of the bbolt file in the engine's directory.
const FileName = "filer.db"

// Engine is a kv.Engine on one bbolt file and its logs.
type Engine struct {
	cfg             config
	dir             string
	inUse           atomic.Pointer[file] // see file
	feed            *kv.Feed
	reserve         *reserve.File
	changes         chan *change
	tasks           chan func() // for the committer
	flushed         chan error  // the outcome of writing the frozen generation
	hasContentSpace atomic.Bool
	budgeted        atomic.Int64  // see budgetedBytes
	fileBytes       atomic.Int64  // see FileBytes
	lockout         atomic.Uint64 // the format that keeps older releases out: see Raised
	writes          logWrites
	scrubber        scrubber
	suspicion       suspicion

	life    context.Context // ended by Close
	end     context.CancelFunc
	once    sync.Once
	group   sync.WaitGroup
	upkeep  sync.WaitGroup // the checks and the shrinking, which may wait for readers
	closing error

	// Only the committer changes the state, and it holds mu meanwhile.
	mu sync.RWMutex
	state

	// Only the committer uses these.
	journal  *journal
	lastID   uint64 // may be higher than the last durable id
	flushing bool
	space    space
	proposed *txn // of a Replica: the batch that waits for the group
}

var _ kv.Local = (*Engine)(nil)

// state is what a reader needs.
type state struct {
	db       *file       // only shrinking replaces it, while no flush runs
	kv.Point             // of the last durable commit
	active   *generation // the commits in the current log
	frozen   *generation // the commits that are being written into the file; nil if there are none
	floors   *floors
}

// config is what tests and benchmarks change.
type config struct {
	disk         vfs.FS // holds the logs
	log          *slog.Logger
	logBytes     int64
	reserveBytes int64         // 0: no reserve, and additions are tried however full the disk is
	listed       int           // with at most this many free pages, every transaction of the file writes the free list
	startCheck   time.Duration // how long Open checks the file
	scrubEvery   time.Duration // 0: no scrub
	shrinkEvery  time.Duration // 0: the file never shrinks
	oldFormat    bool          // new files get no checksums, and old ones are not migrated
	plain        bool          // no logs: each update is a transaction of the file
	noSync       bool          // the file's transactions need not survive a crash of the machine
	// propose is not nil in a Replica.
	propose func(record []byte) error
	// stalled returns a channel that is closed while a commit of a Replica may wait for ever. It may be nil.
	stalled func() <-chan struct{}
	// takeTurn is Group.TakeTurn. It is nil without a group.
	takeTurn func(context.Context) bool
	// fault is called before a generation is written into the file, and with nil before each step of a migration or of a compact copy.
	fault func(*generation) error
}

// Open opens the engine in a directory, which is created if necessary. A file of an older release is migrated first, if that is possible.
func Open(dir string, log *slog.Logger) (*Engine, error) {
	return openWith(dir, usualConfig(log))
}

func usualConfig(log *slog.Logger) config {
	return config{disk: vfs.OS, log: log, logBytes: logBytes, reserveBytes: reserveBytes, listed: listedPages,
		startCheck: startCheckTime, scrubEvery: scrubInterval, shrinkEvery: shrinkInterval}
}

// OpenPlain opens an engine that makes each update one transaction of the file, without logs. It is a baseline for benchmarks.
func OpenPlain(dir string) (*Engine, error) {
	return openWith(dir, config{disk: vfs.OS, logBytes: logBytes, listed: listedPages, plain: true})
}

func openWith(dir string, cfg config) (*Engine, error) {
	if cfg.log == nil {
		cfg.log = slog.New(slog.DiscardHandler)
	}
	if cfg.propose == nil && IsReplica(dir) {
		return nil, fmt.Errorf("open %s: %w", dir, ErrReplica)
	}
	if err := makeDir(cfg.disk, dir); err != nil {
		return nil, fmt.Errorf("create the store's directory: %w", err)
	}
	db, err := openFile(filepath.Join(dir, FileName), cfg, newHeader())
	if err != nil {
		return nil, withAdvice(err)
	}
	_ = os.Remove(db.path + compactSuffix) // a crash may have left it. It only takes space, and the next copy tries again
	e := &Engine{cfg: cfg, dir: dir, changes: make(chan *change, maxBatch), flushed: make(chan error, 1), tasks: make(chan func()),
		reserve: reserve.New(cfg.disk, filepath.Join(dir, reserveName), cfg.reserveBytes)}
	e.use(db)
	e.scrubber = scrubber{cfg: &e.cfg, dir: dir, file: e.file}
	e.suspicion = suspicion{cfg: &e.cfg, file: e.file, raised: make(chan error, 1)}
	if err := e.recover(); err != nil {
		return nil, withAdvice(errors.Join(err, e.db.Close()))
	}
	e.feed = kv.NewFeed(e.Position)
	e.life, e.end = context.WithCancel(context.Background())
	if err := e.findRaised(); err != nil {
		e.end()
		return nil, errors.Join(err, e.journal.close(), e.db.Close())
	}
	e.lookAtSpace()
	e.group.Go(e.commit)
	e.upkeep.Go(func() { e.suspicion.run(e.life) })
	if cfg.scrubEvery > 0 {
		e.upkeep.Go(func() { e.scrubber.run(e.life) })
	}
	if cfg.shrinkEvery > 0 && e.HasChecksums() {
		e.upkeep.Go((&shrinker{Engine: e}).run)
	}
	return e, nil
}

// recover checks the file, replays the logs into it, and migrates it.
func (e *Engine) recover() (err error) {
	e.db.checkFor(e.cfg.startCheck)
	h, err := e.db.header()
	if err != nil {
		return err
	}
	e.scrubber.load(&h)
	if e.journal, err = openJournal(e.cfg.disk, e.dir, h.salt); err != nil {
		return err
	}
	if e.active, err = e.journal.replay(h.Point); err == nil && e.active.Position > h.Position {
		// A full or damaged file does not accept the changes. They stay in the logs and in memory, where reads find them.
		if err = e.drain(); reserve.IsNoSpace(err) || errors.Is(err, store.ErrDamaged) {
			err = nil
		}
	}
	if err == nil && !e.HasChecksums() && !e.cfg.oldFormat {
		err = e.migrate()
	}
	if err != nil {
		return errors.Join(err, e.journal.close())
	}
	e.Point, e.lastID, e.floors = e.active.Point, e.active.LastID, &floors{}
	return nil
}

// withAdvice adds what to do about a file that is too damaged to open.
func withAdvice(err error) error {
	if !errors.Is(err, store.ErrDamaged) {
		return err
	}
	return fmt.Errorf("%w: restore the directory from a backup, or save the intact data with weed filer.check", err)
}

// makeDir creates a directory and its parents durably, because a crash that loses a directory also loses its files.
func makeDir(disk vfs.FS, dir string) error {
	above := []string{filepath.Dir(dir)} // always: the process that created dir may have crashed before its sync
	for at := dir; ; at = filepath.Dir(at) {
		if _, err := disk.Stat(at); !errors.Is(err, os.ErrNotExist) {
			break
		}
		above = append(above, filepath.Dir(at))
	}
	if err := disk.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	for i, parent := range above {
		// The parent of an existing directory may belong to another user.
		if err := disk.SyncDir(parent); err != nil && (i > 0 || !errors.Is(err, os.ErrPermission)) {
			return err
		}
	}
	return nil
}

// file returns the file that is in use, for callers other than the committer. It takes no lock, because a reader may hold mu on a disk that hangs.
func (e *Engine) file() *file { return e.inUse.Load() }

// use makes a file the file that is in use.
func (e *Engine) use(db *file) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.db = db
	e.inUse.Store(db)
}

// HasChecksums reports whether the file has the current format. If not, older releases can still open and change it.
func (e *Engine) HasChecksums() bool { return !e.file().legacy }

// Update implements kv.Engine.
func (e *Engine) Update(ctx context.Context, cost kv.Cost, write func(kv.Txn) error) error {
	if err := e.admitCall(ctx); err != nil {
		return err
	}
	stalled := e.groupStall()
	select {
	case <-stalled: // the change must not wait in the queue, and take effect much later
		return ErrStalled
	default:
	}
	c := &change{Cost: cost, write: write, done: make(chan struct{})}
	select {
	case e.changes <- c:
	case <-stalled:
		return ErrStalled
	case <-e.life.Done():
		return store.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case <-c.done:
		return c.err
	case <-stalled:
		return ErrStalled
	case <-ctx.Done():
		return ctx.Err()
	case <-e.life.Done():
	}
	e.group.Wait() // the committer finishes what it has accepted
	select {
	case <-c.done:
		return c.err
	default:
		return store.ErrClosed
	}
}

// groupStall returns a channel that is closed while the group can't commit here. Without a group it is nil.
func (e *Engine) groupStall() <-chan struct{} {
	if e.cfg.stalled == nil {
		return nil
	}
	return e.cfg.stalled()
}

func (e *Engine) admitCall(ctx context.Context) error {
	select {
	case <-e.life.Done():
		return store.ErrClosed
	default:
		return ctx.Err()
	}
}

// Latest implements kv.Local.
func (e *Engine) Latest() kv.Point {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return e.Point
}

// Changes implements kv.Local. The feed starts at the position that Open has found.
func (e *Engine) Changes(ctx context.Context, after uint64) ([]kv.Commit, error) {
	return e.feed.Changes(ctx, after)
}

// Close implements kv.Engine.
func (e *Engine) Close() error {
	e.once.Do(func() {
		e.end()
		e.group.Wait()
		e.feed.Close()
		if e.upkeep.Wait(); e.db.isScrubbing() && e.db.knownDamage() == nil {
			e.scrubber.save() // after the last flush, so that the sum fits the file
		}
		e.closing = errors.Join(e.closing, e.db.finish(), e.journal.close(), e.db.Close())
	})
	return e.closing
}
