package sites

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/meta/lease"
	"weed/internal/meta/paused"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
)

const (
	settingLease = "sites/lease" // its value is the holder. Another server takes it after it has seen the same version for leaseTime
	leaseTime    = 5 * time.Second
	surveyEvery  = time.Second
	sweepEvery   = time.Hour
	// messagesAtOnce bounds the memory of all senders of a process.
	messagesAtOnce = 16
)

// Run does the background work until ctx ends. Every filer and gateway runs it, and the holder of the lease sends. name is that of this process.
func (s *Service) Run(ctx context.Context, name string, m *Metrics) {
	if _, err := s.Buckets(); err != nil { // this store keeps no buckets
		return
	}
	defer s.peers.close()
	var group sync.WaitGroup
	defer group.Wait()
	group.Go(func() { m.follow(ctx, s) })
	group.Go(func() {
		for wait := time.Minute; pause.For(ctx, wait); wait = sweepEvery {
			if err := s.sweep(ctx); err != nil && ctx.Err() == nil {
				s.Log.Warn("not all that was set aside and has expired was deleted", "error", err)
			}
		}
	})
	var seen store.Version
	for seenAt := time.Now(); pause.For(ctx, surveyEvery); {
		if _, version, err := s.Store.Setting(ctx, settingSites); err != nil || version == 0 || !s.canSend(ctx) {
			continue
		}
		holder, version, err := s.Store.Setting(ctx, settingLease)
		if err != nil {
			continue
		}
		if version != seen {
			seen, seenAt = version, time.Now()
		}
		write := func(ctx context.Context, was store.Version, holder string, _ time.Time) (store.Version, error) {
			return s.Store.SetSetting(ctx, settingLease, was, []byte(holder))
		}
		row := lease.Row{Version: version, Holder: string(holder), Until: seenAt.Add(leaseTime)}
		if l := lease.Claim(lease.Config{Owner: name, Term: leaseTime, Now: time.Now, Write: write}, row); l != nil {
			l.Hold(ctx, s.lead)
		}
	}
}

// canSend reports whether this server can open the key of a link.
func (s *Service) canSend(ctx context.Context) bool {
	r, _, err := s.registry(ctx)
	for i := 0; err == nil && i < len(r.Sites); i++ {
		if _, err := r.Sites[i].key(s.Secret()); err == nil {
			return true
		}
	}
	return false
}

// leader runs a sender for each home.
type leader struct {
	*Service
	runners map[string]*running
	group   sync.WaitGroup
	homes   atomic.Int64
	slots   chan struct{}
	daily   sync.Mutex
}

type running struct {
	way  string // changes when the sender needs another peer
	stop context.CancelFunc
	done chan struct{}
}

// lead works while this server has the lease.
func (s *Service) lead(ctx context.Context) {
	l := &leader{Service: s, runners: map[string]*running{}, slots: make(chan struct{}, messagesAtOnce)}
	ctx, cancel := context.WithCancel(ctx)
	defer l.group.Wait()
	defer cancel()
	l.group.Go(func() { s.shareUsers(ctx) })
	l.group.Go(func() { s.patrol(ctx) })
	failing := outage.New(s.Log, outage.Grace, "the links with other sites can't be read: trying again", "the links with other sites can be read again")
	for ok := true; ok; ok = pause.For(ctx, surveyEvery) {
		r, _, err := s.registry(ctx)
		if err == nil && len(r.Sites) == 0 {
			return
		}
		if err == nil {
			err = errors.Join(l.survey(ctx, r), l.reseal(ctx, r))
		}
		if ctx.Err() == nil {
			failing.Note(err)
		}
	}
}

func (l *leader) survey(ctx context.Context, r *registry) error {
	list, err := l.allBuckets(ctx)
	for name, run := range l.runners {
		select {
		case <-run.done:
			delete(l.runners, name)
		default:
		}
	}
	for i := range list {
		in := &list[i]
		for j := range r.Sites {
			if p := &r.Sites[j]; p.MirrorsAll && p.Life == r.life && in.Site.Role == "" && in.Pending() == nil {
				err = errors.Join(err, l.link(ctx, r, p, in.Name, false))
			}
		}
		if in.Site.Role.IsHome() {
			l.start(ctx, r, in)
		}
	}
	l.homes.Store(int64(len(l.runners)))
	return err
}

func (l *leader) start(ctx context.Context, r *registry, in *objects.Bucket) {
	way := in.Site.Peer
	if p, err := r.find(way); err == nil {
		way = p.way()
	}
	if run := l.runners[in.Name]; run != nil {
		if run.way != way {
			run.stop()
		}
		return
	}
	b, _ := l.bucket(in.Name) // Run has seen that the store has buckets
	run := &runner{home: newHome(b, l.peerOf(r, in.Site.Peer)), homes: &l.homes, slots: l.slots, daily: &l.daily,
		outage: outage.New(l.Log, outage.Grace, "a bucket is not mirrored: its changes wait", "a bucket is mirrored again")}
	ctx, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	l.runners[in.Name] = &running{way, stop, done}
	l.group.Go(func() {
		defer close(done)
		defer stop()
		run.run(ctx)
	})
}

// reseal seals the keys of the links again after the cluster has got a new secret.
func (l *leader) reseal(ctx context.Context, r *registry) error {
	own := l.Secret()
	for i := range r.Sites {
		key, err := r.Sites[i].key(own)
		if err != nil || own.HasSealed(r.Sites[i].Sealed) {
			continue
		}
		return l.changeSite(ctx, r.Sites[i].Name, func(_ *registry, p *site) error {
			if p.KeyID != key.ID() {
				return nil
			}
			return p.setKey(own, key)
		})
	}
	return nil
}

// sweep deletes what has been set aside for long enough, and the marks of unlinked buckets. It is safe on several servers at once.
func (s *Service) sweep(ctx context.Context) error {
	r, _, err := s.registry(ctx)
	if err != nil || !r.used {
		return err
	}
	if reason, err := paused.Reason(ctx, s.Store); err != nil || reason != "" { // a restore may be meant to bring these versions back
		return err
	}
	list, err := s.allBuckets(ctx)
	before := s.Clock.Cutoff(s.Now()).AddDate(0, 0, -r.keepDays())
	for i := range list {
		if site := list[i].Site; site.Role != "" {
			b, _ := s.bucket(list[i].Name) // the store has buckets
			_, failure := b.discard(ctx, "", func(k *objects.Kept) bool { return !k.Unsent && k.At.Before(before) })
			if failure == nil && site.Role == objects.Unlinked {
				failure = b.ClearMarks(ctx, site.Term)
			}
			if !errors.Is(failure, store.ErrConflict) {
				err = errors.Join(err, failure)
			}
		}
	}
	return err
}
