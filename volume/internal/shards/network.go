package shards

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/disk/iosched"
	"weed/internal/erasure"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/replication"
	"weed/volume/internal/core"
)

const (
	// readTimeout bounds how long a client's request waits for one holder, before the range is computed from the others.
	readTimeout = 3 * time.Second
	// stepTimeout bounds one request of a step, for which no client waits.
	stepTimeout = 30 * time.Second
	// A holder that has not responded is probed at this interval, at most so many times. After that a read tries it again.
	probeEvery, maxProbes = 200 * time.Millisecond, 3000
)

var (
	errNoHolder = errors.New("no server has it")
	errSilent   = errors.New("does not respond")
)

// Network is the erasure.Network of a server's coded copies.
type Network struct {
	node *core.Node

	mu     sync.RWMutex         // guards what follows
	ctx    context.Context      // of probes; nil while the server does not run
	silent map[string]time.Time // the holders that are being probed, and until when each counts as late
	probes sync.WaitGroup
}

// NewNetwork returns a network that knows no silent holder.
func NewNetwork(node *core.Node) *Network {
	return &Network{node: node, silent: map[string]time.Time{}}
}

// Run lets the network probe holders until ctx ends.
func (n *Network) Run(ctx context.Context) {
	n.mu.Lock()
	n.ctx = ctx
	n.mu.Unlock()
	<-ctx.Done()
	n.mu.Lock()
	n.ctx = nil
	n.mu.Unlock()
	n.probes.Wait()
}

// Near implements erasure.Network.
func (n *Network) Near(holder string) bool { return holder == n.node.Self.Name }

// Read implements erasure.Network.
func (n *Network) Read(holder string, id erasure.ShardID, p []byte, offset int64) error {
	if n.Near(holder) {
		return n.node.Shelf.Read(id, p, offset)
	}
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	return n.get(ctx, holder, shardPath(id, offset, len(p)), p)
}

// Load implements erasure.Loader.
func (n *Network) Load(holder string, id erasure.ShardID, offset, length int64) error {
	if n.Near(holder) {
		n.node.Shelf.Load(id, offset, length)
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	return n.get(ctx, holder, shardPath(id, offset, 0)+"&load="+strconv.FormatInt(length, 10), nil)
}

func shardPath(id erasure.ShardID, offset int64, length int) string {
	b := strconv.AppendUint(append(make([]byte, 0, 128), wire.PathShard+"?volumeId="...), uint64(id.Volume), 10)
	b = strconv.AppendUint(append(b, "&code="...), id.Code, 10)
	b = strconv.AppendInt(append(b, "&number="...), int64(id.Number), 10)
	b = strconv.AppendInt(append(b, "&offset="...), offset, 10)
	return string(strconv.AppendInt(append(b, "&length="...), int64(length), 10))
}

// get fills p with another server's response. A server that does not respond is not asked again until a probe has reached it.
func (n *Network) get(ctx context.Context, server, path string, p []byte) error {
	n.mu.RLock()
	lateUntil, silent := n.silent[server]
	n.mu.RUnlock()
	if silent {
		return silenceOf(n.node.AddressOf(replication.Server(server)), time.Now().Before(lateUntil))
	}
	return n.ask(ctx, server, path, p)
}

func silenceOf(address string, late bool) error {
	if late {
		return fmt.Errorf("%s %w", address, erasure.ErrLate)
	}
	return fmt.Errorf("%s %w", address, errSilent)
}

func isTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, client.ErrLate)
}

// ask is get that also asks a silent server.
func (n *Network) ask(ctx context.Context, server, path string, p []byte) error {
	if server == "" {
		return errNoHolder
	}
	address := n.node.AddressOf(replication.Server(server))
	status, body, err := n.node.Client.Forward(ctx, &client.Request{Method: fasthttp.MethodGet, Host: address, Path: path, Idempotent: true}, p[:0:len(p)])
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case err != nil:
		n.watch(server, err)
		return silenceOf(address, isTimeout(err))
	case status != fasthttp.StatusOK:
		return fmt.Errorf("%s responds %d: %.200s", address, status, body)
	case len(body) != len(p):
		return fmt.Errorf("%s sends %d bytes, not %d", address, len(body), len(p))
	}
	copy(p, body) // it is there already, unless it came in a larger buffer
	return nil
}

// watch counts a server as silent until it responds to a probe.
func (n *Network) watch(server string, why error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, silent := n.silent[server]; silent || n.ctx == nil {
		return
	}
	if n.silent[server] = time.Now(); isTimeout(why) {
		n.silent[server] = time.Now().Add(pause.Limit)
	}
	n.node.Log.Info("a holder of shards does not respond: its shards are computed from the others", "server", n.node.AddressOf(replication.Server(server)), "error", why)
	ctx := n.ctx
	n.probes.Go(func() {
		n.probe(ctx, server)
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.silent, server)
	})
}

// probe returns when a server responds, or has been silent for long.
func (n *Network) probe(ctx context.Context, server string) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for range maxProbes {
		within, cancel := context.WithTimeout(ctx, time.Second)
		err := n.node.Client.GetJSON(within, n.node.AddressOf(replication.Server(server)), "/healthz", nil)
		cancel()
		if err == nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// Longer implements erasure.Waiter. The attempts get longer step by step, because one holder may hang for good while the others come back.
func (n *Network) Longer(failed time.Time) erasure.Network {
	waited := time.Since(failed)
	if waited >= pause.Limit {
		return nil
	}
	return lastWay{n, max(readTimeout, waited), failed.Add(pause.Limit)}
}

// lastWay is the network of a client's read that needs a late holder.
type lastWay struct {
	*Network
	timeout time.Duration
	end     time.Time
}

// Read implements erasure.Network.
func (n lastWay) Read(holder string, id erasure.ShardID, p []byte, offset int64) error {
	if n.Near(holder) {
		return n.node.Shelf.Read(id, p, offset)
	}
	if time.Until(n.end) <= 0 { // a request without time would mark a sound holder as silent
		return silenceOf(n.node.AddressOf(replication.Server(holder)), true)
	}
	ctx, cancel := context.WithTimeout(context.Background(), min(n.timeout, max(readTimeout, time.Until(n.end))))
	defer cancel()
	return n.ask(ctx, holder, shardPath(id, offset, len(p)), p)
}

// patient is the network of one step. It waits longer than a client would, and ends with the step.
type patient struct {
	*Network
	ctx   context.Context
	class iosched.Class
	cold  bool // holders read their disks, not their page caches
}

// Read implements erasure.Network.
func (n patient) Read(holder string, id erasure.ShardID, p []byte, offset int64) error {
	if n.Near(holder) {
		return n.node.Shelf.ReadInPass(id, p, offset, n.node.Runs(n.ctx, n.node.Shelf.DirOf(id), n.class), n.cold)
	}
	path := shardPath(id, offset, len(p))
	if n.cold {
		path += "&cold=1"
	}
	return n.fill(holder, path, p)
}

// Longer implements erasure.Waiter. The masters repeat a step that has failed.
func (patient) Longer(time.Time) erasure.Network { return nil }

func (n patient) fill(server, path string, p []byte) error {
	ctx, cancel := context.WithTimeout(n.ctx, stepTimeout)
	defer cancel()
	return n.get(ctx, server, path+"&"+wire.ClassParam+"="+n.class.String(), p)
}
