package columns

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure/columnclient"
	"weed/internal/erasure/stripe"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	// A source whose read has failed gets so many probes at once, unless they take longer than quickTime.
	quickProbes, quickTime = 8, 5 * time.Second
	// slowRead is below the time after which a disk counts as hung.
	slowRead = 3 * time.Second
	// sourcePatience covers the attempts of a drive and of the kernel at one bad sector, and the opening of that disk afterwards.
	sourcePatience, probeEvery = 3 * time.Minute, 500 * time.Millisecond
	// memoryBytes bounds the stripes that are being computed. It holds three of the largest at 6+2.
	memoryBytes = 66 << 20
)

// The memory belongs to the process, because `weed server -disks` runs a volume server for each disk.
var (
	memory  = semaphore.NewWeighted(memoryBytes)
	buffers = sync.Pool{New: func() any { return new([]byte) }}
)

// reader is the stripe.Reader of one job. It reads the column of its own server without the network.
type reader struct {
	columnclient.Reader
	w       *Worker
	column  wire.Column
	local   wire.ColumnSource
	command wire.ColumnCommand    // zero for a job that no master has asked for
	advance func(bytes int) error // nil for a job that no master watches
	// metSlowRead earns patience even before the first fragment, which may be near a bad sector. A dead disk fails at once.
	metSlowRead bool
}

func (w *Worker) newReader(ctx context.Context, column wire.Column, class iosched.Class) *reader {
	return &reader{Reader: columnclient.Reader{Ctx: ctx, Client: w.node.Client, Set: column.Set, Class: class}, w: w, column: column}
}

// job returns a job without its Append.
func (r *reader) job(id blob.VolumeID, sources []wire.ColumnSource) *stripe.Job {
	return &stripe.Job{ID: id, Column: r.column, Sources: sources, Local: r.local, Reader: r, Retries: r.retries,
		Needless: r.command.Needless, Short: r.command.Short}
}

// retries is stripe.Job.Retries.
func (r *reader) retries(patient bool) iter.Seq[int] {
	patient, r.metSlowRead = patient || r.metSlowRead, false
	return func(yield func(int) bool) {
		for n, began := 1, time.Now(); r.Ctx.Err() == nil && yield(n); n++ {
			isQuick := n < quickProbes && time.Since(began) < quickTime
			if !isQuick && (!patient || time.Since(began) >= sourcePatience || !pause.For(r.Ctx, probeEvery)) {
				return
			}
		}
	}
}

// pause waits until the puts and deletes in flight have reached all columns.
func (r *reader) pause() error {
	pause.For(r.Ctx, r.w.pulse)
	return r.Ctx.Err()
}

func (r *reader) name(s wire.ColumnSource) Name {
	return Name{blob.VolumeID(s.ID), r.column.Set, s.Epoch}
}

// Keys implements stripe.Reader.
func (r *reader) Keys(s wire.ColumnSource, after, until uint64) (page wire.ColumnKeys, err error) {
	if s == r.local {
		return r.w.Keys(r.name(s), after, until)
	}
	return r.Reader.Keys(s, after, until)
}

// Read implements stripe.Reader.
func (r *reader) Read(key blob.Key, readings []stripe.Reading, inRuns bool) {
	began := time.Now()
	defer func() { r.metSlowRead = time.Since(began) >= slowRead }()
	if first := &readings[0]; first.Source == r.local { // a job reads its own position first
		first.Err, readings = r.readLocal(key, first, inRuns), readings[1:]
	}
	r.Reader.Read(key, readings, inRuns)
}

func (r *reader) readLocal(key blob.Key, into *stripe.Reading, inRuns bool) error {
	ctx, cancel := context.WithTimeout(r.Ctx, columnclient.ReadTimeout)
	defer cancel()
	b, err := r.w.Open(ctx, r.name(into.Source), key, r.Class, inRuns)
	if err != nil {
		return err
	}
	into.Cookie, into.Pairs, into.Data = b.Cookie, b.Pairs, slices.Grow(into.Data, int(b.DataSize()))[:b.DataSize()]
	_, err = b.ReadAt(into.Data, 0)
	return err
}

// Buffer implements stripe.Reader. A job borrows memory for one stripe at a time, so a single repair never waits for a whole rebuild.
func (r *reader) Buffer(bytes int) (buf []byte, release func(), err error) {
	if r.advance != nil {
		err = r.advance(bytes / stripe.Identity(r.column).Shards())
	}
	weight := int64(min(bytes, memoryBytes))
	if err == nil {
		err = memory.Acquire(r.Ctx, weight)
	}
	if err != nil {
		return nil, nil, err
	}
	pooled := buffers.Get().(*[]byte)
	if len(*pooled) < bytes {
		*pooled = make([]byte, bytes)
	}
	// A job may be stuck in a disk that hangs, and the columns of that disk need the memory to be rebuilt. Package steps bounds such jobs.
	uncount := sync.OnceFunc(func() { memory.Release(weight) })
	stop := context.AfterFunc(r.Ctx, uncount)
	return (*pooled)[:bytes], func() {
		stop()
		buffers.Put(pooled)
		uncount()
	}, nil
}
