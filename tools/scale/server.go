package main

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/internal/wire"
	"weed/volume/configure"
	"weed/volume/report"
)

// maxAsking is how many calls to masters a volume server has under way, as in package replica.
const maxAsking = 64

// server is one played volume server. What it tells masters, and when, is decided by the code of the real one.
type server struct {
	fleet *fleet
	name  string // host:port
	slots int
	wake  chan struct{}

	registered atomic.Bool
	master     atomic.Pointer[string]
	end        atomic.Pointer[context.CancelFunc] // nil while it is stopped

	mu       sync.Mutex
	copies   []wire.VolumeInfo // in order of ids; replaced, never changed, since the server starts
	reporter *report.Reporter
	fellows  uint64         // the hash of those that it was told to remember
	client   *client.Client // of this life, as each server has its own connections
	asker    *configure.Asker
	asking   chan struct{}
	learning map[uint32]string // servers that are brought to the log of a volume which this one leads
}

func (s *server) up() bool { return s.end.Load() != nil }

func (s *server) held() []wire.VolumeInfo {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.copies
}

// start begins a life of the server after a delay.
func (s *server) start(delay time.Duration) {
	c, err := client.New(client.Config{MaxConnsPerHost: report.Connections})
	if err != nil {
		s.fleet.fail(err)
		return
	}
	ctx, end := context.WithCancel(context.Background())
	s.mu.Lock()
	s.client, s.asking, s.learning = c, make(chan struct{}, maxAsking), map[uint32]string{}
	s.reporter, s.asker = report.New(s.fleet.masters, s.fleet.pulse), configure.New(c)
	s.mu.Unlock()
	s.end.Store(&end)
	s.fleet.running.Go(func() {
		s.run(ctx, delay)
		if err := c.Close(); err != nil {
			s.fleet.fail(err)
		}
	})
}

// stop ends it as a kill does.
func (s *server) stop() {
	if end := s.end.Swap(nil); end != nil {
		(*end)()
	}
	s.registered.Store(false)
}

func (s *server) run(ctx context.Context, delay time.Duration) {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	for {
		wake := s.wake
		if s.reporter.Lost() {
			wake = nil
		}
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-wake:
		}
		s.beat(ctx)
		timer.Reset(s.reporter.Wait())
	}
}

// beat sends one heartbeat.
func (s *server) beat(ctx context.Context) {
	master := s.reporter.Master()
	s.master.Store(&master)
	defer func() {
		if s.reporter.Master() != master {
			s.client.CloseIdle(master)
		}
	}()
	hb := &wire.Heartbeat{URL: s.name, PublicURL: s.name, DataCenter: "DefaultDataCenter", Rack: "DefaultRack", Max: s.slots, Fellows: s.fellows,
		Disks: []wire.Disk{{Dir: "/data", CopyBytes: 1 << 40, SpareBytes: 1<<40 - uint64(time.Now().UnixMicro())}}}
	s.reporter.Compose(hb, s.held())
	call, cancel := context.WithTimeout(ctx, s.reporter.Timeout())
	defer cancel()
	var reply wire.HeartbeatReply
	err := s.client.PostJSON(call, master, s.reporter.Path(), hb, &reply)
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		s.registered.Store(false)
		var answer *client.StatusError
		if !errors.As(err, &answer) || answer.Status != http.StatusServiceUnavailable || !s.reporter.Stays() {
			s.reporter.Missed(errors.Is(err, context.DeadlineExceeded))
		}
		return
	}
	if told := reply.Fellows; told != nil {
		s.fellows = told.Hash
		s.reporter.Among(len(told.Servers))
	}
	for i := range reply.Configs {
		c := &reply.Configs[i]
		s.fleet.configured(c)
		s.change(c.ID, func(v *wire.VolumeInfo) { // also if it is no member any more
			if v.CopyEpoch < c.Epoch {
				v.CopyEpoch, v.InSync = c.Epoch, false
			}
		})
	}
	if s.reporter.Answered(&reply) {
		s.registered.Store(true)
	}
}

// kick asks for a heartbeat at once.
func (s *server) kick() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// change changes what the server has of a volume, if it has it, and tells the master.
func (s *server) change(id uint32, change func(*wire.VolumeInfo)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, ok := find(s.copies, id)
	if !ok {
		return
	}
	after := s.copies[i]
	if change(&after); after != s.copies[i] {
		s.copies = slices.Clone(s.copies)
		s.copies[i] = after
		s.kick()
	}
}

// configure asks the master to change who holds a volume, again and again as real servers do.
func (s *server) configure(ctx context.Context, next *wire.VolumeConfig) {
	s.mu.Lock()
	asking, asker := s.asking, s.asker
	s.mu.Unlock()
	s.fleet.running.Go(func() {
		select {
		case asking <- struct{}{}:
		case <-ctx.Done():
			return
		}
		defer func() { <-asking }()
		for s.up() && ctx.Err() == nil {
			call, cancel := context.WithTimeout(ctx, 5*time.Second)
			inForce, err := asker.Ask(call, *s.master.Load(), *next)
			cancel()
			if err == nil {
				s.fleet.configured(&inForce)
				return
			}
			select {
			case <-time.After(s.fleet.lease / 10):
			case <-ctx.Done():
			}
		}
	})
}
