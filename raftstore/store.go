package raftstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	diskstate "weed/internal/disk"
)

// settings are what a Store and its parts know from the start.
type settings struct {
	cfg    Config
	logger *slog.Logger
	peers  []string // ids of the cluster to be, this one's among them
	words  words
	// resolver tells whether two spellings mean the same server.
	resolver resolver
}

// Store is one server of a Raft cluster. Its methods may be called concurrently.
type Store struct {
	settings
	disk      *disk
	onDisk    *onDisk // nil with a StateMachine
	health    *health
	gate      gate
	recovered atomic.Bool
	stream    *stream
	raft      *raft.Raft
	started   atomic.Pointer[raft.Raft] // raft, for the code that Raft calls; nil until Raft has started
	transport *raft.NetworkTransport
	offered   atomic.Pointer[raft.InstallSnapshotRequest] // see anchoredLogs
	confirmed confirmed
	pacer     *idlePacer

	// Each part does one job that Raft leaves to its user.
	joiner     *joiner
	messenger  *messenger
	attendance *attendance
	balancer   *balancer
	office     *office
	timer      *electionTimer
	salvage    *salvage
	seats      *seats
	turns      *turns
	identity   *identityKeeper
	mover      *mover
	forgotten  *forgotten

	// readyTerm is the term in which this server, as leader, has applied all that was committed before.
	readyTerm atomic.Uint64
	readySlot chan struct{} // one Barrier at a time

	background  sync.WaitGroup // goroutines of the Store itself
	cancel      context.CancelFunc
	monitors    sync.WaitGroup // goroutines that Close itself needs
	endMonitors context.CancelFunc
	calls       sync.WaitGroup // calls that wait for Raft

	mu      sync.Mutex // guards what follows
	closed  bool
	changed chan struct{} // closed and replaced at every change of leadership

	shutdown  func() raft.Future
	closeOnce sync.Once
	closeErr  error
}

// part is what each part of a Store has. The parts are created before Raft starts, so they reach Raft and each other through the Store.
type part struct {
	*settings
	store *Store
}

// Open opens or creates the server's state under cfg.Dir and takes part in the cluster. It returns at once;
// a leader may come later, or never while a majority is missing. machine must be empty: it is brought to the
// state of the last snapshot before Open returns, and to that of the log once there is a leader.
//
// Errors: ErrConfig, ErrDamaged, ErrInUse, ErrFormat, *AddressChangedError, *OriginalPeerError, or those of the disk.
// The Listener is closed on error.
func Open(cfg Config, machine StateMachine) (*Store, error) {
	return open(cfg, func(s *Store, bridge *logBridge) (fsm raft.FSM, err error) {
		s.words, s.health = mastersWords, newHealth(&s.cfg, logName, nil)
		err = s.salvage.openOrStartOver(machine, bridge)
		return raisingMachine{machineAdapter{machine}, s.disk}, err
	})
}

