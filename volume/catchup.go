package volume

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/replica"
	"weed/replica/link"
	"weed/replication"
)

const (
	// farBehindBytes is how much a new copy must lack before its bytes wait for the disk. The rest goes at once, so that the copy catches up
	// with a volume that takes writes.
	farBehindBytes = 8 << 20
	// readAheadBytes is about what a primary sends before it needs an acknowledgement.
	readAheadBytes = 4 << 20
	// maxHeldFrames bounds one queue. The protocol repeats what is dropped.
	maxHeldFrames = 64
	// catchUpIdle ends the queue of a copy that has stopped.
	catchUpIdle = 2 * time.Second
)

// copies is what a catchUp needs of the server's volumes.
type copies interface {
	// standing returns the state of this server's copy, and false if it is in no group.
	standing(blob.VolumeID) (replication.Status, bool)
	// turn waits until the copy's disk has time for so many bytes.
	turn(ctx context.Context, id blob.VolumeID, class iosched.Class, bytes int) error
	// warm reads a range of the log into the page cache.
	warm(id blob.VolumeID, offset, length int64, of *replication.Origin)
	// writeBack writes a range of the log from the page cache to the disk.
	writeBack(id blob.VolumeID, offset, length int64)
}

// catchUp passes the creation of a copy through the schedulers of both disks. It sits between the groups and the links, because a link also
// carries leases and the writes of clients, and so must never wait for a scheduler.
//
// The primary holds an append back until it has read the bytes in its turn. The new copy holds its acknowledgement back until its disk has
// time for more. The protocol allows any message to be late. Messages between members pass at once.
type catchUp struct {
	replica.Links
	copies copies

	open atomic.Int32 // len(queues)

	mu      sync.Mutex      // guards what follows
	ctx     context.Context // nil while the server does not run
	queues  map[route]*heldFrames
	senders sync.WaitGroup
}

type route struct {
	to     replication.Server
	volume blob.VolumeID
}

// heldFrames are the frames of one route that wait, in order.
type heldFrames struct {
	route
	frames []link.Frame  // guarded by catchUp.mu; the first is being worked on
	more   chan struct{} // capacity 1

	// Only the queue's goroutine uses these log offsets.
	warmFrom, warmTo, acked int64
}

// Run lets frames be held until ctx ends.
func (c *catchUp) Run(ctx context.Context) {
	c.mu.Lock()
	c.ctx, c.queues = ctx, map[route]*heldFrames{}
	c.mu.Unlock()
	<-ctx.Done()
	c.mu.Lock()
	c.ctx = nil
	c.mu.Unlock()
	c.senders.Wait()
}

// Send implements replica.Links.
func (c *catchUp) Send(to replication.Server, frames ...link.Frame) {
	if len(frames) != 1 || frames[0].Lease != nil || !c.hold(route{to, frames[0].Volume}, &frames[0]) { // a group sends one frame at a time
		c.Links.Send(to, frames...)
	}
}

// classOf returns false for a message that is not part of the bulk of a new copy.
func (c *catchUp) classOf(r route, m *replication.Message) (iosched.Class, bool) {
	appends := m.Kind == replication.MsgAppend && m.Size > 0 && m.Offset+farBehindBytes < m.Committed
	if !appends && (m.Kind != replication.MsgAck && m.Kind != replication.MsgReceived || m.Length <= farBehindBytes) {
		return 0, false
	}
	s, ok := c.copies.standing(r.volume)
	switch {
	case !ok, appends && s.Config.Has(r.to), !appends && s.Role != replication.Outside: // clients wait for members
		return 0, false
	case len(s.Config.Members) == 1 && s.Config.Copies > 1:
		return iosched.Urgent, true
	}
	return iosched.Repair, true
}

