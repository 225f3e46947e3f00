package chunks

import (
	"context"
	"slices"
	"time"

	"weed/filer/internal/buffers"
)

// The buffer of a chunk or a stripe has many MiB, so a few slow clients could hold them all. While others use that memory, the bytes of a slow
// client are parked instead: they wait in small pages of another pool, and get a buffer only to be stored.

const (
	// A client is slow if the upload waits for it for slowTime before sampleBytes have arrived.
	sampleBytes, slowTime = 256 << 10, 200 * time.Millisecond
	// A client is moderate if it keeps sending fewer bytes per second. It would hold the buffer of a stripe for seconds.
	quickRate = 5 << 20
	// pausedTime without a window makes a client give up its pages, if others use half of them. So pages are left for clients on slow links.
	pausedTime = time.Second
	pageBytes  = buffers.WindowBytes
)

type speed int

const (
	moderateSpeed speed = iota // or not known yet. Such a client parks its bytes while there are pages, and is treated as quick otherwise
	quickSpeed
	slowSpeed
)

// A speedometer judges a client. The time that the upload waits for memory or disks does not count.
type speedometer struct {
	speed  speed
	asked  time.Time     // since when the upload has been waiting for the next window
	waited time.Duration // for the earlier windows of this sample
	bytes  int           // of this sample
	behind time.Duration // how much longer the earlier samples have taken than at quickRate
}

// arrived counts a window.
func (m *speedometer) arrived(bytes int) {
	m.look()
	m.waited += time.Since(m.asked)
	if m.bytes += bytes; m.bytes >= sampleBytes {
		// The bounds let a client that has changed its speed be judged again within seconds.
		m.behind = min(max(m.behind+m.waited-time.Duration(m.bytes)*time.Second/quickRate, -time.Second), time.Second)
		switch {
		case m.waited >= slowTime:
		case m.behind > 0:
			m.speed = moderateSpeed
		default:
			m.speed = quickSpeed
		}
		m.waited, m.bytes = 0, 0
	}
}

// look judges a client that the upload is waiting for.
func (m *speedometer) look() {
	if m.waited+time.Since(m.asked) >= slowTime {
		m.speed = slowSpeed
	}
}

// parked is the bytes that wait for a buffer.
type parked struct {
	pool  *buffers.Pool
	pages [][]byte
	bytes int64
}

// add copies all of data, or reports false and copies nothing.
func (p *parked) add(data []byte) bool {
	had := len(p.pages)
	for piece := range slices.Chunk(data, pageBytes) {
		page := p.pool.Try(pageBytes)
		if page == nil {
			p.truncate(had)
			return false
		}
		p.pages, p.bytes = append(p.pages, append(page[:0], piece...)), p.bytes+int64(len(piece))
	}
	return true
}

// truncate keeps the first n pages.
func (p *parked) truncate(n int) {
	for _, page := range p.pages[n:] {
		p.bytes -= int64(len(page))
		p.pool.Put(page)
	}
	p.pages = p.pages[:n]
}

// isContended reports whether more than an eighth of the buffers is in use, besides own bytes. Below that, parking would only cost a copy.
func (c *chunker) isContended(own int) bool {
	return c.buffers.InUse()-int64(own) > c.buffers.Total()/8
}

// park moves the current chunk into pages, if there are enough.
func (c *chunker) park() bool {
	if !c.parked.add(c.chunk.data) {
		return false
	}
	c.size -= int64(len(c.chunk.data))
	c.chunk.release()
	c.chunk = nil
	return true
}

// unpark moves the parked bytes, and then next, into buffers. If fitted is true, the buffers are no larger than these bytes need.
func (c *chunker) unpark(ctx context.Context, next []byte, fitted bool) error {
	defer c.parked.truncate(0)
	var end int64
	if fitted {
		end = c.size + c.parked.bytes + int64(len(next))
	}
	for _, page := range c.parked.pages {
		if err := c.fill(ctx, page, end); err != nil {
			return err
		}
	}
	return c.fill(ctx, next, end)
}

// storeParked stores the parked bytes and next, and keeps no memory.
func (c *chunker) storeParked(ctx context.Context, next []byte) error {
	err := c.unpark(ctx, next, true)
	if err == nil && c.chunk != nil {
		c.send(ctx, c.want)
	}
	c.pipeline.uncount()
	return err
}
