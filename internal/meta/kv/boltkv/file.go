package boltkv

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"
	boltErrors "go.etcd.io/bbolt/errors"

	"weed/filer/store"
	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
)

const (
	lockWait    = 2 * time.Second // a stopping filer frees its port first, and then writes the logs into the file
	mappedBytes = 256 << 20       // address space for the file to grow into: a new mapping makes bbolt copy its transaction
	// maxIdleSnapshots bounds the pool. A read is short, so there are about as many at once as processors.
	maxIdleSnapshots = 64
)

// file is the bbolt file. It changes only when a log is full, so readers share its read transactions through a pool.
type file struct {
	*bbolt.DB
	path      string
	raw       *os.File // the descriptor that bbolt uses
	unmapped  vfs.File // for reads by system calls, which then fail only at the bad page itself
	mapping   mapping
	pageBytes uint64
	legacy    bool // the file's format has no checksums
	listed    int  // see config

	layout    atomic.Pointer[layout] // the newest that was read
	damage    atomic.Pointer[error]  // the first damage that was found
	misplaced atomic.Pointer[error]  // damage after which a row with right checksums may still be outdated
	orphan    atomic.Uint64          // in a legacy file, the id of a directory that has rows but does not exist
	checking  chan struct{}          // holds a token while check runs
	// syncName makes the file's name durable. It is nil unless that has failed when the file replaced another file.
	syncName atomic.Pointer[func() error]
	// A bad sector may take seconds to fail, so it is not read again.
	badMeta  atomic.Pointer[error]
	badPages sync.Map    // has the ids as keys
	mayFault atomic.Bool // a page of the mapping is known to be unreadable

	stepping sync.Mutex // held by a flush, and by a step of a pass or of a copy
	passes   [passes]pass
	copy     *compactCopy // nil unless the file is being shrunk
	replaced bool         // by its copy

	mu      sync.Mutex
	uses    uint64 // calls of borrow
	idle    []*snapshot
	writers int    // calls of Update and Close in flight
	writes  uint64 // such calls that have ended
}

