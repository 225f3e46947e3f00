package client

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/task/pause"
)

// pool keeps the connections to every server, most recently used first.
type pool struct {
	cfg    Config
	dialer net.Dialer
	now    func() time.Time // for the progress of downloads
	rtt    func(net.Conn) (_ time.Duration, known bool)

	mu     sync.Mutex
	closed bool
	hosts  map[hostKey]*host
}

// hostKey names a server, and how it is spoken to: see trust.DialForBlobs.
type hostKey struct {
	addr string
	blob bool
}

// host is one server's share of the pool.
type host struct {
	endpoint
	slots    chan struct{} // one per connection that is busy and not detached; its capacity is the bound
	detached atomic.Int32  // open downloads
	windows  windows

	mu     sync.Mutex
	users  int // calls between get and put: the host must not be forgotten
	closed bool
	idle   []*conn // the last one was used last
}

func newPool(cfg Config) *pool {
	return &pool{
		cfg:    cfg,
		dialer: net.Dialer{Timeout: cfg.DialTimeout, KeepAlive: 15 * time.Second},
		now:    time.Now,
		rtt:    roundTripTime,
		hosts:  make(map[hostKey]*host),
	}
}

// get returns a connection to a server: an idle one unless fresh, else a new one. The caller sends o, and ends with conn.finish.
func (p *pool) get(ctx context.Context, to hostKey, fresh bool, o *outgoing) (*conn, error) {
	h, err := p.use(to)
	if err != nil {
		return nil, err
	}
	select {
	case h.slots <- struct{}{}:
	default:
		select {
		case h.slots <- struct{}{}:
		case <-ctx.Done():
			h.unuse()
			return nil, ctx.Err()
		}
	}
	// Slow readers that resume must not keep suspending each other.
	if o.method == http.MethodGet && !o.resumes {
		h.windows.makeRoom(p.now)
	}
	wide := h.windows.hasRoom()
	for !fresh {
		cn := h.takeIdle(wide)
		if cn == nil {
			break
		}
		if o.idempotent || cn.alive() { // an idempotent request is repeated if the server has closed the connection
			cn.reused = true
			return cn, nil
		}
		cn.nc.Close()
	}
	nc, err := p.dial(ctx, &h.endpoint)
	if err != nil {
		<-h.slots
		h.unuse()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, unavailable(to.addr, err)
	}
	cn := newConn(h, nc, p.cfg.IOTimeout)
	if rtt, known := p.rtt(nc); known && rtt < distantRTT {
		h.windows.isNear.Store(true)
	}
	if !wide {
		cn.narrow()
	}
	return cn, nil
}

func (p *pool) use(to hostKey) (*host, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, ErrClosed
	}
	h := p.hosts[to]
	if h == nil {
		at, err := p.endpointOf(to)
		if err != nil {
			return nil, err
		}
		h = &host{endpoint: at, slots: make(chan struct{}, p.cfg.MaxConnsPerHost)}
		p.hosts[to] = h
	}
	h.mu.Lock()
	h.users++
	h.mu.Unlock()
	return h, nil
}

func (h *host) unuse() {
	h.mu.Lock()
	h.users--
	h.mu.Unlock()
}

// takeIdle returns the idle connection that was used last, or nil. With wide it skips narrow connections to a distant server.
func (h *host) takeIdle(wide bool) *conn {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := len(h.idle) - 1
	for n >= 0 && wide && h.idle[n].isNarrow && !h.windows.isNear.Load() {
		n--
	}
	if n < 0 {
		return nil
	}
	cn := h.idle[n]
	h.idle = slices.Delete(h.idle, n, n+1)
	return cn
}

// detach frees the slot of a connection that stays busy. p is nil if its download can't be suspended.
func (h *host) detach(cn *conn, p *readState) {
	h.windows.add(cn, p)
	cn.detached = true
	h.detached.Add(1)
	<-h.slots
}

// put takes a connection back whose exchange is complete, or drops it.
func (h *host) put(cn *conn, reusable bool) {
	hasSlot := !cn.detached
	if cn.detached = false; !hasSlot {
		h.detached.Add(-1)
		reusable = !h.windows.remove(cn) && reusable
	}
	// The kernel never widens such a window again, so the connection leaves with the crowd.
	reusable = reusable && (!cn.isNarrow || h.detached.Load() >= wideDownloads/2)
	h.mu.Lock()
	h.users--
	keep := reusable && !h.closed && len(h.idle) < cap(h.slots)
	if keep {
		cn.idleSince = time.Now()
		h.idle = append(h.idle, cn)
	}
	h.mu.Unlock()
	// Only now: whoever waits for the slot finds the connection.
	if hasSlot {
		<-h.slots
	}
	if !keep {
		cn.nc.Close()
	}
}

// dropIdle closes what is idle to a server that was just found to have closed one: it has restarted.
func (h *host) dropIdle() {
	h.mu.Lock()
	idle := h.idle
	h.idle = nil
	h.mu.Unlock()
	for _, cn := range idle {
		cn.nc.Close()
	}
}

// CloseIdle closes the idle connections to a master that is not needed any more. That spares the files of one that thousands of
// clients have talked to.
func (c *Client) CloseIdle(master string) {
	c.pool.mu.Lock()
	h := c.pool.hosts[hostKey{addr: master}]
	c.pool.mu.Unlock()
	if h != nil {
		h.dropIdle()
	}
}

// HungUp reports whether a master has closed a connection that is idle, and drops that. It sends nothing.
func (c *Client) HungUp(master string) bool {
	h, err := c.pool.use(hostKey{addr: master})
	if err != nil {
		return false
	}
	defer h.unuse()
	h.mu.Lock()
	closed := len(h.idle) > 0 && !h.idle[len(h.idle)-1].alive()
	h.mu.Unlock()
	if closed {
		h.dropIdle()
	}
	return closed
}

// expire closes connections that are idle since before t and reports whether nothing of the host is left.
func (h *host) expire(t time.Time) (unused bool) {
	h.mu.Lock()
	n := 0
	for n < len(h.idle) && h.idle[n].idleSince.Before(t) {
		n++
	}
	old := append([]*conn(nil), h.idle[:n]...)
	h.idle = append(h.idle[:0], h.idle[n:]...)
	clear(h.idle[len(h.idle):cap(h.idle)])
	unused = h.users == 0 && len(h.idle) == 0
	h.mu.Unlock()
	for _, cn := range old {
		cn.nc.Close()
	}
	return unused
}

// reap closes idle connections and forgets servers that nobody uses, until ctx ends.
func (p *pool) reap(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-pause.Tick(max(p.cfg.MaxIdle/5, time.Millisecond)):
			p.expire(now.Add(-p.cfg.MaxIdle))
		}
	}
}

func (p *pool) expire(t time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, h := range p.hosts {
		// use counts a user under p.mu, so an unused host cannot come back to life here.
		if h.expire(t) {
			delete(p.hosts, key)
		}
	}
}

func (p *pool) close() {
	p.mu.Lock()
	p.closed = true
	hosts := p.hosts
	p.hosts = nil
	p.mu.Unlock()
	for _, h := range hosts {
		h.mu.Lock()
		h.closed = true
		h.mu.Unlock()
		h.dropIdle()
	}
}
