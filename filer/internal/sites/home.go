package sites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/objects"
	"weed/internal/text/plaintext"
	"weed/internal/wire"
)

const (
	// A home stops taking writes for a promotion only if the mirror is at most so far behind.
	handoverLag = 30 * time.Second
	offerEvery  = time.Minute
)

var (
	// errAgain says that the link has changed, and that the next review can come at once.
	errAgain = errors.New("the link has changed")
	errOver  = errors.New("the bucket is no home any more")
)

// home is the sender of one bucket. It has no goroutines: run.go drives it, and so does the simulator. One goroutine at a time may call review.
type home struct {
	*bucket
	peer peer

	session   *session // nil until the mirror follows
	offered   string   // the term of the last offer
	nextOffer time.Time
	lag       lag
	nextLag   time.Time
	confirmed objects.Sum // the settings that the mirror has
	accepted  time.Time   // when the mirror's administrator has last agreed to set locked versions aside
	full      atomic.Bool // the mirror takes no contents

	mu      sync.Mutex
	busy    map[string]bool // keys on a lane
	failing map[string]*failure
	// narrowUntil is the end of the time in which messages have at most narrowBytes.
	narrowUntil time.Time
	restUntil   time.Time // see freeingRest
}

func newHome(b *bucket, p peer) *home {
	return &home{bucket: b, peer: p, busy: map[string]bool{}, failing: map[string]*failure{}}
}

// view is what one review knows.
type view struct {
	in       *objects.Bucket
	own      objects.Site
	restored bool
	notes    notes // from before the mirror was asked
	lanes    lanes
	progress progress
	mirror   *answer
}

// review asks the mirror for its state, and takes the next step of the link. After nil there is a session, and so there is after the mirror's trouble.
func (h *home) review(ctx context.Context) error {
	v, err := h.look(ctx)
	if err != nil {
		return err
	}
	own, theirs := v.own, v.mirror.Site
	switch {
	case v.isDeposed():
		return h.depose(ctx, v)
	case own.Role == objects.Leaving && theirs.Token != own.Token: // a token never returns, so no late call can promote the mirror
		own.Role, own.Token = objects.Home, ""
		return h.change(ctx, v, own)
	case theirs.Role.IsHome() && theirs.Pair == own.Pair && theirs.Epoch < own.Epoch:
		return fmt.Errorf("%s still takes writes as the old home. It becomes the mirror when it can reach this site", own.Peer)
	case theirs.Role.IsHome():
		return fmt.Errorf("%s is a home of this bucket, too. Run site.demote at the site that is to become the mirror", own.Peer)
	case v.mirror.Missing:
		return h.createMirror(ctx, v)
	}
	after, err := h.notes(ctx, own.Term)
	if err != nil {
		return err
	}
	if now := after.lanes(); v.restored || v.mirror.Restored || theirs.Term != own.Term || !v.mirror.Lanes.fits(&v.lanes, &now) {
		return h.offer(ctx, v)
	}
	if h.session == nil {
		// The lanes are those that were compared, so a restored home can't catch up with the mirror's numbers by trying.
		if h.session, err = h.open(ctx, own, v.notes); err != nil {
			return err
		}
	} else if h.session.site.Term != own.Term {
		return errAgain
	}
	if err := h.follow(ctx, v); err != nil || v.mirror.Trouble == "" {
		return err
	}
	return errors.New(plaintext.Shorten(v.mirror.Trouble, maxProblemBytes))
}

// isDeposed reports whether the other site has become the home.
func (v *view) isDeposed() bool {
	theirs := v.mirror.Site
	return theirs.Role.IsHome() && theirs.Pair == v.own.Pair && theirs.Epoch > v.own.Epoch
}

