package keyring

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/internal/security/auth"
	"weed/internal/task/pause"
)

// OnDemand is a Ring that asks the masters only while clients log in. It is for masters and volume servers, of which there may be
// thousands that no user ever asks. It is an auth.Users.
type OnDemand struct {
	ring  *Ring
	mu    sync.Mutex                // is held while the masters are asked
	tried atomic.Pointer[time.Time] // when the last question ended
	heard atomic.Pointer[time.Time] // when the last answer came
	late  atomic.Bool               // the last question has timed out
}

// trustedFor is how long the last answer counts while no master answers. It may be days old, and a key was deleted since.
const trustedFor = time.Minute

// NewOnDemand returns one that has not asked yet.
func NewOnDemand(cfg Config) *OnDemand {
	d := &OnDemand{ring: New(cfg)}
	d.tried.Store(new(time.Time))
	d.heard.Store(new(time.Time))
	return d
}

// current asks the masters if that is due, and reports whether the ring can be trusted.
func (d *OnDemand) current() bool {
	every := d.ring.cfg.Every
	switch age := time.Since(*d.tried.Load()); {
	case age >= 2*every:
		d.mu.Lock()
		d.ask()
	case age >= every && d.mu.TryLock(): // under load one request asks, and the others go on
		d.ask()
	}
	// Without a recent response, masters that are only slow are the last way.
	for began := time.Now(); !d.isTrusted() && d.late.Load() && time.Since(began) < pause.Limit; {
		time.Sleep(every)
		d.mu.Lock()
		d.ask()
	}
	return d.isTrusted()
}

func (d *OnDemand) isTrusted() bool { return time.Since(*d.heard.Load()) < trustedFor }

// ask is called with d.mu, and unlocks it.
func (d *OnDemand) ask() {
	defer d.mu.Unlock()
	if time.Since(*d.tried.Load()) < d.ring.cfg.Every {
		return
	}
	err := d.ring.refresh(context.Background())
	now := time.Now()
	if err == nil {
		d.heard.Store(&now)
	}
	d.late.Store(errors.Is(err, client.ErrLate) || errors.Is(err, context.DeadlineExceeded))
	d.tried.Store(&now)
}

// Knows implements auth.Users.
func (d *OnDemand) Knows(accessKey, secret string) (bool, error) {
	if !d.current() {
		return false, errUnheard
	}
	return d.ring.Knows(accessKey, secret)
}

// Stamp is Ring.Stamp, with the keys that Knows has used.
func (d *OnDemand) Stamp(accessKey string) string { return d.ring.Stamp(accessKey) }

// Refresh asks the masters now.
func (d *OnDemand) Refresh(ctx context.Context) { d.ring.Refresh(ctx) }

// User implements auth.Users.
func (d *OnDemand) User(accessKey string) auth.User {
	if !d.current() {
		return nobody
	}
	return d.ring.User(accessKey)
}
