// Package steps runs the long steps that a master commands. The master repeats its command until the step has ended, and a step that
// nobody asks about is canceled. Shards and columns share one runner, and so its limits.
package steps

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/task/pause"
)

const (
	// AnswerWithin is how long a command waits for the end of its step, before it reports that the step still runs.
	AnswerWithin = 4 * time.Second
	// forgetAfter is how long a step outlives the last command for it. Its master has lost the leadership then, or has given up.
	forgetAfter = 30 * time.Second
	// maxBulk bounds the steps that read a whole shard or more at the same time, and so their memory. A server with more disks runs one
	// step for each disk.
	maxBulk = 2
	// fedPerBulk times as many shards may be built from feeds. Each takes 1 MiB, and a builder that waits makes the source read twice.
	fedPerBulk = 6
	// A step that has read nothing for stuckAfter, while a disk is out of service, may be stuck there. Up to maxStuck such steps do not count
	// for maxBulk, because the shards of that disk have to be rebuilt on other disks.
	stuckAfter, maxStuck = 5 * time.Second, 4 * maxBulk
)

// Runner runs the steps of one volume server.
type Runner struct {
	anyDiskOut       func() bool
	limit            *pause.Pacer
	bulk, fed, stuck chan struct{}

	mu    sync.Mutex       // guards what follows
	ctx   context.Context  // of steps; nil while the server does not run
	steps map[string]*Step // by the text of their commands
	group sync.WaitGroup
}

// Step is a step that runs, or whose result was not reported yet.
type Step struct {
	runner *Runner
	ctx    context.Context
	expiry *time.Timer
	bytes  atomic.Int64
	done   chan struct{}
	result any // once done is closed
	err    error
}

// Status is what has become of a command.
type Status[R any] struct {
	Running bool
	Bytes   int64
	Result  R
	Error   string
}

// NewRunner returns a runner that is not started yet. All its steps keep to limit.
func NewRunner(anyDiskOut func() bool, limit *pause.Pacer, disks int) *Runner {
	return &Runner{anyDiskOut: anyDiskOut, limit: limit, bulk: make(chan struct{}, max(maxBulk, disks)), stuck: make(chan struct{}, maxStuck),
		fed: make(chan struct{}, fedPerBulk*max(maxBulk, disks)), steps: map[string]*Step{}}
}

// Start lets steps run until ctx ends.
func (r *Runner) Start(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ctx = ctx
}

// Wait returns when nothing runs, after the context of Start has ended.
func (r *Runner) Wait() {
	r.mu.Lock()
	r.ctx = nil
	clear(r.steps)
	r.mu.Unlock()
	r.group.Wait()
}

// Go runs work that no master has commanded. It returns false, and runs nothing, if the server is stopping.
func (r *Runner) Go(work func(context.Context)) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	ctx := r.ctx
	if ctx != nil {
		r.group.Go(func() { work(ctx) })
	}
	return ctx != nil
}

// ErrStopping says that a runner takes no more work.
var ErrStopping = errors.New("the server is stopping")

// Request begins the step of a command unless it runs already, and waits a few seconds for its result.
func Request[R any](r *Runner, command any, run func(context.Context, *Step) (R, error)) Status[R] {
	key := fmt.Sprintf("%#v", command)
	s := r.begin(key, func(s *Step) (any, error) { return run(s.ctx, s) })
	if s == nil {
		return Status[R]{Error: ErrStopping.Error()}
	}
	timer := time.NewTimer(AnswerWithin)
	defer timer.Stop()
	select {
	case <-timer.C:
		return Status[R]{Running: true, Bytes: s.bytes.Load()}
	case <-s.done:
	}
	s.expiry.Stop()
	r.forget(key, s)
	status := Status[R]{Bytes: s.bytes.Load(), Result: s.result.(R)}
	if s.err != nil {
		status.Error = s.err.Error()
	}
	return status
}

func (r *Runner) begin(key string, run func(*Step) (any, error)) *Step {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.steps[key]; s != nil {
		s.expiry.Reset(forgetAfter)
		return s
	}
	if r.ctx == nil {
		return nil
	}
	ctx, cancel := context.WithCancel(r.ctx)
	s := &Step{runner: r, ctx: ctx, done: make(chan struct{})}
	s.expiry = time.AfterFunc(forgetAfter, func() {
		cancel()
		r.forget(key, s)
	})
	r.steps[key] = s
	r.group.Go(func() {
		defer close(s.done)
		defer cancel()
		s.result, s.err = run(s)
	})
	return s
}

func (r *Runner) forget(key string, s *Step) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.steps[key] == s {
		delete(r.steps, key)
	}
}

// InBulk runs work that reads a whole shard or column, when few enough others do.
func (s *Step) InBulk(work func() error) error { return s.in(s.runner.bulk, work) }

// InFeed is InBulk for a shard that is built from a feed.
func (s *Step) InFeed(work func() error) error { return s.in(s.runner.fed, work) }

func (s *Step) in(slots chan struct{}, work func() error) error {
	select {
	case slots <- struct{}{}:
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
	result := make(chan error, 1)
	go func() { result <- work() }()
	look := time.NewTicker(stuckAfter)
	defer look.Stop()
	for slot := slots; ; {
		before := s.bytes.Load()
		select {
		case err := <-result:
			<-slot
			return err
		case <-look.C:
		}
		if slot == slots && s.bytes.Load() == before && s.runner.anyDiskOut() {
			select {
			case s.runner.stuck <- struct{}{}:
				<-slot
				slot = s.runner.stuck
			default:
			}
		}
	}
}

// Advance is called before a step reads so many bytes.
func (s *Step) Advance(n int) error {
	s.bytes.Add(int64(n))
	return s.runner.limit.Wait(s.ctx, n)
}
