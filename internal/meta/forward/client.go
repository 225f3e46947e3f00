package forward

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/task/pause"
)

const (
	// An operation waits for electionTime after the last leader was lost. Later operations wait for briefTime, so they do not pile up.
	electionTime = 5 * time.Second
	briefTime    = 500 * time.Millisecond
	redialTime   = 200 * time.Millisecond
	// maxAddresses bounds the leaders that members may name in addition to Config.Peers.
	maxAddresses = 32
	localAddress = "this server"
)

// Config says where a Client finds the group.
type Config struct {
	Peers []string // host:port of the members
	Dial  func(ctx context.Context, address string) (net.Conn, error)
	// Local is the server of a member in this process, or nil.
	Local *Server
}

// Client is a store.Store whose operations run on the leader of a group.
type Client struct {
	cfg     Config
	life    context.Context
	end     context.CancelFunc
	group   sync.WaitGroup
	reading atomic.Pointer[func(fids []string) []string]
	current atomic.Pointer[peer] // the leader; nil if none is known
	last    atomic.Pointer[peer] // the latest leader

	mu         sync.Mutex
	peers      map[string]*peer  // by address; nil while there is no connection
	failures   map[string]string // why there is none
	leaderless time.Time         // since when current is nil
	changed    chan struct{}     // closed when current changes from nil
}

// peer is a connection to a member, with the status that the member has last sent. It is never changed.
type peer struct {
	address string
	link    *link
	status  Status
}

// NewClient returns a client that has begun to connect.
func NewClient(cfg Config) *Client {
	c := &Client{cfg: cfg, peers: map[string]*peer{}, failures: map[string]string{}, leaderless: time.Now(), changed: make(chan struct{})}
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

func (c *Client) admit(ctx context.Context) error {
	if c.life.Err() != nil {
		return store.ErrClosed
	}
	return ctx.Err()
}

// connectLocked keeps a connection to an address from now on.
func (c *Client) connectLocked(address string) {
	if _, known := c.peers[address]; known || address == "" || len(c.peers) > len(c.cfg.Peers)+maxAddresses {
		return
	}
	c.peers[address] = nil
	c.group.Go(func() {
		for again := true; again; again = pause.For(c.life, redialTime) {
			err := c.talkTo(address)
			c.mu.Lock()
			c.peers[address], c.failures[address] = nil, err.Error()
			c.chooseLocked()
			c.mu.Unlock()
		}
	})
}

// talkTo returns why the connection has ended.
func (c *Client) talkTo(address string) error {
	conn, err := c.dial(address)
	if err != nil {
		return err
	}
	var l *link
	l = newLink(c.life, conn, end{serve: c.serve, status: func(version) ([]byte, <-chan struct{}) { return nil, nil }, hear: func(v version, payload []byte) error {
		p := &peer{address: address, link: l}
		if err := decode(v, payload, &p.status, skip); err != nil {
			return err
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.peers[address] = p
		delete(c.failures, address)
		if c.chooseLocked(); c.current.Load() == nil && time.Since(c.leaderless) > time.Second {
			c.connectLocked(p.status.Leader) // the leader is not among the peers
		}
		return nil
	}})
	return l.run()
}

func (c *Client) dial(address string) (net.Conn, error) {
	if address == localAddress {
		ours, theirs := net.Pipe()
		c.group.Go(func() { c.cfg.Local.Serve(c.life, theirs) })
		return ours, nil
	}
	ctx, cancel := context.WithTimeout(c.life, silence)
	defer cancel()
	conn, err := c.cfg.Dial(ctx, address)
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
func (c *Client) chooseLocked() {
	var best *peer
	for _, p := range c.peers {
		if p != nil && p.status.Leads && (best == nil || p.status.Term > best.status.Term) {
			best = p
		}
	}
	if best != nil {
		c.last.Store(best)
	}
	switch before := c.current.Swap(best); {
	case before != nil && best == nil:
		c.leaderless = time.Now()
	case before == nil && best != nil:
		close(c.changed)
		c.changed = make(chan struct{})
	}
}

// doubt sends nothing more to a peer until its next status.
func (c *Client) doubt(p *peer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.peers[p.address] == p {
		c.peers[p.address] = nil
		c.chooseLocked()
	}
}

// leader waits until a leader is known. began is when the operation first asked; the first call sets it.
func (c *Client) leader(ctx context.Context, began *time.Time) (*peer, error) {
	if began.IsZero() {
		*began = time.Now()
	} else if time.Since(*began) > electionTime {
		return nil, c.noLeader()
	}
	for {
		if p := c.current.Load(); p != nil {
			return p, nil
		}
		c.mu.Lock()
		found, changed := c.current.Load() != nil, c.changed
		wait := max(min(time.Until(c.leaderless.Add(electionTime)), time.Until(began.Add(electionTime))), time.Until(began.Add(briefTime)))
		c.mu.Unlock()
		if found {
			continue
		}
		select {
		case <-changed:
		case <-time.After(wait):
			return nil, c.noLeader()
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-c.life.Done():
			return nil, store.ErrClosed
		}
	}
}

func (c *Client) noLeader() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var why strings.Builder
	for _, address := range slices.Sorted(maps.Keys(c.failures)) {
		fmt.Fprintf(&why, "; %s: %s", address, c.failures[address])
	}
	return fmt.Errorf("%w: the machines that keep the metadata have no leader: a majority of -peers must run, and all of them for the first start%s",
		store.ErrUnavailable, why.String())
}
