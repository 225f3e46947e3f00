package imaging

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"weed/internal/http/budget"
)

const (
	// workBytes bounds the memory of all pictures that are worked on, and so the largest that is.
	workBytes = 256 << 20
	// garbageBytes is from how many bytes on the memory of a picture is free before the next one takes its place.
	garbageBytes = 16 << 20
	// maxWaiting is how many requests may wait for others that work on pictures, each up to maxWait.
	maxWaiting = 64
	maxWait    = 3 * time.Second
	// maxTime is how long the decoder may read on: a small file can make it go over a picture without end.
	maxTime = 10 * time.Second
	// revision is part of the names of results. It changes with the bytes that are made.
	revision  = 1
	maxPixels = 1<<31 - 1
	// MaxFileBytes is the length up to which content should be looked at as a picture.
	MaxFileBytes = 64 << 20
)

// Errors of Workers.Make.
var (
	ErrBusy  = errors.New("too many pictures are being resized: try again in a moment")
	ErrLarge = errors.New("the picture is too large to be resized: ask for it without width and height")
	ErrSlow  = errors.New("the picture takes too long to decode: ask for it without width and height")
)

var errUsedUp = budget.Pictures.Refuse(ErrBusy)

// ErrRequest says that a width, a height or a mode can't be read.
var ErrRequest = errors.New("malformed parameter")

// Workers carry out plans, one for each processor at a time, in bounded memory.
type Workers struct {
	slots   *semaphore.Weighted // one for each processor
	bytes   *budget.Responses
	claimed atomic.Int64 // of bytes
	waiting atomic.Int32
}

// NewWorkers returns workers that have nothing to do.
func NewWorkers() *Workers {
	return &Workers{
		slots: semaphore.NewWeighted(int64(runtime.GOMAXPROCS(0))),
		bytes: budget.NewResponses(workBytes),
	}
}

// Claimed is the memory that pictures take now, results that were not released among it.
func (w *Workers) Claimed() int64 { return w.claimed.Load() }

// Make makes of a picture what the plan says. The result stays claimed until release is called. Errors: ErrNotPicture,
// ErrBusy, ErrLarge, ErrSlow.
func (w *Workers) Make(plan Plan, source io.Reader) (data []byte, release func(), err error) {
	cost := plan.CostBytes()
	if cost > workBytes {
		return nil, nil, ErrLarge
	}
	if err := w.acquire(cost); err != nil {
		return nil, nil, err
	}
	defer w.slots.Release(1)
	late := &lateReader{r: source, by: time.Now().Add(maxTime)}
	if data, err = plan.Make(late); err != nil {
		if cost >= garbageBytes {
			runtime.GC()
		}
		w.release(cost)
		if late.late {
			err = ErrSlow
		}
		return nil, nil, err
	}
	kept := min(int64(cap(data)), cost)
	if cost-kept >= garbageBytes {
		runtime.GC() // else the next picture finds its room taken by what is left of this one
	}
	w.release(cost - kept)
	return data, func() { w.release(kept) }, nil
}

// Watch is budget.Responses.Watch for a result that is sent to a client.
func (w *Workers) Watch(cutIfSlow, release func()) (end func()) {
	return w.bytes.Watch(cutIfSlow, release)
}

// acquire waits for a slot and for memory. Those that hold a slot wait only for memory, and those that hold memory end.
func (w *Workers) acquire(cost int64) error {
	if w.waiting.Add(1) > maxWaiting {
		w.waiting.Add(-1)
		return errUsedUp
	}
	defer w.waiting.Add(-1)
	ctx, cancel := context.WithTimeout(context.Background(), maxWait)
	defer cancel()
	if w.slots.Acquire(ctx, 1) != nil {
		return errUsedUp
	}
	if w.bytes.Acquire(ctx, cost) != nil {
		w.slots.Release(1)
		return errUsedUp
	}
	w.claimed.Add(cost)
	return nil
}

func (w *Workers) release(cost int64) {
	w.claimed.Add(-cost)
	w.bytes.Release(cost)
}

// lateReader fails when the time is over.
type lateReader struct {
	r    io.Reader
	by   time.Time
	late bool
}

func (l *lateReader) Read(b []byte) (int, error) {
	if time.Now().After(l.by) {
		l.late = true
		return 0, ErrSlow
	}
	return l.r.Read(b)
}

// ParseRequest reads the parameters width, height and mode of a URL. The error is ErrRequest.
func ParseRequest(width, height, mode string) (q Request, err error) {
	for _, side := range []struct {
		name, text string
		value      *int
	}{{"width", width, &q.Width}, {"height", height, &q.Height}} {
		if side.text == "" {
			continue
		}
		v, err := strconv.ParseUint(side.text, 10, 31)
		if err != nil {
			return q, fmt.Errorf("%w %s %.40q: give a number of pixels up to %d", ErrRequest, side.name, side.text, maxPixels)
		}
		*side.value = int(v)
	}
	switch mode {
	case "", "fit":
	case "fill":
		q.Fill = true
	default:
		return q, fmt.Errorf("%w mode %.40q: it is fit or fill", ErrRequest, mode)
	}
	return q, nil
}

// Variant names what a plan for q makes of a picture, for its entity tag.
func (p Plan) Variant(q Request) string {
	width, height := p.Size()
	mode := "fit"
	if q.Fill {
		mode = "fill"
	}
	return fmt.Sprintf("-%dx%d-%s-%d", width, height, mode, revision)
}
