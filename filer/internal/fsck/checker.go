package fsck

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"weed/client"
	"weed/filer/internal/buckets"
	"weed/filer/internal/chunks"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/wire"
)

// Checker compares the names in a store with the blobs on the volume servers, one run at a time.
type Checker struct {
	Store   store.Store
	Client  *client.Client
	Chunks  *chunks.Store
	Files   *tree.Tree
	Buckets *buckets.Service
	Log     *slog.Logger
	Now     func() time.Time

	KeysAtOnce int64         // blobs that one walk of the tree is compared with; 0 means 8 million
	RetryPause time.Duration // before the second attempt to list a volume, and doubled after each; 0 means a second
	running    sync.Mutex
}

// Options say what a run may do.
type Options struct {
	Grace time.Duration // a younger blob does not count as leaked
	Fix   bool          // delete leaks
	Move  bool          // move files that miss chunks aside
	Most  int64         // leaks that the caller has agreed to delete, beyond a small share
}

// Begin returns a run, whose Run the caller has to call. Errors: ErrRunning.
func (c *Checker) Begin(opts Options) (*Run, error) {
	if !c.running.TryLock() {
		return nil, ErrRunning
	}
	v := &Run{checker: c, opts: opts, began: time.Now(), volumes: make(map[blob.VolumeID]*volumeState),
		dangling: make(map[store.Path]danglingFile), candidates: make(map[blob.VolumeID][]needle)}
	v.phase.Store("check")
	return v, nil
}

// Execute passes findings and progress to emit, and then the result. It fails if ctx ends, and says so if the filer's life ends.
func (v *Run) Execute(ctx, life context.Context, emit func(*wire.VerifyEvent)) {
	defer v.checker.running.Unlock()
	v.emit = emit
	var beside sync.WaitGroup
	telling, stop := context.WithCancel(ctx)
	beside.Go(func() { v.tell(telling) })
	v.run(ctx)
	stop()
	beside.Wait()
	if life.Err() != nil {
		v.fail("the filer ends")
	}
	emit(&wire.VerifyEvent{Result: &v.result})
}
