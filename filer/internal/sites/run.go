package sites

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/objects"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	// These hold for a few buckets. With many they grow, so that idle buckets together cost a bounded number of reads and calls.
	reviewEvery = time.Second
	pollEvery   = 100 * time.Millisecond
	manyBuckets = 50

	reportEvery = 30 * time.Second
	verifyEvery = 24 * time.Hour
)

// runner drives the sender of a bucket in real time.
type runner struct {
	*home
	homes   *atomic.Int64 // how many buckets this process sends
	slots   chan struct{} // bounds the messages of all buckets
	daily   *sync.Mutex   // one daily comparison at a time
	outage  *outage.Outage
	told    string // the problem and the failing keys of the last report
	toldAt  time.Time
	triedAt time.Time             // of the last daily comparison. One that fails leaves no proof
	trouble atomic.Pointer[error] // of a lane
}

func (r *runner) stretch(d time.Duration) time.Duration {
	return d * time.Duration(1+r.homes.Load()/manyBuckets)
}

// run reviews the link until the bucket is no home, or ctx ends. The lanes work while there is a session.
func (r *runner) run(ctx context.Context) {
	stop := func() {}
	defer func() { stop() }()
	ended := make(chan struct{}, 1)
	for again := 0; ctx.Err() == nil; {
		had := r.session != nil
		err := r.review(ctx)
		if errors.Is(err, errOver) {
			return
		}
		changed := errors.Is(err, errAgain) || errors.Is(err, objects.ErrStale)
		if changed || len(ended) > 0 {
			stop()
			r.session, ended = nil, make(chan struct{}, 1)
		} else if !had && r.session != nil {
			stop = r.start(ctx, r.session, ended)
		}
		if again++; changed && again < 5 {
			continue
		}
		again = 0
		r.tell(ctx, err)
		pause.For(ctx, r.stretch(reviewEvery))
	}
}

func (r *runner) tell(ctx context.Context, problem error) {
	if ctx.Err() != nil {
		return
	}
	if trouble := r.trouble.Load(); problem == nil && trouble != nil {
		problem = *trouble
	}
	r.outage.Note(problem, "bucket", r.name)
	state := fmt.Sprint(problem, r.failingKeys())
	if state != r.told || r.Now().Sub(r.toldAt) > reportEvery || r.lag.Keys > marksAtOnce {
		if r.report(ctx, problem) == nil {
			r.told, r.toldAt = state, r.Now()
		}
	}
}

// start starts the work of a session. ended gets a value if the session is lost.
func (r *runner) start(ctx context.Context, s *session, ended chan struct{}) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	r.trouble.Store(nil)
	// fails notes the outcome of a step, and waits after a failure.
	fails := func(err error) bool {
		if err == nil {
			r.trouble.Store(nil)
			return false
		}
		if errors.Is(err, objects.ErrStale) {
			select {
			case ended <- struct{}{}:
			default:
			}
			cancel()
		} else if ctx.Err() == nil {
			r.trouble.Store(&err)
		}
		pause.For(ctx, reviewEvery)
		return true
	}
	var group sync.WaitGroup
	group.Go(func() { r.dispatch(ctx, s, false, fails) })
	group.Go(func() { r.dispatch(ctx, s, true, fails) })
	group.Go(func() {
		for done := false; !done && ctx.Err() == nil; {
			var err error
			done, err = s.search(ctx)
			fails(err)
		}
		for pause.For(ctx, time.Minute) {
			r.verifyIfDue(ctx, s)
		}
	})
	return func() { cancel(); group.Wait() }
}

// dispatch walks over the marks again and again, and puts the small or the large keys on their lanes.
func (r *runner) dispatch(ctx context.Context, s *session, large bool, fails func(error) bool) {
	first, count, rest := 1, smallLanes, pollEvery
	if large {
		first, count, rest = 1+smallLanes, largeLanes, 4*pollEvery
	}
	free := make(chan int, count)
	for i := range count {
		free <- first + i
	}
	var sending sync.WaitGroup
	defer sending.Wait()
	for p, reading := (&pass{large: large}), time.Duration(0); ctx.Err() == nil; {
		lane := <-free // a lane comes back when ctx ends
		began := time.Now()
		batch, err := r.claim(ctx, p)
		if reading += time.Since(began); len(batch) == 0 {
			if free <- lane; err != nil {
				fails(err)
			}
			pause.For(ctx, max(r.stretch(rest), min(4*reading, time.Minute)))
			p, reading = &pass{large: large}, 0
			continue
		}
		sending.Go(func() {
			r.deliverOn(ctx, s, lane, batch, fails)
			r.release(batch)
			free <- lane
		})
	}
}

func (r *runner) deliverOn(ctx context.Context, s *session, lane int, batch []objects.Mark, fails func(error) bool) {
	select {
	case r.slots <- struct{}{}:
	case <-ctx.Done():
		return
	}
	err := s.deliver(ctx, lane, batch)
	var lost *lostMessage
	if <-r.slots; !fails(err) || !errors.As(err, &lost) {
		return
	}
	// An empty message fences the lost one out.
	for tries := 0; ctx.Err() == nil; tries++ {
		if _, failure := s.send(ctx, lane, &call{}, nil, nil); !fails(failure) {
			r.noteLost(lost, tries == 0)
			return
		}
	}
}

func (r *runner) verifyIfDue(ctx context.Context, s *session) {
	if r.Now().Sub(r.triedAt) < time.Hour {
		return
	}
	n, err := r.notes(ctx, s.site.Term)
	p, _ := get[progress](n, noteProgress)
	last, _ := get[wire.SiteProof](n, noteProof)
	every := verifyEvery
	if !last.IsEqual() { // a difference that has been repaired must not be reported for a day
		every = time.Hour
	}
	// A time far in the future comes from a wrong clock, and must not postpone the comparison.
	if err != nil || !p.Copied || r.Now().Sub(p.Compared).Abs() < verifyEvery && last.At.IsZero() || r.Now().Sub(last.At).Abs() < every || !r.daily.TryLock() {
		return
	}
	defer r.daily.Unlock()
	r.triedAt = r.Now()
	if proof := r.verify(ctx, r.peer, false, false); !proof.IsEqual() && ctx.Err() == nil {
		r.Log.Error("the daily comparison has not shown that a mirror is equal: run site.verify", "bucket", r.name, "keys", proof.Differing, "error", proof.Failure)
	}
}
