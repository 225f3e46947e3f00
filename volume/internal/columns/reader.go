package columns

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/semaphore"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/storage"
	"weed/volume/internal/core"
)

const (
	// readTimeout bounds the read of a fragment, which may wait for its turn on a busy disk.
	readTimeout = 30 * time.Second
	// memoryBytes bounds the stripes that are being computed. It holds three of the largest at 6+2.
	memoryBytes = 66 << 20
)

// The memory belongs to the process, because `weed server -disks` runs a volume server for each disk.
var (
	memory  = semaphore.NewWeighted(memoryBytes)
	buffers = sync.Pool{New: func() any { return new([]byte) }}
)

// reader is the stripe.Reader of one job.
type reader struct {
	w       *Worker
	ctx     context.Context
	class   iosched.Class
	column  wire.Column
	local   wire.ColumnSource
	address func(server string) string
	advance func(bytes int) error // nil for a job that no master watches
}

func (r *reader) name(s wire.ColumnSource) Name {
	return Name{blob.VolumeID(s.ID), r.column.Set, s.Epoch}
}

func (r *reader) query(s wire.ColumnSource) string {
	return fmt.Sprintf("?volumeId=%d&set=%d&epoch=%d", s.ID, r.column.Set, s.Epoch)
}

// Keys implements stripe.Reader.
func (r *reader) Keys(s wire.ColumnSource, after, until uint64) (page wire.ColumnKeys, err error) {
	if s == r.local {
		return r.w.Keys(r.name(s), after, until)
	}
	ctx, cancel := context.WithTimeout(r.ctx, core.FetchTimeout)
	defer cancel()
	err = r.w.node.Client.GetJSON(ctx, r.address(s.Server), fmt.Sprintf("%s%s&after=%d&until=%d", wire.PathColumnKeys, r.query(s), after, until), &page)
	return page, err
}

// Read implements stripe.Reader.
func (r *reader) Read(key blob.Key, readings []stripe.Reading, inRuns bool) {
	ctx, cancel := context.WithTimeout(r.ctx, readTimeout)
	defer cancel()
	var group sync.WaitGroup
	for i := range readings {
		read, into := r.readRemote, &readings[i]
		if into.Source == r.local {
			read = r.readLocal
		}
		group.Go(func() { into.Err = read(ctx, key, into, inRuns) })
	}
	group.Wait()
}

func (r *reader) readLocal(ctx context.Context, key blob.Key, into *stripe.Reading, inRuns bool) error {
	b, err := r.w.Open(ctx, r.name(into.Source), key, r.class, inRuns)
	if err != nil {
		return err
	}
	into.Cookie, into.Pairs, into.Data = b.Cookie, b.Pairs, slices.Grow(into.Data, int(b.DataSize()))[:b.DataSize()]
	_, err = b.ReadAt(into.Data, 0)
	return err
}

// HeaderOf returns the wire.HeaderFragment of a fragment.
func HeaderOf(n *storage.Needle) string {
	return base64.StdEncoding.EncodeToString(append(binary.BigEndian.AppendUint32(nil, uint32(n.Cookie)), n.Pairs...))
}

func (r *reader) readRemote(ctx context.Context, key blob.Key, into *stripe.Reading, inRuns bool) error {
	request := client.Request{Method: fasthttp.MethodGet, Host: r.address(into.Source.Server), Idempotent: true,
		Path: fmt.Sprintf("%s%s&key=%d&%s=%s", wire.PathColumnFragment, r.query(into.Source), uint64(key), wire.ClassParam, r.class)}
	if inRuns {
		request.Path += "&runs=1"
	}
	var header []byte
	request.AnswerField = func(name, value []byte) {
		if string(name) == wire.HeaderFragment {
			header, _ = base64.StdEncoding.AppendDecode(nil, value) // the job checks the pairs
		}
	}
	status, body, err := r.w.node.Client.Forward(ctx, &request, into.Data)
	switch {
	case err != nil:
		return err
	case status == fasthttp.StatusGone: // not 404, which any other program at that address would send
		return stripe.ErrGone
	case status == fasthttp.StatusUnprocessableEntity:
		return erasure.ErrDamaged
	case status != fasthttp.StatusOK || len(header) < 4:
		return fmt.Errorf("it responds %d: %.200q", status, body)
	}
	into.Cookie, into.Pairs, into.Data = blob.Cookie(binary.BigEndian.Uint32(header)), header[4:], body
	return nil
}

// Buffer implements stripe.Reader. A job borrows memory for one stripe at a time, so a single repair never waits for a whole rebuild.
func (r *reader) Buffer(bytes int) (buf []byte, release func(), err error) {
	if r.advance != nil {
		err = r.advance(bytes / stripe.Identity(r.column).Shards())
	}
	weight := int64(min(bytes, memoryBytes))
	if err == nil {
		err = memory.Acquire(r.ctx, weight)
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
	stop := context.AfterFunc(r.ctx, uncount)
	return (*pooled)[:bytes], func() {
		stop()
		buffers.Put(pooled)
		uncount()
	}, nil
}
