package scrub

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weed/internal/blob"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/storage/upkeep"
	"weed/volume/internal/core"
)

const (
	// orderedScrubRate is the rate of requested scrubs when periodic scrubs are off, in bytes per second.
	orderedScrubRate = 10 << 20
	// scrubRetry is when a volume that could not be read to its end is tried again.
	scrubRetry = 10 * time.Minute
	// scrubLook is how often the scrubber looks for new volumes.
	scrubLook = time.Minute
	// maxDamagedListed bounds the damage that is reported of one volume.
	maxDamagedListed = 64
)

// Target is the server, as its scrubber sees it. An error says why a volume can't be read now, or not be repaired.
type Target interface {
	Volumes() []storage.PlacedStatus
	Volume(id blob.VolumeID) (*replica.Volume, bool)
	// KeepFile and KeptFiles write and read a small file in all directories, as storage.Store does.
	KeepFile(name string, content []byte) error
	KeptFiles(name string) ([][]byte, error)
	// Extent returns a volume, and the offset up to which its log is known to equal the other copies. of is the
	// generation of the file, read before that offset.
	Extent(id blob.VolumeID) (v *replica.Volume, of string, end int64, err error)
	// Repair replaces the record where the damage begins with the record of another copy. The error may be core.ErrNoIntactCopy.
	Repair(v *replica.Volume, d storage.Damage, end int64) error
	// Recreate writes the files of a volume again, and so moves them to other sectors.
	Recreate(ctx context.Context, v *replica.Volume) error
	// SumsOfOthers returns upkeep.ScrubOptions.Others for one pass.
	SumsOfOthers(ctx context.Context, v *replica.Volume) func(first int64) []upkeep.Sums
	// Turn waits until the disk of a volume has time for so many bytes.
	Turn(ctx context.Context, v *replica.Volume, bytes int) error
	// Healed is called when a volume is intact after a repair.
	Healed(v *replica.Volume, end int64)
}

// Config says how much a scrubber reads.
type Config struct {
	BytesPerSecond int64         // 0: on request only
	Every          time.Duration // the pause after a volume's pass
	Deadline       time.Duration // raises the rate until all volumes are read within this time; 0 for a fixed rate
	TendEvery      time.Duration // how often known damage is looked after; 0 for tendEvery
}

// rateFor returns the rate for volumes of a total size. A round takes two thirds of the deadline, because restarts lose time, and the
// comparisons of copies share the rate.
func (c Config) rateFor(bytes int64) int64 {
	if c.BytesPerSecond == 0 || c.Deadline == 0 {
		return c.BytesPerSecond
	}
	return max(c.BytesPerSecond, int64(float64(bytes)/(c.Deadline.Seconds()*2/3)))
}

// Scrubber re-reads the volumes of a server, one after the other, each once in a while. It finds what the disk has lost
// before the last other copy does.
type Scrubber struct {
	// Shards checks the shards of a coded volume. The owner sets it before anything runs.
	Shards func(ctx context.Context, v *replica.Volume, pace storage.Pace) error
	// Column compares a column with its set. The owner sets it, too.
	Column func(context.Context, *replica.Volume) error
	// Changed is called when the masters should hear of damage. It must not wait. The owner may set it, too.
	Changed func()

	target Target
	cfg    Config
	pace   *pause.Pacer
	logger *slog.Logger
	wake   chan struct{} // capacity 1
	save   chan struct{} // capacity 1; asks to save the history now
	tend   chan struct{} // capacity 1; asks for the repairs that are due

	bytes, found, repaired atomic.Uint64 // since the server was started

	mu       sync.Mutex // guards what follows
	rate     int64      // in bytes per second
	recent   throughput
	reading  blob.VolumeID
	offset   int64
	length   int64
	volumes  map[blob.VolumeID]*scrubState
	recalled history // of the volumes that have not appeared since the start
}

// scrubState is what is known of one volume.
type scrubState struct {
	due        time.Time // of the next pass; zero for at once
	place      time.Time // orders the volumes that are due; zero comes first
	ordered    bool      // a pass is to begin, whatever is due
	underWay   bool      // a requested pass has begun
	finishedAt time.Time
	since      time.Time // when it was last read to its end, or else when it was first seen
	intact     bool      // that pass has found no damage, and no read has since
	bytes      int64
	failure    string
	repaired   uint64
	flaws
	repairs
}

