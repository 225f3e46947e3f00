package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/meta/forward"
	"weed/internal/task/pause"
	"weed/raftstore"
)

const (
	watchEvery = 200 * time.Millisecond
	reopenTime = 5 * time.Second
	// seedTime is how long a seed waits for its copies before it serves. A small store has them by then, and a large store is not away for long.
	seedTime = 10 * time.Second
	// greetingTime is how long a connection may take to say what it is for.
	greetingTime = 5 * time.Second
)

// Config says what a member is.
type Config struct {
	Dir     string
	Address string   // host:port at which the others reach this member
	Peers   []string // all members
	// DataCenter and Rack say where the member stands. Neither has a slash.
	DataCenter, Rack string
	// Seed says that the machine has data, even if its store has no names. A store with names always counts as a seed.
	Seed bool
	// Seat is set for a member that may move between the disks of its machine.
	Seat raftstore.Seat
	// Dial opens a connection that ServeConn of the member at the address gets.
	Dial    func(ctx context.Context, address string) (net.Conn, error)
	Options store.Options
	Log     *slog.Logger
	// MoveTimeout is raftstore.Config.MoveTimeout.
	MoveTimeout time.Duration
	// Handover is set for a directory that Detach has changed.
	Handover *Handover

	// Tests make these smaller.
	Timeouts  raftstore.Timeouts
	KeepBytes int64
	// Tests inject faults into Raft's stores, and into the engine: see raftstore.Config.Fault.
	raftFault, engineFault func(write bool) error
}

// Member is one copy of the store.
type Member struct {
	cfg     Config
	server  *forward.Server
	replica atomic.Pointer[replica]
	life    context.Context // of the connections
	end     context.CancelFunc
	repairs atomic.Int64
	damaged string // the directory with the files that this process has set aside; "" if there is none

	mu      sync.Mutex
	changed chan struct{}
}

// Open opens the member's files, and begins to take part in the group. The caller has to call Run.
func Open(ctx context.Context, cfg Config) (*Member, error) {
	cfg.Options.Log = cfg.Log
	seed := false
	if !IsMember(cfg.Dir) {
		holds, err := HoldsNames(cfg.Dir)
		if seed = holds || cfg.Seed; err == nil && seed {
			err = prepareSeed(ctx, cfg.Dir, cfg.Options)
		}
		if err != nil {
			return nil, err
		}
	}
	m := &Member{cfg: cfg, changed: make(chan struct{})}
	m.server = forward.NewServer(serving{m})
	r, err := openReplica(&m.cfg, seed)
	if isDamage := errors.Is(err, store.ErrDamaged) || errors.Is(err, raftstore.ErrDamaged); isDamage && len(cfg.Peers) > 1 && IsMember(cfg.Dir) {
		r, err = m.startOver(err)
	} else if errors.Is(err, raftstore.ErrDamaged) {
		err = fmt.Errorf("%w. Check the disk. If there are other members, name them in -peers, and this member fetches the metadata from them. "+
			"Otherwise restore a backup, or save the intact data with weed filer.check", err)
	}
	if err != nil {
		return nil, err
	}
	if m.cfg.Seed = seed; seed {
		r.office.close() // see seedTime
	}
	m.replica.Store(r)
	m.life, m.end = context.WithCancel(context.Background())
	return m, nil
}

// startOver sets damaged files aside, and opens an empty replica. They are kept until the member votes again, in case the others are lost meanwhile.
func (m *Member) startOver(damage error) (*replica, error) {
	if !IsMember(m.cfg.Dir) { // an earlier try has moved them
		return openReplica(&m.cfg, false)
	}
	aside, err := setDamagedAside(m.cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("set damaged files aside: %w; the damage: %w", err, damage)
	}
	m.damaged = aside
	m.repairs.Add(1)
	m.cfg.Log.Error("this copy of the metadata is damaged: it is fetched again from the other members; check the disk", "setAside", aside, "error", damage)
	return openReplica(&m.cfg, false)
}

// Server returns the server for a forward.Client in this process.
func (m *Member) Server() *forward.Server { return m.server }

// CheckSynced is raftstore.Store.CheckSynced for this copy.
func (m *Member) CheckSynced(ctx context.Context) error {
	r := m.replica.Load()
	if err := r.raft.CheckSynced(ctx); err != nil || r.machine.Healthy() {
		return err
	}
	return errors.New("is damaged, or can't be written: see the log")
}

// Leave has the other members take this member out of the group. It joins again at its next start. After an error, call it again.
func (m *Member) Leave(ctx context.Context) error {
	r := m.replica.Load()
	if r.raft.IsLeader() {
		m.handOver(ctx, r, "")
	}
	return r.raft.Resign(ctx)
}

// ServeConn serves a connection from another server, which has the secret of the cluster. It may return before the connection ends, and closes it.
func (m *Member) ServeConn(conn net.Conn) {
	var purpose [1]byte
	defer context.AfterFunc(m.life, func() { _ = conn.SetReadDeadline(time.Now()) })()
	_ = conn.SetReadDeadline(time.Now().Add(greetingTime)) // a closed connection fails below
	_, err := io.ReadFull(conn, purpose[:])
	if err == nil && (purpose[0] == raisedByte || purpose[0] == stripesByte) {
		_, err = io.ReadFull(conn, purpose[:])
	}
	switch err = cmp.Or(err, conn.SetReadDeadline(time.Time{})); {
	case err == nil && purpose[0] == raftstore.DialByte:
		m.replica.Load().incoming.offer(conn)
	case err == nil && purpose[0] == forward.Protocol:
		m.server.Serve(m.life, conn)
	default:
		_ = conn.Close()
	}
}