// open is Open for both kinds of machine. attach sets the Store's disk.
func open(cfg Config, attach func(*Store, *logBridge) (raft.FSM, error)) (_ *Store, err error) {
	cfg, err = cfg.withDefaults()
	if err != nil {
		if cfg.Listener != nil {
			err = errors.Join(err, cfg.Listener.Close())
		}
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	s := &Store{
		settings: settings{cfg: cfg, logger: cfg.Logger, peers: memberList(ctx, cfg.ID, cfg.Peers, net.DefaultResolver.LookupHost),
			resolver: resolver{net.DefaultResolver.LookupHost}},
		stream:    newStream(cfg),
		readySlot: make(chan struct{}, 1),
		cancel:    cancel,
		changed:   make(chan struct{}),
	}
	p := part{&s.settings, s}
	s.joiner, s.messenger, s.attendance, s.balancer = &joiner{part: p}, &messenger{part: p, idle: map[string]net.Conn{}}, newAttendance(p), &balancer{part: p}
	s.office, s.timer, s.salvage, s.seats = newOffice(p), &electionTimer{part: p}, &salvage{part: p}, &seats{part: p}
	s.turns, s.identity, s.mover, s.forgotten = &turns{part: p}, &identityKeeper{part: p}, newMover(p), &forgotten{part: p}
	s.pacer = &idlePacer{tick: s.tick(), closing: ctx.Done(), followers: map[raft.ServerID]acknowledged{}}
	s.stream.admit, s.stream.verify, s.stream.allow = s.messenger.serveAdmission, s.identity.verify, s.forgotten.check
	bridge := &logBridge{to: cfg.Logger, name: "raft"}
	s.transport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: s.stream, MaxPool: 3, Timeout: cfg.Timeouts.Request, Logger: bridge, MsgpackUseNewTimeFormat: true,
		// One by one: the library's pipeline stands still for good when a request fails while there is another one to send.
		// The follower gets nothing more from this leader then, and the leader can't be closed.
		MaxRPCsInFlight: 1,
	})
	defer func() {
		if err != nil {
			cancel()
			_ = s.transport.Close()
			if s.disk != nil {
				err = errors.Join(err, s.disk.close())
			}
		}
	}()
	fsm, err := attach(s, bridge)
	if err != nil {
		return nil, err
	}
	if s.joiner.incarnation, err = s.disk.incarnation(); err != nil {
		return nil, fmt.Errorf("read incarnation in %s: %w", cfg.Dir, err)
	}
	if err := errors.Join(s.seats.load(), s.identity.load()); err != nil {
		return nil, fmt.Errorf("read the generations and the founders in %s: %w", cfg.Dir, err)
	}
	recovered, err := s.disk.text(keyRecovered)
	if err != nil {
		return nil, fmt.Errorf("read mark of recovery in %s: %w", cfg.Dir, err)
	}
	s.recovered.Store(recovered != "")
	rc := s.raftConfig(bridge)
	stored, err := s.joiner.prepare(ctx, *rc, s.transport, fsm)
	if err != nil {
		return nil, err
	}
	s.gate = gate{s, make(chan raft.RPC)}
	votes := voting{NetworkTransport: s.transport, sick: s.office.isSick, again: cfg.Timeouts.Heartbeat * 7 / 10, closing: ctx.Done(), confirmed: &s.confirmed,
		heartbeat: &s.timer.heartbeat, gate: s.gate, pacer: s.pacer}
	var transport raft.Transport = retrying{votes, s}
	if s.onDisk != nil {
		transport = shipping{retrying{votes, s}, s.onDisk}
	}
	logs := guardedLogs{anchoredLogs{s.disk.logs, s.disk.snapshots, s.follows, &s.offered}, s}
	s.raft, err = raft.NewRaft(rc, fsm, logs, guardedStable{s.disk.stable, s}, guardedSnapshots{s.disk.snapshots, s}, transport)
	if err != nil {
		return nil, fmt.Errorf("start raft in %s: %w", cfg.Dir, err)
	}
	s.started.Store(s.raft)
	s.shutdown = sync.OnceValue(s.raft.Shutdown) // only the first future waits
	s.monitor()
	s.run(ctx, stored)
	return s, nil
}

// monitor starts what has to run until the files are closed.
func (s *Store) monitor() {
	ctx, cancel := context.WithCancel(context.Background())
	s.endMonitors = cancel
	s.monitors.Go(func() { s.health.run(ctx, s.onDisk != nil) })
	s.monitors.Go(func() { s.gate.run(s.transport.Consumer()) })
}

// follows reports whether Raft runs, and does not lead.
func (s *Store) follows() bool {
	r := s.started.Load()
	return r != nil && r.State() != raft.Leader
}

// isSick reports whether another server would be a better leader.
func (o *office) isSick() bool {
	return o.store.disk.watched.sickAt(time.Now(), sickTime*o.cfg.Timeouts.Heartbeat) || o.store.onDisk != nil && !o.store.onDisk.isHealthy() ||
		o.shouldNotLead()
}