// openFile opens the file for writing. A new file begins with the given header.
func openFile(path string, cfg config, first header) (*file, error) {
	f, err := openBolt(path, bbolt.Options{NoSync: cfg.noSync, FreelistType: bbolt.FreelistMapType, InitialMmapSize: mappedBytes})
	if err != nil {
		return nil, err
	}
	f.listed, f.legacy = cfg.listed, cfg.oldFormat
	if err := f.prepare(first); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func openBolt(path string, opts bbolt.Options) (*file, error) {
	return openBoltOr(path, opts, func(f *file) (*os.File, error) { return nil, f.knownDamage() })
}

// openBoltOr calls instead if a meta page has a bad sector. bbolt gets the file that instead returns.
func openBoltOr(path string, opts bbolt.Options, instead func(*file) (*os.File, error)) (*file, error) {
	f := &file{path: path, checking: make(chan struct{}, 1)}
	opts.Timeout = lockWait
	opts.OpenFile = func(name string, flag int, perm os.FileMode) (_ *os.File, err error) {
		if f.raw, err = os.OpenFile(name, flag, perm); err == nil {
			f.unmapped, err = vfs.OS.OpenFile(name, os.O_RDONLY, 0)
		}
		switch {
		case err != nil || f.checkMetaPages() == nil:
			return f.raw, err
		case badsector.HasWriter(name):
			return nil, boltErrors.ErrTimeout
		}
		return instead(f)
	}
	err := f.guard(func() (err error) {
		f.DB, err = bbolt.Open(path, 0o640, &opts)
		return err
	})
	if err != nil && f.unmapped != nil {
		_, _ = f.unmapped.Close(), f.raw.Close() // bbolt has closed raw, unless it has panicked or never got it
	}
	switch {
	case errors.Is(err, boltErrors.ErrTimeout):
		return nil, fmt.Errorf("open %s: %w", path, ErrInUse)
	case errors.Is(err, store.ErrDamaged):
		return nil, err
	// Every release writes the same version of bbolt's format, and bbolt compares the version before the checksum. So another version is damage.
	case errors.Is(err, boltErrors.ErrInvalid), errors.Is(err, boltErrors.ErrChecksum), errors.Is(err, boltErrors.ErrVersionMismatch),
		err != nil && strings.HasPrefix(err.Error(), "file size too small"):
		return nil, f.damaged(fmt.Sprintf("its first pages can't be read (%v)", err))
	case err != nil:
		return nil, fmt.Errorf("open %s: %w", path, vfs.ExplainMapping(err))
	}
	// The process that held the lock may have replaced the file by a copy.
	opened, err := f.raw.Stat()
	if named, _ := os.Stat(path); err != nil || !os.SameFile(opened, named) {
		return nil, errors.Join(fmt.Errorf("open %s: %w", path, ErrInUse), err, f.Close())
	}
	f.pageBytes = uint64(f.Info().PageSize)
	return f, nil
}

// damaged records damage and returns its error. After the first damage the file accepts no changes.
func (f *file) damaged(what string) error {
	return f.note(fmt.Errorf("%w: %s: %s", store.ErrDamaged, f.path, what))
}

// note returns err, and remembers it if it is the first damage.
func (f *file) note(err error) error {
	if err != nil && errors.Is(err, store.ErrDamaged) {
		first := err
		f.damage.CompareAndSwap(nil, &first)
	}
	return err
}

// distrust is like damaged, for rows that have right checksums but may be outdated. From then on no row is served.
func (f *file) distrust(what string) error {
	err := f.damaged(what)
	f.misplaced.CompareAndSwap(nil, &err)
	return err
}

func (f *file) knownDamage() error { return errorIn(&f.damage) }

func errorIn(p *atomic.Pointer[error]) error {
	if err := p.Load(); err != nil {
		return *err
	}
	return nil
}

// guard runs do, which reads the file's mapping or parses its values. Damage makes such code panic or fault.
func (f *file) guard(do func() error) (err error) {
	if reason := badsector.Guard(func() { err = do() }); reason != nil {
		return f.unreadable(reason)
	}
	return err
}

// unreadable records the reason of a panic as damage.
func (f *file) unreadable(reason any) error {
	if isFault(reason) {
		f.mayFault.Store(true)
	}
	return f.damaged(fmt.Sprintf("a page or a row can't be read (%v)", reason))
}

// isFault reports whether the reason of a panic is a page of the mapping that can't be read.
func isFault(reason any) bool {
	_, hasAddress := reason.(interface{ Addr() uintptr })
	return hasAddress
}

func (f *file) checkMetaPages() error {
	if f.badMeta.Load() == nil {
		if err := badsector.CheckMetaPages(f.raw); err != nil {
			f.badMeta.Store(new(f.damaged(err.Error())))
		}
	}
	return errorIn(&f.badMeta)
}

// begin starts a transaction of bbolt.
func (f *file) begin(writable bool) (tx *bbolt.Tx, err error) {
	if err := f.checkMetaPages(); err != nil {
		return nil, err
	}
	err = f.guard(func() (err error) {
		tx, err = f.Begin(writable)
		return err
	})
	return tx, err
}

// inspect lets do read a snapshot of the file, without the changes that are only in the logs.
func (f *file) inspect(do func(*snapshot) error) error {
	s, err := f.borrow()
	if err != nil {
		return err
	}
	defer f.giveBack(s)
	return f.guard(func() error { return do(s) })
}

func (f *file) header() (h header, err error) {
	err = f.inspect(func(s *snapshot) error {
		h = s.header
		return nil
	})
	return h, err
}

// borrow returns a snapshot that shows every Update that has ended.
func (f *file) borrow() (*snapshot, error) {
	f.mu.Lock()
	f.uses++
	if last := len(f.idle) - 1; last >= 0 {
		s := f.idle[last]
		f.idle = f.idle[:last]
		f.mu.Unlock()
		return s, nil
	}
	writes := f.writes
	f.mu.Unlock()
	tx, err := f.begin(false)
	if err != nil {
		return nil, err
	}
	s := &snapshot{db: f, tx: tx, writes: writes, layout: f.layout.Load()}
	if s.layout == nil || s.txid != tx.ID() {
		if s.layout, err = f.readLayout(tx); err != nil {
			s.end()
			return nil, err
		}
		f.layout.Store(s.layout)
	}
	return s, nil
}

func (f *file) useCount() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.uses
}

// giveBack ends the use of a snapshot and of all values that it has returned.
func (f *file) giveBack(s *snapshot) {
	f.mu.Lock()
	keep := f.writers == 0 && s.writes == f.writes && len(f.idle) < maxIdleSnapshots
	if keep {
		f.idle = append(f.idle, s)
	}
	f.mu.Unlock()
	if !keep {
		s.end()
	}
}

// Update runs a transaction of bbolt.
func (f *file) Update(do func(*bbolt.Tx) error) error {
	// A crash could still bring the replaced file back. The logs must keep every change that the replaced file lacks.
	if syncName := f.syncName.Load(); syncName != nil {
		if err := (*syncName)(); err != nil {
			return err
		}
		f.syncName.Store(nil)
	}
	return f.write(func() error {
		tx, err := f.begin(true)
		if err != nil {
			return err
		}
		// After a panic, bbolt's own Update reads the list of free pages again. If that is the bad page, it never releases its lock.
		defer tx.Rollback() //nolint:errcheck // it fails only if the transaction has ended
		return f.guard(func() error {
			if err := do(tx); err != nil {
				return err
			}
			return tx.Commit()
		})
	})
}

// Close waits for all snapshots, and closes the file.
func (f *file) Close() error {
	defer f.unmapped.Close()
	return errors.Join(f.write(f.DB.Close), f.mapping.close())
}

// write keeps no idle snapshot while do runs: bbolt waits for all transactions before it maps a longer file, or closes it.
func (f *file) write(do func() error) error {
	f.mu.Lock()
	f.writers++
	idle := f.idle
	f.idle = nil
	f.mu.Unlock()
	for _, s := range idle {
		s.end()
	}
	err := do()
	f.mu.Lock()
	f.writers--
	f.writes++
	f.mu.Unlock()
	return err
}
