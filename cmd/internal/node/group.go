package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weed/internal/http/httpx"
	"weed/internal/meta/forward"
	"weed/internal/meta/group"
	"weed/internal/ops/detach"
	"weed/internal/security/trust"
	"weed/raftstore"
)

const (
	handshakeTime    = 5 * time.Second
	handshakesAtOnce = 1024
)

// metadataGroup is what a process has to do with the group that keeps the metadata: it uses the group, and may be a member. nil stands for no group.
type metadataGroup struct {
	cfg   group.Config
	trust *trust.Trust
	bind  string // the port that the member shares with a server; "" if this process is no member
	idle  time.Duration
	// listener is the port of bind, if the process has got it from its parent.
	listener net.Listener

	// These are set while during runs, for a member.
	member *group.Member
	port   *httpx.Mux
}

// moveTimeout is how long the former address of a member must be silent: three heartbeat intervals, as for all servers.
func (n node) moveTimeout() time.Duration { return 3 * n.pulse }

// during runs the member while run runs. If the member fails, run's context ends.
func (g *metadataGroup) during(ctx context.Context, logger *slog.Logger, run func(context.Context) error) (err error) {
	if g == nil || g.bind == "" {
		return run(ctx)
	}
	if err := checkForeignTree(g.cfg.Dir); err != nil {
		return err
	}
	ln := g.listener
	if ln == nil {
		if ln, err = httpx.Listen(g.bind); err != nil {
			return err
		}
	}
	g.cfg.Log, g.cfg.Dial = logger.With("group", "metadata"), g.dial
	record, _ := detach.ReadRecord(g.cfg.Dir) // without it the metadata stays with the original's store, and the masters refuse it
	g.cfg.Handover = record.Handover()
	if g.member, err = group.Open(ctx, g.cfg); err != nil {
		return errors.Join(err, ln.Close())
	}
	g.port = httpx.SplitGroup(ln, g.idle, logger)
	// The member outlives the servers, because they need the store until they have drained.
	memberCtx, stopMember := context.WithCancel(context.WithoutCancel(ctx))
	ctx, stopServers := context.WithCancel(ctx)
	defer stopServers()
	var all sync.WaitGroup
	var memberErr error
	all.Go(func() { g.accept(memberCtx) })
	all.Go(func() {
		memberErr = g.member.Run(memberCtx)
		stopServers()
		_ = g.port.Raft().Close() // never fails
	})
	err = run(ctx)
	stopMember()
	all.Wait()
	return errors.Join(g.withAdvice(memberErr), err, g.port.Close())
}

func (g *metadataGroup) withAdvice(err error) error {
	switch {
	case errors.Is(err, raftstore.ErrTwoStates):
		return fmt.Errorf("%w: stores are never merged: start one of the two machines with an empty -dir, and copy its data with a client", err)
	case errors.Is(err, raftstore.ErrSuperseded):
		return fmt.Errorf("%w: move %s away, and with weed server also the master's directory; keep any volumes, and start again", err, g.cfg.Dir)
	}
	return err
}

// accept gives the member the connections of servers that have the secret, until the port closes.
func (g *metadataGroup) accept(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	slots := make(chan struct{}, handshakesAtOnce)
	for {
		slots <- struct{}{}
		raw, err := g.port.Raft().Accept()
		if err != nil {
			return
		}
		all.Go(func() {
			conn := tls.Server(raw, g.trust.Server())
			within, cancel := context.WithTimeout(ctx, handshakeTime)
			err := conn.HandshakeContext(within)
			cancel()
			<-slots
			if err != nil {
				_ = raw.Close() // the other end reports it
				return
			}
			g.member.ServeConn(conn)
		})
	}
}

func (g *metadataGroup) dial(ctx context.Context, address string) (net.Conn, error) {
	return g.trust.DialAfter(ctx, address, httpx.GroupByte)
}

// portAt returns the listener of the server at bind if the member shares that port, and otherwise nil. That server then has the member's metrics.
func (g *metadataGroup) portAt(bind string, registry *prometheus.Registry) net.Listener {
	if g == nil || g.member == nil || g.bind != bind {
		return nil
	}
	registry.MustRegister(g.member)
	return g.port.HTTP()
}

// client returns the store of a filer or a gateway.
func (g *metadataGroup) client() *forward.Client {
	cfg := forward.Config{Peers: g.cfg.Peers, Dial: g.dial}
	if g.member != nil {
		cfg.Local = g.member.Server()
	}
	return forward.NewClient(cfg)
}
