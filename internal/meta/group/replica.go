package group

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/meta/forward"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/task/pause"
	"weed/raftstore"
)

// checkpointEntries bounds the entries that a start reads again, however short they are.
const checkpointEntries = 1 << 16

// replica is a member's files and its Raft, from their opening until they are closed. A member that replaces damaged files gets a new replica.
type replica struct {
	cfg      *Config
	machine  *machine
	raft     *raftstore.Store
	office   *office
	incoming *listener
	stop     context.CancelFunc
	fatal    chan error
	opened   atomic.Bool // the engine runs before raft is set

	handoverFailed bool // the failure was logged; owned by Member.watch
}

func openReplica(cfg *Config, seed bool) (_ *replica, err error) {
	r := &replica{cfg: cfg, incoming: newListener(), fatal: make(chan error, 1)}
	r.machine = &machine{dir: cfg.Dir, opts: cfg.Options, log: cfg.Log, members: r, fault: cfg.engineFault,
		group: boltkv.Group{Propose: r.propose, Stalled: r.stalled, TakeTurn: r.takeTurn}}
	r.machine.life, r.stop = context.WithCancel(context.Background())
	if err := r.machine.open(); err != nil {
		r.stop()
		return nil, err
	}
	fail := func(err error) {
		select {
		case r.fatal <- err:
		default:
		}
	}
	r.raft, err = raftstore.OpenOnDisk(raftstore.DiskConfig{
		Config: raftstore.Config{Dir: filepath.Join(cfg.Dir, boltkv.GroupDir), ID: cfg.Address, Peers: cfg.Peers, WaitForAll: true,
			Place: cfg.DataCenter + "/" + cfg.Rack, Listener: r.incoming, Timeouts: cfg.Timeouts, SnapshotEvery: checkpointEntries, Logger: cfg.Log,
			Fault: cfg.raftFault, Seat: cfg.Seat, MoveTimeout: cfg.MoveTimeout, Refused: fail,
			Dial: func(address string, timeout time.Duration) (net.Conn, error) {
				ctx, cancel := context.WithTimeout(context.Background(), timeout)
				defer cancel()
				return r.dialRaft(ctx, address)
			}},
		Seed: seed, KeepBytes: cfg.KeepBytes, Size: r.machine.size, Probe: r.machine.probe, Close: r.machine.close, Fail: fail,
	}, r.machine)
	if err != nil {
		r.stop()
		return nil, errors.Join(err, r.machine.close())
	}
	r.office = newOffice(r.raft)
	r.office.close() // see beginning
	r.opened.Store(true)
	return r, nil
}

// close hands the leadership over, if the replica has it.
func (r *replica) close() error {
	r.stop()
	return r.raft.Close()
}

func (r *replica) stalled() <-chan struct{} { return r.raft.Stalled() }

// takeTurn lets one member at a time shrink its file. The copy slows a member down, so the others have to be able to commit without it.
func (r *replica) takeTurn(ctx context.Context) bool {
	return r.opened.Load() && len(r.raft.Members()) >= len(r.cfg.Peers) && r.raft.TakeTurn(ctx) == nil
}

func (r *replica) isStalled() bool {
	select {
	case <-r.stalled():
		return true
	default:
		return false
	}
}

// isHealthy reports whether this copy is intact, and takes commits.
func (r *replica) isHealthy() bool { return r.machine.Healthy() && r.raft.Trouble() == "" }

// explain names this machine and its directory in an error that its disk has caused.
func (r *replica) explain(err error) error {
	switch trouble := r.raft.Trouble(); {
	case errors.Is(err, store.ErrFull):
		return fmt.Errorf("%w: on %s: %w", store.ErrDiskFull, r.raft.ID(), err)
	case trouble != "" && errors.Is(err, store.ErrUnavailable):
		return fmt.Errorf("%w: %w: %s %s", store.ErrUnavailable, store.ErrDiskFailed, r.raft.ID(), trouble)
	}
	return err
}

