package chunks

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/task/pause"
)

const (
	// longestPace bounds the wait of one chunk. It is well below the timeouts of S3 clients.
	longestPace = 5 * time.Second
	// paceLasts is how long a rate holds without another assign. Writers that it slows cause one every few seconds.
	paceLasts = time.Minute
)

// pace slows uploads to the rate that the masters name while encodings or vacuums free space. Without it, clients would take the last space
// at once, and then fail for as long as an encoding takes.
type pace struct {
	bytesPerSecond atomic.Int64 // from the latest assign; 0 for no limit

	mu   sync.Mutex
	free time.Time // when the bytes that were admitted have had their time
	ends time.Time
}

func (p *pace) set(bytesPerSecond int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bytesPerSecond.Store(bytesPerSecond)
	p.ends = time.Now().Add(paceLasts)
}

// wait returns when so many bytes may be uploaded.
func (p *pace) wait(ctx context.Context, bytes int) error {
	rate := p.bytesPerSecond.Load()
	if rate <= 0 {
		return nil
	}
	p.mu.Lock()
	now := time.Now()
	if now.After(p.ends) {
		p.bytesPerSecond.Store(0)
	}
	wait := min(max(p.free.Sub(now), 0), longestPace)
	p.free = now.Add(wait + time.Duration(bytes)*time.Second/time.Duration(rate))
	p.mu.Unlock()
	if wait > 0 && !pause.For(ctx, wait) {
		return ctx.Err()
	}
	return nil
}
