// Package follow reads the live trace of all filers and gateways of a cluster, for "weed trace" and the console.
//
// It picks up servers that join or restart. It reports every server that it can't trace, because silence would look like no requests.
package follow

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"weed/internal/cluster/live"
	"weed/internal/security/trust"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	retryEvery = 500 * time.Millisecond
	// timeout bounds a connection attempt, and the silence of a server. The server is then tried again.
	timeout = 5 * live.Heartbeat
	// Masters is the Server of a State about the masters.
	Masters = "the masters"
)

// Config says what to follow.
type Config struct {
	// Overview asks the masters for their servers. It is not used if Named has addresses.
	Overview func(context.Context) (wire.Overview, error)
	Named    []string // host:port, or https://host:port
	Filter   live.Filter
	Trust    *trust.Trust // may be nil
	TLS      *tls.Config  // may be nil
	// Login returns the key for a server that asks for one. It may be nil.
	Login func(ctx context.Context, address string) (accessKey, secret string, err error)
}

// A Sink gets what the servers send. Its methods are called one at a time. While one runs, servers queue records and then drop them.
type Sink interface {
	Record(*live.Record)
	Dropped(server string, records uint64)
	// State is called when a server is first traced, and when its problem changes. A nil problem means that it is traced.
	State(server string, problem error)
}

// ErrLeft is the last problem of a server that the masters no longer list.
var ErrLeft = errors.New("it has left the cluster")

var errNoServers = errors.New("they know no filer and no S3 gateway yet")

type follower struct {
	Config
	transport *http.Transport
	stop      context.CancelCauseFunc

	mu       sync.Mutex
	sink     Sink
	listed   []string
	problems map[string]error // has an entry for each server that has been tried
	running  map[string]bool
	traced   bool // some server has been
}

// Run follows the servers until ctx ends. It fails if the masters can't be asked at first, if all servers refuse the caller, or if
// it has traced no server in the end.
func Run(ctx context.Context, cfg Config, sink Sink) error {
	own, stop := context.WithCancelCause(ctx)
	f := &follower{Config: cfg, sink: sink, stop: stop, problems: map[string]error{}, running: map[string]bool{}}
	f.transport = &http.Transport{TLSClientConfig: cfg.TLS, DisableKeepAlives: true, DisableCompression: true,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return cfg.Trust.Dial(ctx, &net.Dialer{Timeout: timeout}, address, trust.HTTP)
		}}
	if cfg.Trust != nil { // a named https:// may be a proxy, which does not know the secret
		f.transport.DialTLSContext = (&tls.Dialer{Config: cfg.TLS}).DialContext
	}
	var group sync.WaitGroup
	for first := true; own.Err() == nil; first = false {
		addresses, err := f.find(own)
		switch {
		case own.Err() != nil:
		case err != nil && first:
			stop(err)
		case err != nil: // the known servers are still followed
			f.report(Masters, fmt.Errorf("servers that join are missed: %w", err))
		default:
			for _, address := range f.list(addresses) {
				group.Go(func() { f.follow(own, address) })
			}
		}
		wait(own)
	}
	group.Wait()
	if ctx.Err() == nil {
		return context.Cause(own)
	}
	if !f.traced {
		return errors.New("no server was traced")
	}
	return nil
}

func wait(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(retryEvery):
	}
}

// find returns the addresses of filers and gateways. A server that the masters think is down is tried, too: it may still serve clients.
func (f *follower) find(ctx context.Context) (addresses []string, err error) {
	if len(f.Named) > 0 {
		return f.Named, nil
	}
	ctx, cancel := context.WithTimeout(ctx, pause.Limit)
	defer cancel()
	o, err := f.Overview(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("the masters have not responded within %v: check the load of their machines", pause.Limit)
	}
	for i := range o.Servers {
		if s := &o.Servers[i]; s.Role == wire.RoleFiler || s.Role == wire.RoleGateway {
			addresses = append(addresses, s.Address)
		}
	}
	return addresses, err
}

// list notes the current servers, and returns those that are not followed yet.
func (f *follower) list(addresses []string) (added []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.listed = addresses
	for _, address := range addresses {
		if !f.running[address] {
			f.running[address], added = true, append(added, address)
		}
	}
	if len(f.running) == 0 {
		f.change(Masters, errNoServers)
	} else if f.problems[Masters] != nil {
		f.change(Masters, nil)
	}
	return added
}

// follow traces one server again and again, until it has failed and the masters no longer list it.
func (f *follower) follow(ctx context.Context, address string) {
	var key *credentials
	for {
		err := f.stream(ctx, address, key)
		if key == nil && f.Login != nil && statusOf(err) == http.StatusUnauthorized {
			if accessKey, secret, missing := f.Login(ctx, address); missing != nil {
				err = fmt.Errorf("%w: %w", err, missing)
			} else {
				key = &credentials{accessKey, secret}
				continue
			}
		}
		if ctx.Err() != nil {
			return
		}
		f.report(address, err)
		wait(ctx)
		if statusOf(err) != 0 { // a refusal is logged by the server, and seldom passes at once
			for range 5 {
				wait(ctx)
			}
		}
		if ctx.Err() != nil || f.forget(address) {
			return
		}
	}
}

func (f *follower) forget(address string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if slices.Contains(f.listed, address) {
		return false
	}
	f.sink.State(address, ErrLeft)
	delete(f.running, address)
	delete(f.problems, address)
	return true
}

func (f *follower) report(server string, problem error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.change(server, problem)
	f.traced = f.traced || problem == nil
	for address := range f.running {
		if status := statusOf(f.problems[address]); status != http.StatusUnauthorized && status != http.StatusForbidden {
			return
		}
	}
	if len(f.running) > 0 {
		f.stop(errors.New("every server has refused the trace: it is only for administrators"))
	}
}

// change passes a state on if it is new. The caller holds mu.
func (f *follower) change(server string, problem error) {
	if before, tried := f.problems[server]; !tried || fmt.Sprint(before) != fmt.Sprint(problem) {
		f.sink.State(server, problem)
	}
	f.problems[server] = problem
}