// raftConfig returns the configuration with time-outs one millisecond longer than asked for, so that look can
// shorten them.
func (s *Store) raftConfig(bridge *logBridge) *raft.Config {
	rc := raft.DefaultConfig()
	rc.LocalID = raft.ServerID(s.cfg.ID)
	rc.HeartbeatTimeout = s.cfg.Timeouts.Heartbeat + time.Millisecond
	rc.ElectionTimeout = s.cfg.Timeouts.Election + time.Millisecond
	// Nobody else stands for election before that, so it is no use to give up earlier. Who decides by
	// Timeouts.Lease has stopped deciding by then.
	rc.LeaderLeaseTimeout = s.cfg.Timeouts.Heartbeat
	rc.CommitTimeout = min(rc.CommitTimeout, s.cfg.Timeouts.Heartbeat/10)
	rc.SnapshotThreshold = s.cfg.SnapshotEvery
	rc.TrailingLogs = s.cfg.SnapshotEvery
	rc.SnapshotInterval = 30 * time.Second
	// A server that is taken out goes on listening, so that it can say so and can be added again.
	rc.ShutdownOnRemove = false
	rc.NoLegacyTelemetry = true
	rc.Logger = bridge
	if s.onDisk != nil {
		s.onDisk.configure(rc)
	}
	return rc
}

// run starts what goes on in the background.
func (s *Store) run(ctx context.Context, stored raft.Configuration) {
	observations := make(chan raft.Observation, 16)
	observer := raft.NewObserver(observations, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			return true
		}
		return false
	})
	s.raft.RegisterObserver(observer)
	s.background.Go(func() {
		defer s.raft.DeregisterObserver(observer)
		s.followLeadership(ctx, observations)
	})
	s.background.Go(func() { s.timer.watchLeader(ctx) })
	s.background.Go(func() { s.office.watchOffice(ctx) })
	if s.onDisk != nil {
		s.background.Go(func() { s.onDisk.checkpointRegularly(ctx) })
	} else {
		s.background.Go(func() { s.salvage.rewriteWhenDamaged(ctx) })
	}
	if len(s.salvage.aside) > 0 {
		s.background.Go(func() { s.salvage.removeAside(ctx) })
	}
	s.keepQuiet(ctx, len(stored.Servers))
	s.stream.start()
	s.mover.whenVerified(ctx, idsOf(stored), func() { s.takePart(ctx, stored) })
}

// takePart starts the work that involves other servers.
func (s *Store) takePart(ctx context.Context, stored raft.Configuration) {
	s.background.Go(func() { s.attendance.attend(ctx) })
	if s.cfg.Seat.Name != "" && len(stored.Servers) > 0 {
		s.background.Go(func() { s.seats.confirm(ctx, votersOf(stored)) })
	} else {
		close(s.stream.seated)
	}
	if len(s.peers) > 1 || s.onDisk != nil {
		s.background.Go(func() { s.joiner.seekAdmission(ctx) })
	}
	if voters := votersOf(stored); len(voters) == 1 && voters[0] == s.cfg.ID {
		s.timer.look() // nobody else can lead, so there is nobody to wait for
	}
}

// followLeadership announces every change of leader or role.
func (s *Store) followLeadership(ctx context.Context, observations <-chan raft.Observation) {
	last, hadLeader := "", false
	for {
		if leader, _ := s.Leader(); leader != last {
			level := slog.LevelInfo
			if !hadLeader && leader != s.cfg.ID { // at a start, the leader's own line is enough
				level = slog.LevelDebug
			}
			s.logger.Log(ctx, level, "raft: leader changed", "leader", leader, "self", s.cfg.ID)
			last, hadLeader = leader, true
		}
		s.announce()
		select {
		case <-ctx.Done():
			return
		case <-observations:
		}
	}
}