// Run looks after the member until ctx ends, and then closes it. Errors: raftstore.ErrTwoStates, raftstore.ErrSuperseded,
// *raftstore.CopyError, or those of the disk.
func (m *Member) Run(ctx context.Context) error {
	defer m.end()
	for seed := m.cfg.Seed; ; seed = false {
		r := m.replica.Load()
		resigned, err := m.watch(ctx, r, seed)
		damage := r.damage()
		r.office.close()
		m.announce()
		if closeErr := r.close(); !resigned {
			return errors.Join(err, closeErr)
		}
		if r = m.reopen(ctx, damage); r == nil {
			return nil
		}
		m.replica.Store(r)
	}
}

// reopen repeats startOver until it succeeds, because the other servers of the process have to go on. It returns nil if ctx ends first.
func (m *Member) reopen(ctx context.Context, damage error) *replica {
	for reported := false; ; reported = true {
		r, err := m.startOver(damage)
		if err == nil {
			return r
		}
		if !reported {
			m.cfg.Log.Error("this machine keeps no copy of the metadata until its disk works again", "dir", m.cfg.Dir, "error", err)
		}
		if !pause.For(ctx, reopenTime) {
			return nil
		}
	}
}

// watch returns when a replica is to be closed. resigned says that it is damaged, and that the group goes on without it.
func (m *Member) watch(ctx context.Context, r *replica, seeding bool) (resigned bool, err error) {
	var founded time.Time
	var fast preference
	begin := &beginning{replica: r, olderClients: m.server.OlderClients}
	for reported, led := false, false; ; {
		changes := r.raft.LeaderChanges()
		leads := r.raft.IsLeader()
		if led && !leads && r.office.inFlight.Load() > 0 && r.isStalled() {
			m.server.Disconnect() // operations may be stuck in the disk, and their clients have to turn to the next leader
		}
		led = leads
		if seeding && founded.IsZero() && r.votes() {
			founded = time.Now()
		}
		if seeding && !founded.IsZero() && (len(r.voters()) >= len(m.cfg.Peers) || time.Since(founded) > seedTime) {
			seeding = false
			r.office.reopen()
			m.announce()
		}
		if begin != nil && r.completeHandover(ctx) && begin.step(ctx) {
			begin = nil
			r.office.reopen()
			m.announce()
		}
		if heir := r.raft.FastHeir(); fast.isDue(heir, time.Now()) && begin == nil && !seeding {
			m.handOver(ctx, r, heir)
		}
		switch damage, failure := r.damage(), r.machine.broken(); {
		case r.raft.IsLeader() && r.shouldYield():
			m.handOver(ctx, r, "")
		case damage != nil:
			// While another member is missing or catching up, the group needs this member's log and its vote.
			// A disk that fails reads looks damaged too, but could not take a new copy.
			if r.othersAreWell() && r.raft.DiskWorks() && r.raft.Resign(ctx) == nil {
				return true, nil
			}
			if !reported {
				m.cfg.Log.Error("this copy of the metadata is damaged: it is fetched again when all other members are up", "error", damage)
			}
			reported = true
		case failure != nil:
			return false, failure
		case m.damaged != "" && r.votes() && removeDamaged(ctx, m.damaged, r.machine.files.Load(), m.cfg.Log):
			m.damaged = ""
		}
		select {
		case <-ctx.Done():
			return false, nil
		case err := <-r.fatal:
			return false, err
		case <-changes:
			m.announce()
		case <-pause.Tick(watchEvery):
		}
	}
}

// handOver chooses the heir itself if to is "".
func (m *Member) handOver(ctx context.Context, r *replica, to string) {
	r.office.close()
	m.announce()
	_ = r.raft.TransferLeadership(ctx, to) // watch tries again
	r.office.reopen()
	m.announce()
}

// announce has the status sent to all clients now.
func (m *Member) announce() {
	m.mu.Lock()
	defer m.mu.Unlock()
	close(m.changed)
	m.changed = make(chan struct{})
}

// serving implements forward.Member.
type serving struct{ *Member }

func (s serving) Serve(ctx context.Context, do func(*forward.Backend) error) error {
	r := s.replica.Load()
	if err := r.office.enter(ctx); err != nil {
		return r.explain(err)
	}
	defer r.office.leave()
	if r.shouldYield() {
		return forward.ErrNotLeader
	}
	err := r.machine.use(func(f *files) error { return do(&f.backend) })
	if err == nil {
		return nil
	}
	// Both errors say that nothing has changed.
	if errors.Is(err, store.ErrClosed) || errors.Is(err, store.ErrDamaged) && r.shouldYield() {
		return forward.ErrNotLeader
	}
	return r.explain(err)
}

func (s serving) Status() (forward.Status, <-chan struct{}) {
	s.mu.Lock()
	changed := s.changed
	s.mu.Unlock()
	return s.replica.Load().status(len(s.cfg.Peers)), changed
}