// hold queues a frame that has to wait for the disk, or for an earlier frame.
func (c *catchUp) hold(r route, f *link.Frame) bool {
	m := &f.Message
	_, waits := c.classOf(r, m)
	if !waits && c.open.Load() == 0 {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	q := c.queues[r]
	if q == nil {
		if !waits || c.ctx == nil {
			return false
		}
		ctx := c.ctx
		q = &heldFrames{route: r, more: make(chan struct{}, 1), acked: m.Length}
		c.queues[r] = q
		c.open.Add(1)
		c.senders.Go(func() { c.serve(ctx, q) })
	}
	repeated := m.Size > 0 && slices.ContainsFunc(q.frames, func(held link.Frame) bool {
		return held.Message.Round == m.Round && held.Message.Offset == m.Offset && held.Message.Size == m.Size
	})
	if !repeated && len(q.frames) < maxHeldFrames {
		q.frames = append(q.frames, *f)
	}
	select {
	case q.more <- struct{}{}:
	default:
	}
	return true
}

// serve sends the frames of a queue. It ends with the bulk of the copy.
func (c *catchUp) serve(ctx context.Context, q *heldFrames) {
	for stays := true; ; {
		f, ok := c.first(q, stays)
		if ok {
			stays = c.send(ctx, q, f)
			continue
		}
		if !stays {
			return
		}
		select {
		case <-q.more:
		case <-time.After(catchUpIdle):
			stays = false
		case <-ctx.Done():
			stays = false
		}
	}
}

// first returns the next frame of a queue. It closes an empty queue, unless that queue stays.
func (c *catchUp) first(q *heldFrames, stays bool) (link.Frame, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(q.frames) > 0 {
		return q.frames[0], true
	}
	if !stays {
		delete(c.queues, q.route)
		c.open.Add(-1)
	}
	return link.Frame{}, false
}

// send sends the first frame of a queue in its turn. It reports whether the frame was part of the bulk.
func (c *catchUp) send(ctx context.Context, q *heldFrames, f link.Frame) bool {
	m := &f.Message
	class, waits := c.classOf(q.route, m)
	switch {
	case waits && m.Size > 0:
		c.warm(ctx, q, class, m, m.Offset+m.Size)
	case waits && m.Length >= q.acked+int64(class.PieceBytes()):
		_ = c.copies.turn(ctx, q.volume, class, int(m.Length-q.acked)) // a server that stops sends the frame at once
		// The disk writes this piece while the next one arrives. Otherwise clients would wait for a sync of all pieces together.
		defer c.copies.writeBack(q.volume, q.acked, m.Length-q.acked)
		q.acked = m.Length
	}
	c.Links.Send(q.to, f)
	c.mu.Lock()
	q.frames = slices.Delete(q.frames, 0, 1)
	idle := len(q.frames) == 0
	c.mu.Unlock()
	if waits && m.Size > 0 && idle { // this disk reads while the other disk writes
		c.warm(ctx, q, class, m, m.Offset+m.Size+readAheadBytes)
	}
	return waits
}

// warm reads pieces of the log until the page cache has everything from an append up to end.
func (c *catchUp) warm(ctx context.Context, q *heldFrames, class iosched.Class, m *replication.Message, end int64) {
	if m.Offset < q.warmFrom || m.Offset > q.warmTo {
		q.warmFrom, q.warmTo = m.Offset, m.Offset
	}
	for q.warmTo < end && c.copies.turn(ctx, q.volume, class, class.PieceBytes()) == nil {
		n := min(int64(class.PieceBytes()), m.Committed-q.warmTo)
		c.copies.warm(q.volume, q.warmTo, n, m.Origin)
		q.warmTo += int64(class.PieceBytes())
	}
}

var warmBuffers = sync.Pool{New: func() any { return new(make([]byte, iosched.Urgent.PieceBytes())) }}

func (l logSource) standing(id blob.VolumeID) (replication.Status, bool) {
	if m := l.node.Store.Member(id); m != nil {
		return m.Status(), true
	}
	return replication.Status{}, false
}

func (l logSource) turn(ctx context.Context, id blob.VolumeID, class iosched.Class, bytes int) error {
	v, err := l.node.Volume(id)
	if err != nil {
		return err
	}
	return l.node.Turn(ctx, v.Directory(), class, bytes)
}

func (l logSource) warm(id blob.VolumeID, offset, length int64, of *replication.Origin) {
	if v, ok := l.node.Store.Volume(id); ok {
		buf := warmBuffers.Get().(*[]byte)
		defer warmBuffers.Put(buf)
		v.Load(offset-v.Origin().Skipped, length)
		_ = l.readOld(v, offset, (*buf)[:length], of) // the link meets the same error when it reads the bytes
	}
}

func (l logSource) writeBack(id blob.VolumeID, offset, length int64) {
	if v, ok := l.node.Store.Volume(id); ok {
		v.Log().WriteBack(offset, length)
	}
}