// recall returns what this site knows, without the other site.
func (h *home) recall(ctx context.Context) (v *view, err error) {
	v = &view{}
	if v.in, err = h.read(ctx); errors.Is(err, objects.ErrNoBucket) || err == nil && !v.in.Site.Role.IsHome() {
		return nil, errOver
	} else if err != nil {
		return nil, err
	}
	r, _, err := h.registry(ctx)
	if err != nil {
		return nil, err
	}
	v.own, v.restored = v.in.Site, v.in.Site.Life != r.life
	if v.notes, err = h.notes(ctx, v.own.Term); err != nil {
		return nil, err
	}
	v.lanes = v.notes.lanes()
	if v.progress, _ = get[progress](v.notes, noteProgress); h.confirmed == (objects.Sum{}) {
		last, _ := get[report](v.notes, noteReport)
		h.confirmed = last.Settings
	}
	return v, nil
}

func (h *home) look(ctx context.Context) (*view, error) {
	v, err := h.recall(ctx)
	if err != nil {
		return nil, err
	}
	if began := h.Now(); !began.Before(h.nextLag) {
		l, _, err := h.measure(ctx, math.MaxInt64)
		if err != nil {
			return nil, err
		}
		h.lag, h.nextLag = l, began.Add(20*h.Now().Sub(began)) // millions of marks must not keep the store busy
	}
	h.lag.Copied = v.progress.Copied
	c := &call{Op: opLook, Bucket: h.name, Site: v.own, Lanes: v.lanes}
	if told := h.lag; h.session != nil {
		c.Lag = &told
	}
	v.mirror, err = h.ask(ctx, h.peer, c, nil)
	return v, err
}

func (h *home) change(ctx context.Context, v *view, next objects.Site) error {
	return cmp.Or(h.replaceSite(ctx, v.own, next), errAgain)
}

// depose makes this home the mirror. Its marks stay, and tell which changes it has never sent.
func (h *home) depose(ctx context.Context, v *view) error {
	if v.in.SharedSum() != h.confirmed {
		if err := h.KeepUnsentSettings(ctx, v.in); err != nil {
			return err
		}
	}
	theirs := v.mirror.Site
	if err := checkIDs(theirs.Term); err != nil {
		return err
	}
	after, err := h.notes(ctx, v.own.Term)
	if err != nil {
		return err
	}
	unsure := v.restored || v.progress.Compared.IsZero() || !v.mirrorHadAll(after.lanes())
	err = h.SetSite(ctx, func(in *objects.Bucket) (objects.Site, error) {
		if !in.SameRecord(v.in) {
			return in.Site, objects.ErrStale
		}
		next := in.Site
		next.Role, next.Epoch, next.Term, next.Token = objects.Mirror, theirs.Epoch, theirs.Term, ""
		next.Unsure = unsure
		return next, nil
	})
	if err != nil {
		return err
	}
	h.Log.Warn("the other site is the home of a bucket now, and this site is its mirror", "bucket", h.name, "site", v.own.Peer, "mayLackOlderChanges", unsure)
	return errOver
}

// mirrorHadAll reports whether the new home still had all that it had confirmed, when it was promoted. A site that was set back to a
// snapshot has not. after are this site's lanes after the call.
func (v *view) mirrorHadAll(after lanes) bool {
	if !v.mirror.KnowsLanes { // the mirror compares the lanes in a planned promotion, and nobody does in a forced one
		return v.own.Role == objects.Leaving
	}
	return !v.mirror.Restored && v.mirror.Lanes.fits(&v.lanes, &after)
}

func (h *home) createMirror(ctx context.Context, v *view) error {
	if v.restored {
		return fmt.Errorf("this site was restored, and %s has no mirror of the bucket: site.mirror starts a new one", v.own.Peer)
	}
	if v.lanes != (lanes{}) {
		return h.newTerm(ctx, v)
	}
	_, err := h.ask(ctx, h.peer, &call{Op: opCreate, Bucket: h.name, Site: v.own, Settings: v.in.Shared()}, nil)
	return cmp.Or(err, errAgain)
}

func (h *home) newTerm(ctx context.Context, v *view) error {
	r, _, err := h.registry(ctx)
	if err != nil {
		return err
	}
	next := v.own
	next.Term, next.Life = newID(), r.life
	return h.change(ctx, v, next)
}

