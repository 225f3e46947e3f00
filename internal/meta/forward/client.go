package forward

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/task/pause"
)

const (
	// An operation waits for electionTime after the last leader was lost, or for pause.Limit if enough members may only be slow.
	// Later operations wait for briefTime, so they do not pile up.
	electionTime = 5 * time.Second
	briefTime    = 500 * time.Millisecond
	redialTime   = 200 * time.Millisecond
	// maxAddresses bounds the leaders that members may name in addition to Config.Peers.
	maxAddresses = 32
	localAddress = "this server"
)

var errOtherStore = errors.New("it leads the metadata of another store. If that store has replaced this one, restart this server")

// Config says where a Client finds the group.
type Config struct {
	Peers []string // host:port of the members
	Dial  func(ctx context.Context, address string) (net.Conn, error)
	// Local is the server of a member in this process, or nil.
	Local *Server
}

// Client is a store.Store whose operations run on the leader of a group.
type Client struct {
	members
	reading atomic.Pointer[func(fids []string) []string]
}

// members keeps a connection to each member of a group, and knows which one leads.
type members struct {
	cfg     Config
	answer  func(ctx context.Context, v version, op byte, args []byte) []byte // for the calls of a member
	life    context.Context
	end     context.CancelFunc
	group   sync.WaitGroup
	current atomic.Pointer[peer] // the leader; nil if none is known
	last    atomic.Pointer[peer] // the latest leader

	mu         sync.Mutex
	peers      map[string]*peer // by address; nil while there is no connection
	failures   map[string]error // why there is none
	untried    map[string]bool  // the addresses that have neither responded nor failed yet
	home       home
	leaderless time.Time     // since when current is nil
	changed    chan struct{} // closed when current changes from nil
}

// peer is a connection to a member, with the status that the member has last sent. It is never changed.
type peer struct {
	address string
	link    *link
	status  Status
}

// NewClient returns a client that has begun to connect.
func NewClient(cfg Config) *Client {
	c := &Client{members: members{cfg: cfg, peers: map[string]*peer{}, failures: map[string]error{}, untried: map[string]bool{},
		leaderless: time.Now(), changed: make(chan struct{})}}
	c.answer = c.serve
	c.life, c.end = context.WithCancel(context.Background())
	c.last.Store(&peer{status: Status{Copies: len(cfg.Peers)}})
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, address := range cfg.Peers {
		c.connectLocked(address)
	}
	if cfg.Local != nil {
		c.connectLocked(localAddress) // the address that others use may not work from here
	}
	return c
}

// Close implements store.Store.
func (c *Client) Close() error {
	c.end()
	c.group.Wait()
	return nil
}

func (m *members) admit(ctx context.Context) error {
	if m.life.Err() != nil {
		return store.ErrClosed
	}
	return ctx.Err()
}

// connectLocked keeps a connection to an address from now on.
func (m *members) connectLocked(address string) {
	if _, known := m.peers[address]; known || address == "" || len(m.peers) > len(m.cfg.Peers)+maxAddresses {
		return
	}
	m.peers[address], m.untried[address] = nil, true
	m.group.Go(func() {
		for again := true; again; again = pause.For(m.life, redialTime) {
			err := m.talkTo(address)
			m.mu.Lock()
			m.peers[address], m.failures[address] = nil, err
			delete(m.untried, address)
			m.chooseLocked()
			m.mu.Unlock()
		}
	})
}