// New returns a scrubber that is not running yet.
func New(target Target, cfg Config, logger *slog.Logger) *Scrubber {
	if cfg.Deadline > 0 { // see rateFor
		cfg.Every = min(cfg.Every, cfg.Deadline/3)
	}
	return &Scrubber{
		target: target, cfg: cfg, rate: cfg.BytesPerSecond, logger: logger,
		pace: &pause.Pacer{BytesPerSecond: cmp.Or(cfg.BytesPerSecond, orderedScrubRate)},
		wake: make(chan struct{}, 1), save: make(chan struct{}, 1), tend: make(chan struct{}, 1),
		Changed: func() {}, volumes: map[blob.VolumeID]*scrubState{},
	}
}

// Register adds the scrubber's figures to /metrics.
func (s *Scrubber) Register(registry *prometheus.Registry) {
	counter := func(name, help string, n *atomic.Uint64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, func() float64 { return float64(n.Load()) })
	}
	registry.MustRegister(
		counter("weed_volume_scrub_bytes_total", "Bytes of logs that were re-read and checked.", &s.bytes),
		counter("weed_volume_damage_found_total", "Damaged ranges that scrubs and reads have met in logs.", &s.found),
		counter("weed_volume_damage_mended_total", "Damaged records that were replaced from another copy.", &s.repaired),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "weed_volume_damaged_ranges",
			Help: "Damaged ranges that are known and not repaired."}, s.unrepaired),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "weed_volume_unverified_seconds",
			Help: "The longest time for which a volume has not been read to its end."}, func() float64 { return float64(s.overall().OldestSeconds) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "weed_volume_scrub_late",
			Help: "1 if the scrub has missed its deadline, or is too slow to meet it."}, func() float64 {
			if s.overall().Late {
				return 1
			}
			return 0
		}),
	)
}

func (s *Scrubber) unrepaired() (n float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, state := range s.volumes {
		n += float64(state.harmful())
	}
	return n
}

// Run scrubs until ctx ends.
func (s *Scrubber) Run(ctx context.Context) {
	var passes sync.WaitGroup
	defer passes.Wait()
	saved := s.recall()
	passes.Go(func() { s.keepHistory(ctx, saved) })
	passes.Go(func() { s.tendAll(ctx, &passes) })
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-s.wake:
		}
		for id := s.next(); id != 0 && ctx.Err() == nil; id = s.next() {
			s.passUnlessStuck(ctx, id, &passes)
		}
		timer.Reset(scrubLook)
	}
}

// next returns the volume to scrub next, 0 for none. Requested volumes come first, then the volumes that have waited
// longest. It forgets volumes that are gone.
func (s *Scrubber) next() (next blob.VolumeID) {
	ids, bytes := s.held()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rate = s.cfg.rateFor(bytes); s.rate > 0 {
		s.pace.SetRate(s.rate)
	}
	for id := range s.volumes {
		if _, here := slices.BinarySearch(ids, id); !here {
			delete(s.volumes, id)
		}
	}
	now := time.Now()
	var first *scrubState
	for _, id := range ids {
		state := s.state(id)
		if !state.ordered && (s.rate == 0 && !state.unlisted || state.due.After(now)) {
			continue
		}
		if first == nil || state.ordered && !first.ordered || state.ordered == first.ordered && state.place.Before(first.place) {
			first, next = state, id
		}
	}
	return next
}

// held returns the ids of the volumes in order, and their total size.
func (s *Scrubber) held() (ids []blob.VolumeID, bytes int64) {
	volumes := s.target.Volumes()
	for i := range volumes {
		ids, bytes = append(ids, volumes[i].ID), bytes+volumes[i].SizeBytes
	}
	slices.Sort(ids)
	return ids, bytes
}

func isDamaged(v *storage.PlacedStatus) bool { return v.ReadOnly&storage.CauseDamaged != 0 }

// state returns what is known of a volume. s.mu is held.
func (s *Scrubber) state(id blob.VolumeID) *scrubState {
	state := s.volumes[id]
	if state == nil {
		state = s.newState(id)
		s.volumes[id] = state
	}
	return state
}

