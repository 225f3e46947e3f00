package client

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"weed/internal/task/pause"
)

// A server that is stopped or cut off refuses nothing, so a request to it waits for IOTimeout. A short timeout would break requests that
// are merely slow. So a request that could go to another server is watched: when its response is late, the client probes the server over a
// new connection, and gives the request up only if the probe gets no response either.

const (
	probeAfter   = 300 * time.Millisecond // without a response; also the time between two probes for one request
	probeTimeout = 700 * time.Millisecond
	// silentMemory is how long a silent server is remembered that no request is for.
	silentMemory = time.Minute
)

var errSilent error = lateError{fmt.Errorf("%w: the server does not respond", ErrUnavailable)}

// silentServers are the servers whose last probe got no response.
type silentServers struct {
	probes singleflight.Group // by address
	some   atomic.Bool        // probed is not empty

	mu     sync.Mutex
	probed map[string]time.Time // by address
}

func (s *silentServers) note(host string, silent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.probed, func(h string, at time.Time) bool { return h == host || time.Since(at) > silentMemory })
	if silent {
		if s.probed == nil {
			s.probed = map[string]time.Time{}
		}
		s.probed[host] = time.Now()
	}
	s.some.Store(len(s.probed) > 0)
}

// isSilent reports whether the last probe of a server got no response. It probes such a server again in the background, so that no
// request has to find out whether the server is back.
func (c *Client) isSilent(to hostKey) bool {
	if !c.silent.some.Load() {
		return false
	}
	c.silent.mu.Lock()
	at, silent := c.silent.probed[to.addr]
	c.silent.mu.Unlock()
	if silent && time.Since(at) > probeAfter {
		c.probe(to)
	}
	return silent
}

// probe finds out whether a server is silent. The result is a bool. Any response counts, and so does a refused connection: the request
// then fails by itself, or a server that shuts down still completes it. The probe bypasses the pool, which waiting requests may have filled.
func (c *Client) probe(to hostKey) <-chan singleflight.Result {
	return c.silent.probes.DoChan(to.addr, func() (any, error) {
		ctx, cancel := pause.WithTimeout(c.root, probeTimeout)
		defer cancel()
		at, err := c.pool.endpointOf(to)
		if err != nil {
			return false, err
		}
		nc, err := c.pool.dial(ctx, &at)
		if err == nil {
			defer nc.Close()
			defer context.AfterFunc(ctx, func() { nc.Close() })()
			if _, err = nc.Write([]byte("GET " + at.prefix + "/healthz HTTP/1.1\r\nHost: " + at.authority + "\r\nConnection: close\r\n\r\n")); err == nil {
				_, err = nc.Read(make([]byte, 512))
			}
		}
		silent := err != nil && (isTimeout(err) || pause.TimedOut(ctx))
		c.silent.note(to.addr, silent)
		return silent, nil
	})
}

// startWatched is start for a request that is given up if its server is silent. The error is then ErrUnavailable.
func (c *Client) startWatched(ctx context.Context, o *outgoing) (*conn, error) {
	to := c.keyOf(o)
	attempt, giveUp := context.WithCancel(ctx)
	defer giveUp()
	watch := time.AfterFunc(probeAfter, func() {
		defer giveUp()
		for !c.isSilent(to) {
			select {
			case probed := <-c.probe(to):
				if probed.Val.(bool) {
					return
				}
			case <-attempt.Done():
				return
			}
			select {
			case <-time.After(probeAfter):
			case <-attempt.Done():
				return
			}
		}
	})
	defer watch.Stop()
	cn, err := c.exchange(attempt, o)
	switch {
	case err == nil && cn.stop():
		// The watch ends with the response's headers. From here on only the caller's context closes the connection.
		if cn.stop = nil; ctx.Done() != nil {
			cn.stop = context.AfterFunc(ctx, cn.abort)
		}
		return cn, nil
	case err == nil: // given up at the last moment: the connection is being closed
		cn.finish(false)
	case attempt.Err() == nil:
		return nil, err
	}
	return nil, orContext(ctx, fmt.Errorf("%s: %w", o.host, errSilent))
}

// silentLast returns the locations with the silent servers at the end.
func (c *Client) silentLast(locs []Location) []Location {
	if !c.silent.some.Load() {
		return locs
	}
	var up, silent []Location
	for _, l := range locs {
		if c.isSilent(c.blobKey(l.URL)) {
			silent = append(silent, l)
		} else {
			up = append(up, l)
		}
	}
	return slices.Concat(up, silent)
}

type unlessSilentKey struct{}

// UnlessSilent returns a context with which PostJSON fails after about a second if the server does not respond at all, as when it is stopped
// or cut off. The error is ErrUnavailable. A server that is only slow is waited for. It is for callers that can turn to another server.
func UnlessSilent(ctx context.Context) context.Context {
	return context.WithValue(ctx, unlessSilentKey{}, true)
}
