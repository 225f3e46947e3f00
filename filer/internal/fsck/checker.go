package fsck

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/filer/internal/buckets"
	"weed/filer/internal/chunks"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/cluster/trustedtime"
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
	Clock   *trustedtime.Clock // may be nil

	KeysAtOnce int64         // blobs that one walk of the tree is compared with; 0 means 8 million
	RetryPause time.Duration // delay before the second attempt to list a volume, doubled after each attempt; 0 means one second
	running    sync.Mutex
	giveWay    atomic.Pointer[func()] // ends the last automatic run, and waits for that
}

// Options say what a run may do.
type Options struct {
	Grace   time.Duration // a younger blob does not count as leaked
	Fix     bool          // delete leaks
	Move    bool          // move files with missing chunks to /lost+found
	Most    int64         // leaks that the caller has agreed to delete; a small share needs no agreement
	Indexes bool          // look for no leaks, and ask only the indexes where that is enough
}

// Begin starts a run. The caller must call Execute on the result. unreadable has the file ids of blobs that the caller has found damaged in
// every copy, with spaces between them. Their files are reported, although the volumes list the blobs. Errors: ErrRunning, tree.ErrParameter.
func (c *Checker) Begin(opts Options, unreadable io.Reader) (*Run, error) {
	if end := c.giveWay.Load(); end != nil {
		(*end)()
	}
	return c.begin(opts, unreadable)
}

func (c *Checker) begin(opts Options, unreadable io.Reader) (*Run, error) {
	if !c.running.TryLock() {
		return nil, ErrRunning
	}
	fids, err := readUnreadable(unreadable) // under the lock, so that only one such list is in memory
	if err == nil && len(fids) > 0 && opts.Fix {
		err = fmt.Errorf("%w unreadable: it does not go with a fix", tree.ErrParameter) // nothing is changed on the caller's word alone
	}
	if err != nil {
		c.running.Unlock()
		return nil, err
	}
	v := &Run{checker: c, opts: opts, unreadable: fids, began: time.Now(), cutoff: c.Clock.Cutoff(time.Now()), volumes: make(map[blob.VolumeID]*volumeState),
		dissolved: make(map[blob.VolumeID]bool),
		dangling:  make(map[store.Path]danglingFile), candidates: make(map[blob.VolumeID][]needle)}
	v.phase.Store("check")
	return v, nil
}

// readUnreadable returns file ids without their cookies.
func readUnreadable(from io.Reader) (map[blob.FileID]bool, error) {
	const maxIDBytes = 64
	fids, rest := make(map[blob.FileID]bool), &io.LimitedReader{R: from, N: wire.MaxUnreadable * maxIDBytes}
	words := bufio.NewScanner(rest)
	for words.Split(bufio.ScanWords); words.Scan(); {
		fid, err := blob.ParseFileID(words.Text())
		if err != nil {
			return nil, fmt.Errorf("%w unreadable %.40q: give file ids with spaces between them", tree.ErrParameter, words.Text())
		}
		if fids[blob.FileID{Volume: fid.Volume, Key: fid.Key}] = true; len(fids) > wire.MaxUnreadable {
			break
		}
	}
	switch {
	case words.Err() != nil:
		return nil, fmt.Errorf("%w unreadable: the file ids can't be read: %v", tree.ErrParameter, words.Err())
	case len(fids) > wire.MaxUnreadable || rest.N == 0:
		return nil, fmt.Errorf("%w unreadable: give at most %d file ids", tree.ErrParameter, wire.MaxUnreadable)
	}
	return fids, nil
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