// stuckAfter is how long a pass on a disk that is out of service may read nothing.
const stuckAfter = 2 * time.Second

var errStuck = errors.New("its disk does not respond")

// passUnlessStuck leaves a pass behind that is stuck in its disk, because the volumes of other disks wait for their turn. Such a disk refuses
// further reads at once, so few passes are left behind.
func (s *Scrubber) passUnlessStuck(ctx context.Context, id blob.VolumeID, passes *sync.WaitGroup) {
	v, of, end, err := s.target.Extent(id)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	done := make(chan struct{})
	passes.Go(func() {
		defer close(done)
		s.pass(ctx, id, v, of, end, err)
	})
	look := time.NewTicker(stuckAfter)
	defer look.Stop()
	for {
		before := s.bytes.Load()
		select {
		case <-done:
			return
		case <-look.C:
		}
		if err == nil && v.Disabled().Err() != nil && s.bytes.Load() == before {
			cancel(errStuck)
			s.finish(s.stateOf(id), errStuck, nil)
			return
		}
	}
}

func (s *Scrubber) stateOf(id blob.VolumeID) *scrubState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state(id)
}

// pass reads one volume. v, of, end and err are the results of Target.Extent.
func (s *Scrubber) pass(ctx context.Context, id blob.VolumeID, v *replica.Volume, of string, end int64, err error) {
	s.mu.Lock()
	state := s.state(id)
	state.underWay, state.ordered = state.ordered, false
	s.reading, s.offset, s.length = id, 0, end
	for i := range state.list {
		state.list[i].unseen = true
	}
	s.mu.Unlock()
	repaired, left, entries := false, 0, 0
	found := func(d storage.Damage) bool {
		ok := s.damage(v, end, d)
		if !ok {
			left++
		}
		return ok
	}
	var shardsErr error
	began := time.Now()
	if err == nil {
		shardsErr = s.passShards(ctx, v)
		entries, err = v.Scrub(upkeep.ScrubOptions{End: end, Found: found, Others: s.target.SumsOfOthers(ctx, v), Reached: s.reached,
			Check: checkFragments(v), Pace: func(n int) error { return s.Throttle(ctx, v, n) }})
	}
	if err == nil && v.ColumnState() != nil {
		shardsErr = s.Column(ctx, v)
	}
	if errors.Is(context.Cause(ctx), errStuck) { // another pass may be running by now
		return
	}
	s.found.Add(uint64(entries))
	s.repaired.Add(uint64(entries))
	if err == nil && core.Generation(v.Origin()) != of {
		err = errors.New("the log was compacted meanwhile, and is read again")
	}
	if err != nil { // what the pass has found so far stays known
		s.finish(state, err, shardsErr)
		return
	}
	s.noteUnlinked(v)
	s.edit(v, func(state *scrubState) {
		s.recent.add(v.SizeBytes(), time.Since(began))
		state.list = slices.DeleteFunc(state.list, func(f flaw) bool { return f.unseen })
		repaired = state.repairedSincePass || entries > 0
		state.unlisted, state.openedDamaged, state.repairedSincePass = left > maxFlaws, v.DamagedWhenOpened(), false
	})
	s.flawsOf(v)
	if s.finish(state, nil, shardsErr); left == 0 && repaired {
		s.target.Healed(v, end)
	}
	if now, ok := s.target.Volume(id); ok && now.DamagedWhenOpened() {
		now.AllowRenewal()
	}
}

