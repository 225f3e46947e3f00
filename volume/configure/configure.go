// Package configure asks the masters to change who holds volumes. The volume server uses it, and so do the played ones of
// tools/scale.
//
// When a server fails, all that share volumes with it ask at once, each for many volumes. So a server has one request under way to
// a master, and the wishes that come meanwhile share the next. A connection for each wish would use up the master's files.
package configure

import (
	"context"
	"errors"
	"slices"
	"sync"

	"weed/client"
	"weed/internal/wire"
)

// Asker sends the wishes of one server. Ask may be called concurrently.
type Asker struct {
	client *client.Client

	mu     sync.Mutex        // guards queues, and what waits in them
	queues map[string]*queue // by master: a leader that hangs must not hold up requests to the next
}

type queue struct {
	turn    chan struct{} // full while a request is under way
	waiting []*wish
}

type wish struct {
	wanted  wire.VolumeConfig
	done    chan struct{}
	inForce wire.VolumeConfig // set before done is closed, as is err
	err     error
}

// New returns an Asker that uses the connections of c.
func New(c *client.Client) *Asker { return &Asker{client: c, queues: map[string]*queue{}} }

// Ask asks a master for a configuration, and returns the one in force, be it that or another. After an error the change may take
// effect or not.
func (a *Asker) Ask(ctx context.Context, master string, wanted wire.VolumeConfig) (wire.VolumeConfig, error) {
	w := &wish{wanted: wanted, done: make(chan struct{})}
	q := a.add(master, w)
	for {
		select {
		case <-w.done:
			return w.inForce, w.err
		case <-ctx.Done():
			a.remove(q, w)
			return wire.VolumeConfig{}, ctx.Err()
		case q.turn <- struct{}{}:
			if some := a.take(q, w); len(some) > 0 {
				a.send(ctx, master, some)
				for _, one := range some {
					close(one.done)
				}
			}
			<-q.turn
		}
	}
}

func (a *Asker) add(master string, w *wish) *queue {
	a.mu.Lock()
	defer a.mu.Unlock()
	q := a.queues[master]
	if q == nil {
		q = &queue{turn: make(chan struct{}, 1)}
		a.queues[master] = q
	}
	q.waiting = append(q.waiting, w)
	return q
}

func (a *Asker) remove(q *queue, w *wish) {
	a.mu.Lock()
	defer a.mu.Unlock()
	q.waiting = slices.DeleteFunc(q.waiting, func(other *wish) bool { return other == w })
}

// take returns the wishes of the next request. A caller whose own wish has been sent leaves that to the others.
func (a *Asker) take(q *queue, own *wish) (some []*wish) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.Contains(q.waiting, own) {
		n := min(len(q.waiting), wire.MaxConfigured)
		some, q.waiting = q.waiting[:n], q.waiting[n:]
	}
	return some
}

// send sets the outcomes of wishes.
func (a *Asker) send(ctx context.Context, master string, some []*wish) {
	if len(some) > 1 && a.sendTogether(ctx, master, some) {
		return
	}
	for _, w := range some {
		w.err = a.client.PostJSON(ctx, master, wire.PathConfigure, &w.wanted, &w.inForce)
	}
}

// sendTogether is send by one request. It returns false if the master is of a version that does not know it.
func (a *Asker) sendTogether(ctx context.Context, master string, some []*wish) bool {
	wanted := make([]wire.VolumeConfig, len(some))
	for i, w := range some {
		wanted[i] = w.wanted
	}
	var outcomes []wire.Configured
	err := a.client.PostJSON(ctx, master, wire.PathConfigureMany, wanted, &outcomes)
	if len(outcomes) != len(some) && !errors.Is(err, client.ErrUnavailable) {
		return false
	}
	for i, w := range some {
		switch {
		case err != nil:
			w.err = err
		case outcomes[i].InForce == nil:
			w.err = errors.New(outcomes[i].Error)
		default:
			w.inForce = *outcomes[i].InForce
		}
	}
	return true
}