// offer tells the mirror's administrator what would change. Only an unused term is offered, so no earlier message can belong to it.
func (h *home) offer(ctx context.Context, v *view) error {
	if v.restored || v.lanes != (lanes{}) || v.own.Term == v.mirror.Site.Term {
		return h.newTerm(ctx, v)
	}
	if h.session != nil {
		return errAgain
	}
	if began := h.Now(); h.offered != v.own.Term || began.After(h.nextOffer) {
		o := &offer{SiteOffer: wire.SiteOffer{ID: v.own.Term, Settings: v.in.SharedSum() != v.mirror.Sum}, Pair: v.own.Pair, Epoch: v.own.Epoch}
		_, err := h.compare(ctx, h.peer, false, func(found []difference) error { o.count(found); return nil })
		if err == nil {
			_, err = h.ask(ctx, h.peer, &call{Op: opOffer, Bucket: h.name, Site: v.own, Offer: o}, nil)
		}
		if err != nil {
			return err
		}
		h.offered, h.nextOffer = v.own.Term, h.Now().Add(max(offerEvery, 20*h.Now().Sub(began)))
	}
	return fmt.Errorf("one of the sites is new or was restored. Nothing is sent until the administrator of %s runs site.accept %s", v.own.Peer, h.name)
}

// follow does what the first lane is for.
func (h *home) follow(ctx context.Context, v *view) error {
	if wasFull := h.full.Swap(v.mirror.Full); wasFull && !v.mirror.Full || !v.mirror.Accepted.Equal(h.accepted) {
		h.accepted = v.mirror.Accepted
		h.retryNow()
	}
	if v.in.SharedSum() != v.mirror.Sum {
		a, err := h.session.send(ctx, 0, &call{Settings: v.in.Shared()}, nil, nil)
		if err != nil {
			return err
		}
		if len(a.Failures) != 1 || a.Failures[0] != "" {
			return fmt.Errorf("%w: %s", errSettings, plaintext.Shorten(fmt.Sprint(a.Failures), maxProblemBytes))
		}
	}
	if h.confirmed != v.in.SharedSum() { // a later deposition relies on it
		h.confirmed = v.in.SharedSum()
		_ = h.report(ctx, nil) // without it, settings that were sent are only set aside once more
	}
	p := v.progress
	if p.Compared.IsZero() {
		return nil
	}
	if !p.Copied || v.mirror.Unsent {
		if !h.lag.Oldest.After(p.Compared) {
			return nil
		}
		if _, err := h.session.send(ctx, 0, &call{Settles: true}, nil, nil); err != nil {
			return err
		}
		p.Copied = true
		return save(ctx, h.bucket, v.own.Term, noteProgress, p)
	}
	return h.handOver(ctx, v)
}

var errSettings = errors.New("the mirror refuses the bucket's settings")

// handOver serves a promotion: the home stops taking writes, sends the rest, and then lets the mirror take over.
func (h *home) handOver(ctx context.Context, v *view) error {
	next := v.own
	if next.Role == objects.Home {
		if v.mirror.Site.Token == "" || h.lag.At.Sub(h.lag.Oldest) > handoverLag || checkIDs(v.mirror.Site.Token) != nil {
			return nil
		}
		next.Role, next.Token = objects.Leaving, v.mirror.Site.Token
		return h.replaceSite(ctx, v.own, next)
	}
	marks, _, err := h.Marks(ctx, "", 1)
	if err != nil || len(marks) > 0 {
		return err
	}
	n, err := h.notes(ctx, next.Term)
	if err == nil {
		_, err = h.ask(ctx, h.peer, &call{Op: opTake, Bucket: h.name, Site: next, Lanes: n.lanes(), Sum: v.in.SharedSum()}, nil)
	}
	return cmp.Or(err, errAgain)
}

// report stores the sender's state for the other servers.
func (h *home) report(ctx context.Context, problem error) error {
	in, err := h.read(ctx)
	if err != nil || !in.Site.Role.IsHome() {
		return err
	}
	return save(ctx, h.bucket, in.Site.Term, noteReport, report{At: h.Now(), Lag: h.lag, Problem: textOf(problem), Failing: h.failingKeys(), Settings: h.confirmed})
}