func (s *Store) announce() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.changed)
	s.changed = make(chan struct{})
}

// LeaderChanges returns a channel that is closed at the next change of leader or of this server's role, and
// when the Store closes. Take the channel first, then ask Leader or IsLeader: nothing is missed.
func (s *Store) LeaderChanges() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

// ID returns the address under which this server is known.
func (s *Store) ID() string { return s.cfg.ID }

// IsLeader says whether this server believes that it leads. It may have been deposed a moment ago; a
// proposal or VerifyLeader tells for sure.
func (s *Store) IsLeader() bool {
	return s.raft.State() == raft.Leader && s.raft.CurrentTerm() != s.office.silenced.Load() && s.mover.isVerified()
}

// Term returns the number of Raft's present term, which grows with every election. A server that leads now and
// did so before in the same term has led all the time between.
func (s *Store) Term() uint64 { return s.raft.CurrentTerm() }

// Leader returns the advertised host:port of the leader as far as this server knows; false while there is
// none.
func (s *Store) Leader() (string, bool) {
	if !s.mover.isVerified() { // a lone voter elects itself at once
		return "", false
	}
	_, known := s.raft.LeaderWithID()
	id := string(known)
	// A server that can't store a term does not learn of the next leader from Raft.
	if s.office.isSilenced() || id != s.cfg.ID && s.health.stalls() && time.Since(s.raft.LastContact()) > s.cfg.Timeouts.Heartbeat {
		id = s.attendance.otherLeader()
	}
	return id, id != ""
}

// begin counts a call that is going to wait for Raft; the caller must call s.calls.Done.
func (s *Store) begin() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return ErrClosed
	}
	s.calls.Add(1)
	return nil
}

// Close hands leadership to another voter if this server leads and there is one, stops taking part, and
// waits until everything has ended. Calls that are waiting get their answer first. Further calls of Close
// return what the first one did. If the disk hangs, Close ends all connections, and returns an error without waiting for the rest.
func (s *Store) Close() error {
	s.closeOnce.Do(func() {
		var err error
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			err = s.close()
		}()
		closeAll := func() error {
			<-ended
			return err
		}
		if s.closeErr = s.UnlessHung(closeAll); errors.Is(s.closeErr, errLeftOpen) {
			s.refuseCalls()
			// Raft answers no call after its shutdown, so it goes on if it may come back. A loop that insists ends with the transport.
			if s.health.waiting.Load() > 0 {
				s.shutdown()
			}
			_ = s.transport.Close() // closeAll reports it
			s.announce()
			s.closeErr = s.UnlessHung(closeAll) // it may only have waited for Raft
		}
		s.endMonitors()
		s.monitors.Wait()
	})
	return s.closeErr
}

func (s *Store) refuseCalls() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

func (s *Store) close() error {
	s.cancel()
	s.background.Wait()
	if voters, _ := s.voters(); s.IsLeader() && len(voters) > 1 {
		if err := s.office.handOver(); err != nil {
			s.logger.Info("raft: leadership not handed over: the others elect a leader by themselves", "error", err)
		}
	}
	s.refuseCalls()
	s.calls.Wait()
	ended := s.shutdown()
	// Raft waits for requests that are under way, those too that nobody answers.
	err := errors.Join(s.transport.Close(), ended.Error())
	s.stream.wait()
	s.announce()
	s.health.files.Begin(diskstate.Write)
	defer s.health.files.End(diskstate.Write, nil)
	if err = errors.Join(err, s.disk.close()); s.onDisk != nil && s.onDisk.Close != nil {
		err = errors.Join(err, s.onDisk.callMachine(s.onDisk.Close))
	}
	return err
}

// configuration returns the servers of the latest configuration, which may not be committed yet.
func (s *Store) configuration() []raft.Server {
	future := s.raft.GetConfiguration()
	if future.Error() != nil {
		return nil
	}
	return future.Configuration().Servers
}