// talkTo returns why the connection has ended.
func (m *members) talkTo(address string) error {
	conn, err := m.dial(address)
	if err != nil {
		return err
	}
	var l *link
	var before *peer
	l = newLink(m.life, conn, end{serve: m.answer, status: func(version) ([]byte, <-chan struct{}) { return nil, nil }, hear: func(v version, payload []byte) error {
		p := &peer{address: address, link: l}
		if err := decode(v, payload, &p.status, skip); err != nil {
			return err
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.home.hear(before, p)
		m.peers[address], before = p, p
		delete(m.untried, address)
		delete(m.failures, address)
		if m.chooseLocked(); m.current.Load() == nil && time.Since(m.leaderless) > time.Second && m.home.admits(p, m.peers, len(m.untried)) {
			m.connectLocked(p.status.Leader) // the leader is not among the peers
		}
		return nil
	}})
	l.bears = func(silent time.Duration) bool { return m.bears(before, silent) }
	return l.run()
}

// bears reports whether to keep the connection to a silent member. p is its last status, or nil.
func (m *members) bears(p *peer, silent time.Duration) bool {
	if p != nil && silent >= silence-silenceStep {
		m.doubt(p) // a step early, so that no change is sent while the connection ends
	}
	if silent < silence {
		return true
	}
	// Only this connection can bring the outcome of a change. But with a new leader, a caller that gets an error can go on at once.
	// Without such a change, a new connection is better: it notices the end of a partition sooner than TCP's retransmissions do.
	return p != nil && p.link.changes.Load() > 0 && m.current.Load() == nil && silent < pause.Limit
}

func (m *members) dial(address string) (net.Conn, error) {
	if address == localAddress {
		ours, theirs := net.Pipe()
		m.group.Go(func() { m.cfg.Local.Serve(m.life, theirs) })
		return ours, nil
	}
	ctx, cancel := pause.WithTimeout(m.life, 2*silence)
	defer cancel()
	conn, err := m.cfg.Dial(ctx, address)
	if err != nil && pause.TimedOut(ctx) {
		return nil, os.ErrDeadlineExceeded
	}
	if err != nil {
		return nil, err
	}
	if _, err := (watchedConn{conn}).Write([]byte{Protocol}); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// serve answers the only call of a server: which chunks this process is reading.
func (c *Client) serve(_ context.Context, v version, _ byte, args []byte) []byte {
	var fids, held []string
	if reading := c.reading.Load(); reading != nil && decode(v, args, &fids, refuse) == nil {
		held = (*reading)(fids)
	}
	return encode(v, &held)
}

// chooseLocked finds the leader among the peers.
func (m *members) chooseLocked() {
	var best *peer
	for _, p := range m.peers {
		switch {
		case p == nil || !p.status.Leads:
		case !m.home.admits(p, m.peers, len(m.untried)):
			m.failures[p.address] = errOtherStore
		case best == nil || p.status.Term > best.status.Term:
			best = p
		}
	}
	if best != nil {
		m.last.Store(best)
		m.home.choose(best)
	}
	switch before := m.current.Swap(best); {
	case before != nil && best == nil:
		m.leaderless = time.Now()
	case before == nil && best != nil:
		close(m.changed)
		m.changed = make(chan struct{})
	}
}

// doubt sends nothing more to a peer until its next status.
func (m *members) doubt(p *peer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.peers[p.address] == p {
		m.peers[p.address] = nil
		m.chooseLocked()
	}
}

// leader waits until a leader is known. began is when the operation first asked; the first call sets it.
func (m *members) leader(ctx context.Context, began *time.Time) (*peer, error) {
	if began.IsZero() {
		*began = time.Now()
	} else if time.Since(*began) > pause.Limit {
		return nil, m.noLeader()
	}
	for {
		if p := m.current.Load(); p != nil {
			return p, nil
		}
		m.mu.Lock()
		found, changed := m.current.Load() != nil, m.changed
		patience := m.patienceLocked()
		wait := max(min(time.Until(m.leaderless.Add(patience)), time.Until(began.Add(patience))), time.Until(began.Add(briefTime)))
		m.mu.Unlock()
		if found {
			continue
		}
		if wait <= 0 {
			return nil, m.noLeader()
		}
		select {
		case <-changed:
		case <-time.After(min(wait, briefTime)): // members may have gone down meanwhile
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-m.life.Done():
			return nil, store.ErrClosed
		}
	}
}

// patienceLocked returns how long the group gets to find a leader.
func (m *members) patienceLocked() time.Duration {
	running := 0
	for address := range m.peers {
		if err := m.failures[address]; address != localAddress && (err == nil || errors.Is(err, os.ErrDeadlineExceeded)) {
			running++
		}
	}
	// A group that has never had a leader needs all its members.
	if last := m.last.Load(); running > last.status.Copies/2 && (last.link != nil || running >= last.status.Copies) {
		return pause.Limit
	}
	return electionTime
}

func (m *members) noLeader() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	var why strings.Builder
	for _, address := range slices.Sorted(maps.Keys(m.failures)) {
		fmt.Fprintf(&why, "; %s: %s", address, m.failures[address])
	}
	return fmt.Errorf("%w: the servers that keep the metadata have no leader: a majority of them must run, and all of them for the first start%s",
		store.ErrUnavailable, why.String())
}
