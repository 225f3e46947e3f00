package chunks

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/filer/internal/buffers"
	"weed/filer/store"
	"weed/internal/lanes"
	"weed/internal/outage"
)

// ErrMismatch says that a blob is not what its entry describes.
var ErrMismatch = errors.New("a part of the file is not what was stored")

// Config is what a Store works with. All fields are required.
type Config struct {
	Store    store.Store
	Client   *client.Client // reads, assigns and deletes
	Uploads  *client.Client // does not wait for a volume that refuses, because there are others
	Buffers  *buffers.Pool  // of chunks
	Windows  *buffers.Pool  // that contents are read into
	Log      *slog.Logger
	Troubles *outage.Set
	Now      func() time.Time

	FillTime     time.Duration // after which a chunk is stored as far as it has come
	ClaimTime    time.Duration // how long the claims of a process that is gone are left alone
	MissingGrace time.Duration // how long a chunk has to be missing until its deletion counts as done
	Alone        bool          // nobody else uses the store, so the claims of earlier processes are released at once
}

// Store writes contents as chunks, reads them, and deletes the chunks that nothing refers to.
type Store struct {
	cfg  Config
	life context.Context // of the background work
	end  context.CancelFunc

	md5s, sha256s *lanes.Pool
	copies        *copyBuffers
	claims        *claims
	chores        *chores
	drops         *dropper
	reads         reads
	marks         atomic.Pointer[Marks]

	largeChunks        atomic.Uint32 // that were begun; chooses their stripe
	putBytes, getBytes atomic.Uint64
}

// New returns a store. It works while Run runs.
func New(cfg Config) *Store {
	s := &Store{cfg: cfg, md5s: lanes.NewPool(lanes.MD5), sha256s: lanes.NewPool(lanes.SHA256), copies: newCopyBuffers()}
	s.life, s.end = context.WithCancel(context.Background())
	s.drops = newDropper(s)
	s.chores = newChores(s.life, cfg.Store, cfg.Log, s.drops.poke)
	s.claims = &claims{client: cfg.Client, store: cfg.Store, owner: NewID(), life: cfg.ClaimTime, chores: s.chores,
		now: cfg.Now, open: make(map[Placement]*claim), fills: make(map[Placement]*fill)}
	return s
}

// Run renews claims and deletes garbage until ctx ends. Then it releases the claims.
func (s *Store) Run(ctx context.Context) {
	var group sync.WaitGroup
	for _, work := range []func(context.Context){s.claims.renew, s.drops.run, s.sweepAll, s.cleanClaims} {
		group.Go(func() { work(s.life) })
	}
	s.chores.run(ctx)

	// What the store does not take in a moment is released after the next start, or by others when it has expired.
	last, cancel := context.WithTimeout(s.life, 3*time.Second)
	defer cancel()
	s.CloseClaims()
	if err := s.chores.work(last); err != nil {
		s.cfg.Log.Info("claims are released later", "error", err)
	}
	s.end()
	group.Wait()
	s.chores.group.Wait()
}

// CloseClaims takes no more fids from the open claims. Each is released when its uploads are settled.
func (s *Store) CloseClaims() { s.claims.giveUpAll(s.cfg.Now()) }

// Collect says that a change has queued chunks for deletion.
func (s *Store) Collect() { s.drops.poke() }

// SweepSoon says that a change has removed a directory or a bucket, or has detached rows.
func (s *Store) SweepSoon() { s.drops.sweepSoon() }

// CountRead counts content that was made from chunks, such as a resized picture.
func (s *Store) CountRead(bytes int) { s.getBytes.Add(uint64(bytes)) }

// Stats are the figures of a Store. Counts are since the start.
type Stats struct {
	PutBytes, GetBytes uint64
	Deleted, Failed    int64 // chunks, and attempts to delete one
	Waiting            int64 // chunks that the last pass could not delete
	Swept              int64 // rows of removed directories and buckets
	Sweeping           bool
	Owner              string // of this process's claims
	Claims             int    // that are open
	Pending            int    // fids of open claims that are being uploaded to
}

// Stats returns the current figures.
func (s *Store) Stats() Stats {
	d := s.drops
	now := Stats{PutBytes: s.putBytes.Load(), GetBytes: s.getBytes.Load(), Deleted: d.deleted.Load(), Failed: d.failed.Load(),
		Waiting: d.waiting.Load(), Swept: d.swept.Load(), Sweeping: d.sweeping.Load(), Owner: s.claims.owner}
	s.claims.mu.Lock()
	defer s.claims.mu.Unlock()
	for _, c := range s.claims.open {
		now.Claims++
		now.Pending += c.pending
	}
	return now
}
