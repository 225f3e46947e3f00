package chunks

import (
	"context"
	"errors"
	"log/slog"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"weed/client"
	"weed/filer/internal/buffers"
	"weed/filer/store"
	"weed/internal/cluster/trustedtime"
	"weed/internal/http/budget"
	"weed/internal/meta/capability"
	"weed/internal/task/lanes"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
)

// ErrMismatch says that a blob is not what its entry describes.
var ErrMismatch = errors.New("a part of the file is not what was stored")

// Config is what a Store works with. All fields are required.
type Config struct {
	Store    store.Store
	Client   *client.Client // reads, assigns and deletes
	Uploads  *client.Client // does not wait for a volume that refuses a write, because another volume can take it
	Buffers  *buffers.Pool  // memory for chunks
	Windows  *buffers.Pool  // memory that request bodies are read into
	Log      *slog.Logger
	Troubles *outage.Set
	Now      func() time.Time
	Clock    *trustedtime.Clock // may be nil

	UploadBytes  int64         // memory of Buffers and of the pages of slow uploads together; the pages get at least half as much as Buffers
	FillTime     time.Duration // after this time a partly filled chunk is stored
	ClaimTime    time.Duration // how long the claims of a stopped process stay valid
	MissingGrace time.Duration // how long a chunk has to be missing until its deletion counts as done
	Alone        bool          // no other filer uses the store, so the claims of earlier processes are released at once
	Near         string        // the volume server or the machine beside this process; "" for none
}

// Store writes contents as chunks, reads them, and deletes the chunks that nothing refers to.
type Store struct {
	cfg  Config
	can  capability.Store
	life context.Context // ends the background work
	end  context.CancelFunc

	md5s, sha256s *lanes.Pool
	copies        *copyBuffers
	aheads        *semaphore.Weighted // see maxAheadOfAll
	claims        *claims
	cleaner       *cleaner
	drops         *dropper
	reads         reads
	lost          lostChunks
	layouts       layouts
	marks         atomic.Pointer[Marks]

	pages     *buffers.Pool // for the bytes of slow uploads
	stripes   *stripeMemory
	stallTime time.Duration // shorter in tests
	computing *buffers.Pool // for fragments that reads compute, so that these do not wait for uploads
	late      lateServers
	suspects  chan suspect

	putBytes, getBytes atomic.Uint64
}

// New returns a Store. The Store works only while Run is running.
func New(cfg Config) *Store {
	s := &Store{cfg: cfg, can: capability.Of(cfg.Store), md5s: lanes.NewPool(lanes.MD5), sha256s: lanes.NewPool(lanes.SHA256), copies: newCopyBuffers(),
		aheads: semaphore.NewWeighted(maxAheadOfAll * chunkWeight), stripes: newStripeMemory(cfg.Buffers), stallTime: stallTime,
		pages:     buffers.New(max(cfg.UploadBytes-cfg.Buffers.Total(), cfg.Buffers.Total()/2)),
		computing: buffers.Named(budget.Fragments, max(cfg.Buffers.Total()/4, leastComputeBytes)), suspects: make(chan suspect, maxSuspects),
		late: lateServers{after: lateAfter, limit: pause.Limit, tried: map[string]time.Time{}}}
	s.life, s.end = context.WithCancel(context.Background())
	s.drops = newDropper(s)
	s.cleaner = newCleaner(s.life, cfg.Store, cfg.Log, s.drops.poke)
	s.claims = &claims{client: cfg.Client, store: cfg.Store, owner: NewID(), near: cfg.Near, lifetime: cfg.ClaimTime, cleaner: s.cleaner,
		tracks: uint32(max(fewestTracks, cfg.Buffers.Total()/trackBytes)),
		now:    cfg.Now, clock: cfg.Clock, open: make(map[Placement]*claim), fills: make(map[Placement]*fill),
		paused: make(map[Placement]time.Time)}
	if s.can.Reads != nil {
		s.can.Reads.ShareReads(s.reads.among)
	}
	return s
}

// Capabilities returns what the metadata store can do. The caller must not change it.
func (s *Store) Capabilities() *capability.Store { return &s.can }

// Run renews claims and deletes garbage until ctx ends. Then it releases the claims.
func (s *Store) Run(ctx context.Context) {
	var group sync.WaitGroup
	for _, work := range []func(context.Context){s.claims.renew, s.drops.run, s.sweepAll, s.cleanClaims, s.reportSuspects, s.freeSpareMemory} {
		group.Go(func() { work(s.life) })
	}
	s.cleaner.run(ctx)

	// Claims that can't be released quickly are released after the next start, or by other filers when the claims expire.
	last, cancel := context.WithTimeout(s.life, 3*time.Second)
	defer cancel()
	s.CloseClaims()
	if err := s.cleaner.work(last); err != nil {
		s.cfg.Log.Info("reservations are released later", "error", err)
	}
	s.end()
	group.Wait()
	s.cleaner.group.Wait()
}

// freeSpareMemory gives back the buffers that were not needed for a minute, until ctx ends.
func (s *Store) freeSpareMemory(ctx context.Context) {
	const worthCollecting = 32 << 20
	for pause.For(ctx, time.Minute) {
		if s.cfg.Buffers.Trim()+s.cfg.Windows.Trim()+s.pages.Trim()+s.computing.Trim() >= worthCollecting {
			debug.FreeOSMemory() // an idle process collects its garbage only rarely
		}
	}
}

// CloseClaims takes no more fids from the open claims. Each is released when its uploads are settled.
func (s *Store) CloseClaims() { s.claims.giveUpAll(s.cfg.Now()) }

// Collect says that a change has queued chunks for deletion.
func (s *Store) Collect() { s.drops.poke() }

// SweepSoon says that a change has removed a directory or a bucket, or has detached rows.
func (s *Store) SweepSoon() { s.drops.sweepSoon() }

// CountRead counts bytes that were served without Open, such as a resized picture.
func (s *Store) CountRead(bytes int) { s.getBytes.Add(uint64(bytes)) }

// Stats are the figures of a Store. Counts are since the start.
type Stats struct {
	PutBytes, GetBytes uint64
	Deleted, Failed    int64 // deleted chunks, and failed attempts
	Waiting            int64 // chunks that the last pass could not delete
	Swept              int64 // rows of removed directories and buckets
	Sweeping           bool
	Owner              string // the owner id in this process's claims
	Claims             int    // open claims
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
