package pause

import (
	"context"
	"sync"
	"time"
)

// Pacer limits the combined rate of all its readers.
type Pacer struct {
	BytesPerSecond int64 // 0 for no limit
	// Credit is how much unused time is saved up. Small reads at a high rate need some, because timers fire late.
	Credit time.Duration

	mu   sync.Mutex // guards next, and BytesPerSecond once the pacer is in use
	next time.Time  // when the next reader may read
}

// Wait returns when n bytes may be read, or ctx ends.
func (p *Pacer) Wait(ctx context.Context, n int) error {
	now := time.Now()
	p.mu.Lock()
	if p.BytesPerSecond == 0 {
		p.mu.Unlock()
		return ctx.Err()
	}
	if earliest := now.Add(-p.Credit); p.next.Before(earliest) {
		p.next = earliest
	}
	at := p.next
	p.next = at.Add(time.Duration(float64(n) / float64(p.BytesPerSecond) * float64(time.Second)))
	p.mu.Unlock()
	For(ctx, at.Sub(now))
	return ctx.Err()
}

// SetRate changes the rate of a pacer that is in use.
func (p *Pacer) SetRate(bytesPerSecond int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.BytesPerSecond = bytesPerSecond
}