// passShards checks the part of a log that is in shards, if any.
func (s *Scrubber) passShards(ctx context.Context, v *replica.Volume) error {
	coding, coded := v.Coding()
	if !coded {
		return nil
	}
	err := s.Shards(ctx, v, func(n int) error {
		s.bytes.Add(uint64(n))
		return s.pace.Wait(ctx, n)
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.offset = coding.Code().End()
	return err
}

func (s *Scrubber) reached(offset int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bytes.Add(uint64(max(offset-s.offset, 0))) // a compaction may have replaced a coded log
	s.offset = offset
}

// damage deals with what a pass has found.
func (s *Scrubber) damage(v *replica.Volume, end int64, d storage.Damage) (repaired bool) {
	if d.Offset == storage.WholeCopy { // that would close the volume under this pass
		s.found.Add(uint64(s.note(v, d)))
		return false
	}
	err := core.ErrNoIntactCopy
	if !d.InVain {
		s.found.Add(1)
		if err = s.target.Repair(v, d, end); err == nil {
			s.noteOutcome(v, d, nil)
			return true
		}
	}
	s.note(v, d)
	s.noteOutcome(v, d, err)
	if errors.Is(err, core.ErrGarbage) {
		s.flawsOf(v)
		return false
	}
	s.logger.Error("a volume is damaged, and is not repaired", "volume", v.ID(), "offset", d.Offset, "bytes", d.Length,
		"reason", d.Reason, "error", err)
	return false
}

// finish ends a pass.
func (s *Scrubber) finish(state *scrubState, err, shardsErr error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	failedBefore := state.failure != ""
	state.underWay, state.failure = false, ""
	state.due = now.Add(s.cfg.Every)
	if err != nil {
		state.failure = err.Error()
		state.due = now.Add(min(s.cfg.Every, scrubRetry))
	} else {
		if shardsErr != nil { // no early retry: the other shards were read, and the masters rebuild these
			state.failure = shardsErr.Error()
		}
		state.finishedAt, state.bytes = now, s.offset
		if state.intact = len(state.list) == 0 && shardsErr == nil; shardsErr == nil {
			state.since = now
		}
	}
	// A replicated volume may be unsettled just after a start. Nothing was read, so it keeps its place, and is due at the next look.
	if state.unsettled = errors.Is(err, core.ErrUnsettled); state.unsettled {
		state.due, failedBefore = now.Add(min(s.cfg.Every, scrubLook)), false
	}
	// After one failure a volume keeps its place, or it would wait for a whole round. A volume that keeps failing must not hold up the others.
	if state.failure == "" || failedBefore {
		state.place = now
	}
	s.reading, s.offset, s.length = 0, 0, 0
}

// NoteRepaired counts a record that was repaired, for a pass or for a read.
func (s *Scrubber) NoteRepaired(v *replica.Volume, offset int64, changed bool) {
	if s.noteOutcome(v, storage.Damage{Offset: offset}, nil); changed { // else another caller was faster
		s.repaired.Add(1)
		s.edit(v, func(state *scrubState) { state.repaired++ })
	}
}

// Order requests a scrub of a volume now, or of all volumes for id 0.
func (s *Scrubber) Order(id blob.VolumeID) {
	ids := []blob.VolumeID{id}
	if id == 0 {
		ids, _ = s.held()
	}
	s.mu.Lock()
	for _, id := range ids {
		state := s.state(id)
		state.ordered, state.retryAt = true, time.Time{}
	}
	s.mu.Unlock()
	signal(s.wake)
}

// Status reports on one volume, or on all volumes for id 0.
func (s *Scrubber) Status(id blob.VolumeID) wire.ScrubStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := wire.ScrubStatus{BytesPerSecond: s.rate, Reading: uint32(s.reading), Offset: s.offset, Length: s.length,
		Volumes: []wire.VolumeScrub{}}
	for of, state := range s.volumes {
		if id != 0 && of != id {
			continue
		}
		v := wire.VolumeScrub{ID: uint32(of), Pending: state.ordered || state.underWay, Bytes: state.bytes, Error: state.failure,
			Mended: state.repaired, Damaged: state.ranges(), DamagedBefore: state.unlisted && len(state.list) == 0}
		if !state.finishedAt.IsZero() {
			v.FinishedAtSecond = state.finishedAt.Unix()
		}
		status.Volumes = append(status.Volumes, v)
	}
	slices.SortFunc(status.Volumes, func(a, b wire.VolumeScrub) int { return cmp.Compare(a.ID, b.ID) })
	return status
}

// NoteFound counts damage that a request has met.
func (s *Scrubber) NoteFound() { s.found.Add(1) }

// Throttle waits until n bytes of a log may be read. Checksums and listings of logs share the rate of the scrub.
func (s *Scrubber) Throttle(ctx context.Context, v *replica.Volume, n int) error {
	if err := s.pace.Wait(ctx, n); err != nil {
		return err
	}
	return s.target.Turn(ctx, v, n)
}