// propose tells the committer whether the batch has taken effect, has not, or may have.
func (r *replica) propose(record []byte) error {
	if brake := r.raft.Brake(); brake > 0 {
		pause.For(r.machine.life, brake)
	}
	err := r.raft.Commit(r.machine.life, record)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raftstore.ErrNotLeader), errors.Is(err, raftstore.ErrNoLeader), errors.Is(err, raftstore.ErrClosed), errors.Is(err, boltkv.ErrStale):
		return forward.ErrNotLeader
	}
	// Not wrapped: if this copy is damaged, the other copies have still applied the commit.
	return errors.New(err.Error())
}

// damage returns the damage that was found in any of the files, or nil.
func (r *replica) damage() error {
	if err := r.machine.broken(); errors.Is(err, store.ErrDamaged) {
		return err
	}
	return r.raft.Damage()
}

// shouldYield reports whether another member can serve what this one can't.
func (r *replica) shouldYield() bool {
	return (!r.machine.Healthy() || r.raft.Damage() != nil) && len(r.voters()) > 1
}

func (r *replica) voters() []raftstore.Member {
	return slices.DeleteFunc(r.raft.Members(), func(m raftstore.Member) bool { return !m.Voter })
}

func (r *replica) votes() bool {
	return slices.ContainsFunc(r.voters(), func(m raftstore.Member) bool { return m.ID == r.raft.ID() })
}

// othersAreWell reports whether there are other members, and all of them answer and vote.
func (r *replica) othersAreWell() bool {
	others := slices.DeleteFunc(r.raft.Members(), func(m raftstore.Member) bool { return m.ID == r.raft.ID() })
	return len(others) > 0 && !slices.ContainsFunc(others, func(m raftstore.Member) bool { return !counts(m) })
}

// counts reports whether a member responds, votes, and follows the leader.
func counts(m raftstore.Member) bool { return m.Voter && m.MissingSince.IsZero() && m.Trouble == "" }

// degraded names the members that the group can't count on.
func (r *replica) degraded(peers int) (reasons string, unsound []string) {
	var problems []string
	members := r.raft.Members()
	for _, m := range members {
		switch {
		case !m.MissingSince.IsZero():
			problems = append(problems, m.ID+" "+m.Reason)
		case m.Trouble != "":
			problems = append(problems, m.ID+" "+m.Trouble)
		case m.Sick:
			problems = append(problems, m.ID+" has a damaged copy or a full disk")
		case !m.Voter:
			problems = append(problems, m.ID+" is catching up")
		default:
			continue
		}
		unsound = append(unsound, m.ID)
	}
	if len(members) < peers {
		problems = append(problems, fmt.Sprintf("only %d of %d peers have joined", len(members), peers))
	}
	return strings.Join(problems, ", "), unsound
}

func (r *replica) status(peers int) forward.Status {
	s := forward.Status{Term: r.raft.Term(), Leads: r.office.isOpen() && !r.shouldYield(), Store: r.machine.line.Load(), NamesStore: true}
	if s.Leader, _ = r.raft.Leader(); !s.Leads {
		return s
	}
	s.Degraded, s.Unsound = r.degraded(peers)
	centers, racks := map[string]bool{}, map[string]bool{}
	for _, m := range r.voters() {
		// A member that has not answered yet has no place.
		if s.Copies++; counts(m) && !m.Sick && m.Place != "" {
			center, _, _ := strings.Cut(m.Place, "/")
			centers[center], racks[m.Place] = true, true
			s.Spread.Servers++
		}
	}
	s.Spread.DataCenters, s.Spread.Racks = len(centers), len(racks)
	s.TakesContents = r.machine.files.Load().TakesContents(r.cfg.Options.InlineBytes)
	if err := r.damage(); err != nil {
		s.Damage = fmt.Sprint(err)
	}
	return s
}

// listener hands the connections of one replica to its Raft.
type listener struct {
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func newListener() *listener { return &listener{conns: make(chan net.Conn), done: make(chan struct{})} }

func (l *listener) offer(conn net.Conn) {
	select {
	case l.conns <- conn:
	case <-l.done:
		_ = conn.Close()
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

func (l *listener) Addr() net.Addr { return &net.TCPAddr{} }
