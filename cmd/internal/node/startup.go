package node

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/supervisor"
	"weed/internal/task/pause"
)

const (
	extendEvery, extendBy = 5 * time.Second, time.Minute
	probeEvery            = 50 * time.Millisecond
	// launchPatience is how long the supervisor may take to open the port of a child.
	launchPatience = 10 * time.Second
	// A filer or a gateway opens its port when a leader has responded. Peers that are started one after the other must not wait for each
	// other, so these ports get only a moment, unless the leader is on this machine. checkPorts has tried them.
	frontPatience, loneFrontPatience = time.Second, time.Minute
)

// A startup tells systemd when the files and ports of this machine are open. The wiring lists the ports, and then calls watch.
type startup struct {
	servers     []string // masters and volume servers, which respond when their files are open, also without a leader
	children    childPorts
	fronts      []string // the filer and the gateway
	needsNobody bool     // the store has no part on another machine

	systemd cli.Systemd // "" after the start
	listed  chan struct{}
}

// report runs until the start has succeeded, or stop is called.
func (s *startup) report(ctx context.Context, logger *slog.Logger) (stop func()) {
	*s = startup{systemd: cmp.Or(s.systemd, cli.TakeSystemd()), listed: make(chan struct{})}
	systemd := s.systemd
	if systemd == "" {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	opening, stopExtending := context.WithCancel(ctx)
	var all sync.WaitGroup
	all.Go(func() { extendDuring(opening, systemd.Extend) })
	all.Go(func() {
		defer stopExtending()
		s.await(ctx, stopExtending)
		if ctx.Err() != nil {
			return
		}
		s.systemd = ""
		if err := systemd.Ready(); err != nil {
			logger.Warn("systemd was not told that the server has started", "error", err)
		}
	})
	return func() {
		cancel()
		all.Wait()
	}
}

// extendDuring keeps systemd from killing a start that reads many volumes, which would only begin again.
func extendDuring(ctx context.Context, extend func(time.Duration) error) {
	for pause.For(ctx, extendEvery) {
		_ = extend(extendBy) // Ready reports a broken socket
	}
}

// watch says that all ports are listed, and that the metadata store is open.
func (s *startup) watch() {
	if s.listed != nil { // a child of -disks does not report
		close(s.listed)
	}
}

// await returns when the start has succeeded, or ctx has ended. It calls failing if more time would not help.
func (s *startup) await(ctx context.Context, failing func()) {
	select {
	case <-s.listed:
	case <-ctx.Done():
		return
	}
	for _, bind := range s.servers {
		for !responds(ctx, bind) { // a server that fails ends the process
			if !pause.For(ctx, probeEvery) {
				return
			}
		}
	}
	for !s.children.enoughRespond(ctx) {
		failing()
		if !pause.For(ctx, time.Second) {
			return
		}
	}
	patience := frontPatience
	if s.needsNobody && !s.children.lacksQuorum {
		patience = loneFrontPatience
	}
	for _, bind := range s.fronts {
		if conn := connect(ctx, bind, patience); conn != nil {
			_ = conn.Close()
		}
	}
}

// childPorts are the ports of the children of -disks whose disks are there.
type childPorts struct {
	volumes, seats []string
	neededSeats    int
	lacksQuorum    bool
}

func childPortsOf(cfg *supervisor.Config) (c childPorts) {
	for i, port := range cfg.Volumes {
		if cfg.Disks.At(i) != "" {
			c.volumes = append(c.volumes, port.Bind)
		}
	}
	for i, seat := range cfg.Disks.Seats {
		if cfg.Disks.SeatDir(seat) != "" {
			c.seats = append(c.seats, cfg.Seats[i].Bind)
		}
	}
	if len(cfg.Peers) == 0 { // with peers, the volumes are useful without a seat
		majority := len(cfg.Disks.Seats)/2 + 1
		c.neededSeats, c.lacksQuorum = min(majority, len(c.seats)), len(c.seats) < majority
	}
	return c
}

// enoughRespond waits until each child has opened its files or has failed. One bad disk must not fail the unit.
func (c *childPorts) enoughRespond(ctx context.Context) bool {
	var all sync.WaitGroup
	count := func(binds []string) *atomic.Int64 {
		n := new(atomic.Int64)
		for _, bind := range binds {
			all.Go(func() {
				if responds(ctx, bind) {
					n.Add(1)
				}
			})
		}
		return n
	}
	volumes, seats := count(c.volumes), count(c.seats)
	all.Wait()
	return int(volumes.Load()) >= min(len(c.volumes), 1) && int(seats.Load()) >= c.neededSeats
}

// responds sends a request, which waits in the port's queue until the server serves or ends. A refusal is a response, too.
func responds(ctx context.Context, bind string) bool {
	conn := connect(ctx, bind, launchPatience)
	if conn == nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_, _ = io.WriteString(conn, "GET /healthz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n") // the read fails, too
	n, _ := conn.Read(make([]byte, 4<<10))
	return n > 0
}

// connect returns nil if the port does not open in time.
func connect(ctx context.Context, bind string, patience time.Duration) net.Conn {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		if conn, err := new(net.Dialer).DialContext(ctx, "tcp", reachable(bind)); err == nil {
			return conn
		}
		if !pause.For(ctx, probeEvery) {
			return nil
		}
	}
}
