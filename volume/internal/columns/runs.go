package columns

import (
	"context"
	"sync"
	"time"

	"weed/internal/disk/iosched"
	"weed/internal/disk/vfs"
	"weed/replica"
	"weed/volume/internal/core"
	"weed/volume/internal/steps"
)

const (
	// keptRuns is enough for about 20 logs that are read at the same time.
	keptRuns = 64
	// runLife is how long a run is trusted to stay in the page cache.
	runLife = 10 * time.Second
	// runsBehind stay in the page cache, because the reader follows the order of another column, which differs a little.
	runsBehind = 2
)

// runLoader reads the logs of sources into the page cache in whole runs. So a rebuild asks for one fragment at a time, and still costs
// each disk one seek for 8 MiB. The next run is loaded ahead: the sources reach the ends of their runs at different keys, and would
// otherwise wait for each other's disks.
type runLoader struct {
	node   *core.Node
	runner *steps.Runner

	mu     sync.Mutex // guards what follows
	recent [keptRuns]loadedRun
	next   int
}

type run struct {
	Name
	revision uint16
	offset   int64
}

type loadedRun struct {
	run
	begun time.Time
	done  chan struct{}
}

// load returns when the runs of a record are in memory, or can't be read.
func (l *runLoader) load(ctx context.Context, v *replica.Volume, offset, length int64, class iosched.Class) error {
	for at := offset - offset%vfs.RunBytes; at < v.SizeBytes(); at += vfs.RunBytes {
		done := l.begin(v, at, class)
		if at >= offset+length {
			break
		}
		select {
		case <-done:
		case <-v.Disabled().Done(): // the read itself shows what the disk can still do
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (l *runLoader) begin(v *replica.Volume, at int64, class iosched.Class) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	wanted := loadedRun{run: run{nameOf(v.ID(), v.Column()), v.Revision(), at}, begun: time.Now()}
	for i := range l.recent {
		if r := &l.recent[i]; r.run == wanted.run && wanted.begun.Sub(r.begun) < runLife {
			return r.done
		}
	}
	wanted.done = make(chan struct{})
	l.recent[l.next], l.next = wanted, (l.next+1)%keptRuns
	begun := l.runner.Go(func(ctx context.Context) {
		defer close(wanted.done)
		// Only one run leaves the cache, because the rebuild of another column may be further behind.
		used := max(at-(runsBehind+1)*vfs.RunBytes, 0)
		pass := vfs.Pass{Begin: max(used-vfs.RunBytes, 0), Done: used, End: v.SizeBytes(), Runs: l.node.Runs(ctx, v.Directory(), class)}
		_ = v.Preload(pass, at, 1) // it fails only when the server stops
	})
	if !begun {
		close(wanted.done)
	}
	return wanted.done
}
