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

// Checker compares the metadata in a store with the blobs on the volume servers, one run at a time.
type Checker struct {
	Store   store.Store
	Client  *client.Client
	Chunks  *chunks.Store
	Files   *tree.Tree
	Buckets *buckets.Service
	Log     *slog.Logger
	Now     func() time.Time

	KeysAtOnce int64         // blobs that one walk of the tree is compared with; 0 means 8 million
	RetryPause time.Duration // delay before the second attempt to list a volume, doubled after each attempt; 0 means one second
	running    sync.Mutex
}

// Options say what a run may do.
type Options struct {
	Grace time.Duration // a younger blob does not count as leaked
	Fix   bool          // delete leaks
	Move  bool          // move files with missing chunks to /lost+found
	Most  int64         // leaks that the caller has agreed to delete; a small share needs no agreement
	// Unreadable has the blobs that the caller has found damaged in every copy. Their files are reported, although the volumes list the blobs.
	// The ids have no cookies.
	Unreadable map[blob.FileID]bool
}

// Begin starts a run. The caller must call Execute on the result. Errors: ErrRunning.
func (c *Checker) Begin(opts Options) (*Run, error) {
	if !c.running.TryLock() {
		return nil, ErrRunning
	}
	v := &Run{checker: c, opts: opts, began: time.Now(), volumes: make(map[blob.VolumeID]*volumeState),
		dangling: make(map[store.Path]danglingFile), candidates: make(map[blob.VolumeID][]needle)}
	v.phase.Store("check")
	return v, nil
}

// Execute passes findings and progress to emit, and then the result. The run fails if ctx ends. If life has ended, too, Execute reports that the
// filer is stopping.
func (v *Run) Execute(ctx, life context.Context, emit func(*wire.VerifyEvent)) {
	defer v.checker.running.Unlock()
	v.emit = emit
	var background sync.WaitGroup
	reporting, stop := context.WithCancel(ctx)
	background.Go(func() { v.reportProgress(reporting) })
	v.run(ctx)
	stop()
	background.Wait()
	if life.Err() != nil {
		v.fail("the filer is shutting down")
	}
	emit(&wire.VerifyEvent{Result: &v.result})
}
