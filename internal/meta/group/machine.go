package group

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/cluster/clusterid"
	"weed/internal/meta/capability"
	"weed/internal/meta/format"
	"weed/internal/meta/forward"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kv/raw"
	"weed/internal/meta/kvstore"
	"weed/internal/task/pause"
)

const retryTime = 200 * time.Millisecond // between two tries to apply a commit

// machine implements raftstore.DiskMachine. Its commands are the records of boltkv.
type machine struct {
	dir     string
	opts    store.Options
	log     *slog.Logger
	group   boltkv.Group
	members format.Census
	fault   func(write bool) error // see Config
	life    context.Context        // after its end, a commit that fails is not tried again

	files   atomic.Pointer[files]
	line    atomic.Uint64         // the store that the metadata belongs to, for a status that must not wait for the disk
	stalled atomic.Bool           // a commit waits for the disk
	failure atomic.Pointer[error] // why a commit was not applied; no later commit is

	mu sync.Mutex // held while a commit is applied, and while the files are replaced
}

// files is an open store.
type files struct {
	boltkv.Replica
	backend forward.Backend
}

func (m *machine) open() error {
	r, err := boltkv.OpenReplica(m.dir, m.log, m.group)
	if err != nil {
		return err
	}
	rules := kvstore.New(r, m.opts)
	buckets, _ := rules.Buckets() // never fails
	can := capability.Of(rules)
	can.Checker = r
	m.files.Store(&files{r, forward.Backend{Store: rules, Buckets: buckets, Can: can, Rows: capability.OfBuckets(buckets), Members: m.members,
		Raised: r.Raised, AllowsStripes: r.AllowsStripes}})
	m.readLine()
	return nil
}

func (m *machine) readLine() {
	if text, _, err := m.files.Load().backend.Store.Setting(m.life, raw.SettingCluster); err == nil { // the engine reports damage
		m.line.Store(uint64(clusterid.LineOf(string(text))))
	}
}

func (m *machine) close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.files.Load().Close()
}

// replace closes the store, has change work on its files, and opens it again.
func (m *machine) replace(change func() error) error {
	_ = m.files.Load().Close() // the files are replaced, or else Raft's log has what they lack
	changeErr := change()
	err := m.open()
	if err != nil {
		m.fail(err)
	}
	return errors.Join(changeErr, err)
}

func (m *machine) fail(err error) { m.failure.CompareAndSwap(nil, &err) }

// broken returns why the machine will never apply a commit again, or nil.
func (m *machine) broken() error {
	if err := m.failure.Load(); err != nil {
		return *err
	}
	return m.files.Load().Damage()
}

// Apply waits for a disk that is full or fails, because no later commit can be applied first.
func (m *machine) Apply(record []byte) error {
	defer m.stalled.Store(false)
	for {
		err := m.applyOnce(record)
		switch {
		case err == nil, errors.Is(err, boltkv.ErrStale):
			return err
		case m.broken() != nil:
			m.fail(err)
			return err
		case !m.stalled.Swap(true):
			m.log.Error("the metadata can't be written: this member falls behind until the disk works again", "dir", m.dir, "error", err)
		}
		if !pause.For(m.life, retryTime) {
			m.fail(err)
			return err
		}
	}
}

func (m *machine) applyOnce(record []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.broken(); err != nil {
		return err
	}
	if m.fault != nil {
		if err := m.fault(true); err != nil {
			return err
		}
	}
	err := m.files.Load().Apply(record)
	if err == nil && bytes.Contains(record, []byte(raw.SettingCluster)) { // a record has its keys in plain
		m.readLine()
	}
	return err
}

// probe reads a row. Only its time counts, because the engine itself reports damage.
func (m *machine) probe() {
	_ = m.use(func(f *files) error {
		return f.View(m.life, func(r kv.Reader) error {
			hasNames(r)
			return nil
		})
	})
}

// use lets do work on the open store.
func (m *machine) use(do func(*files) error) error {
	if m.fault != nil {
		if err := m.fault(false); err != nil {
			return err
		}
	}
	return do(m.files.Load())
}

func (m *machine) Position() uint64 { return m.files.Load().Applied() }

func (m *machine) size() int64 { return m.files.Load().FileBytes() }

func (m *machine) Healthy() bool { return !m.stalled.Load() && m.broken() == nil }

func (m *machine) Sync() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.broken(); err != nil {
		return err
	}
	return m.files.Load().Sync()
}

func (m *machine) Send(ctx context.Context, to io.Writer) error { return m.files.Load().Send(ctx, to) }

func (m *machine) Receive(from io.Reader, before func() error) error {
	got, err := boltkv.Receive(m.dir, from)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := errors.Join(m.broken(), before()); err != nil || got.Position <= m.Position() {
		return errors.Join(err, got.Close())
	}
	return m.replace(func() error { return errors.Join(got.Install(), got.Close()) })
}

// Reset keeps the files of a store that has ever been changed.
func (m *machine) Reset() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.Position() == 0 {
		return nil
	}
	return m.replace(func() error {
		aside := AsideDir(m.dir, "set-aside")
		if err := boltkv.MoveFiles(m.dir, aside); err != nil {
			return fmt.Errorf("set the former store aside: %w", err)
		}
		m.log.Info("this member begins empty; its former store was set aside", "dir", aside)
		return nil
	})
}
