package disk

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Config tunes a Watch. The zero value watches calls, and does not probe.
type Config struct {
	// Probe tests the disk: see the function Probe. One probe runs at a time, and counts as a call of the kind Sync.
	Probe func(Depth) error
	// Idle reports whether the device is known to have no request in flight: see DeviceIdle. It must not block. Without it, a probe is
	// Shallow only after a sync that has succeeded.
	Idle func() bool
	// Progress returns a number that grows while the device completes writes for anybody: see DeviceProgress. It must not block.
	// While the number grows, a disk is busy, and gets six times HungAfter.
	Progress func() uint64
	// HungAfter is how long calls may wait without any of their kind returning. The default is 5 s. All other times follow from it:
	// a disk is slow after three fifths of it, is probed every two fifths, and keeps the state of an error for at least that long.
	// An idle disk gets a Deep probe after twelve times HungAfter.
	HungAfter time.Duration
}

// HungAfter is the default of Config.HungAfter.
const HungAfter = 5 * time.Second

// The times of a watch, in ticks.
const (
	hungTicks     = 20
	slowTicks     = 12
	probeTicks    = 8
	busyHungTicks = 6 * hungTicks
	idleTicks     = 12 * hungTicks
)

// Watch judges one disk. All methods may be called concurrently.
type Watch struct {
	lanes   [kinds]lane
	cfg     Config
	cold    *coldReads
	sectors sectors
	hangs   atomic.Uint64
	now     atomic.Pointer[published]
	// synced says that a sync has succeeded since the last probe began. trusted says that a Deep probe has succeeded, and that
	// nothing has gone wrong since.
	synced, trusted atomic.Bool

	mu     sync.Mutex // never held during a call
	stalls [kinds]stall
	// fault is the worst recent error. It ends when it is old enough and a later probe has succeeded.
	fault      Status
	faultTicks int
	probedOK   bool
	untested   int    // ticks since the disk has last proved that it writes
	device     uint64 // the latest result of Config.Progress
}

type published struct {
	Status
	changed chan struct{}
}

// stall measures for how long the calls of one kind have made no progress.
type stall struct {
	returned uint32
	waited   bool // a call was in flight at the last tick
	ticks    int
	idle     int // the latest ticks in which the device has completed nothing either
}

// NewWatch returns a watch in the state OK. It notices errors at once, and time only while Run runs.
func NewWatch(cfg Config) *Watch {
	cfg.HungAfter = cmp.Or(cfg.HungAfter, HungAfter)
	w := &Watch{cfg: cfg, cold: newColdReads()}
	w.sectors.files, w.sectors.failing = map[string]*badPages{}, map[*badPages]bool{}
	for k := range w.lanes {
		w.lanes[k].vacancy = make(chan struct{}, maxCalls)
	}
	w.now.Store(&published{Status{State: OK}, make(chan struct{})})
	return w
}

// Status returns what is known now.
func (w *Watch) Status() Status { return w.now.Load().Status }

// Changed returns a channel that is closed at the next change. Call it before Status, so that no change is missed.
func (w *Watch) Changed() <-chan struct{} { return w.now.Load().changed }

// ReadsHang reports whether even reads do not return. A frozen file system still serves them.
func (w *Watch) ReadsHang() bool { return w.lanes[Read].hung.Load() }

// Hangs returns a number that grows whenever calls begin to be refused with ErrHung.
func (w *Watch) Hangs() uint64 { return w.hangs.Load() }

// Report sets the state from an error that concerns the whole directory, as if a probe had returned it.
func (w *Watch) Report(err error) { w.noteError(ProbeState(err), err) }

// Run keeps the time and probes, until ctx ends. It waits for the last probe, unless that probe is stuck.
func (w *Watch) Run(ctx context.Context) {
	tick := w.cfg.HungAfter / hungTicks
	// A timer, not a ticker: after a pause of the process, calls get a whole tick to return.
	timer := time.NewTimer(tick)
	defer timer.Stop()
	probing := make(chan struct{}, 1)
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			timer.Reset(slowTicks * tick)
			if !w.Status().Hung {
				select {
				case probing <- struct{}{}:
				case <-timer.C:
				}
			}
			return
		case <-timer.C:
		}
		w.tick()
		if w.cfg.Probe != nil && n%probeTicks == 0 && len(probing) == 0 {
			probing <- struct{}{}
			go func() {
				w.probe()
				<-probing
			}()
		}
		timer.Reset(tick)
	}
}

// nextDepth decides whether the next probe has to write.
func (w *Watch) nextDepth() Depth {
	// Not all users of a disk go through this watch. The device shows whether any of them waits.
	idle := w.cfg.Idle != nil && w.cfg.Idle()
	w.mu.Lock()
	defer w.mu.Unlock()
	synced := w.synced.Swap(false)
	if synced {
		w.untested = 0
	}
	stalled := slices.ContainsFunc(w.stalls[:], func(s stall) bool { return s.ticks > 0 })
	if w.trusted.Load() && !stalled && (synced || idle && w.untested < idleTicks) {
		return Shallow
	}
	w.untested = 0
	return Deep
}

func (w *Watch) probe() {
	depth, failing := w.nextDepth(), w.sectors.beginProbe()
	if len(failing) > 0 {
		depth = Deep
	}
	w.Begin(Sync)
	err := w.cfg.Probe(depth)
	w.sectors.endProbe(failing, ProbeState(err) != Failed && ProbeState(err) != Missing)
	if depth == Deep {
		w.lanes[Sync].leave(oneReturned)
	} else { // it has not touched the device, so its return must not hide a sync that hangs
		w.lanes[Sync].leave(oneLess)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if state := ProbeState(err); state != OK {
		// The probe has the last word once an earlier error is old: a disk that was missing may come back read-only.
		w.setFault(state, err, w.faultTicks >= hungTicks)
	} else if err == nil && depth == Deep {
		w.probedOK = true
		w.trusted.Store(w.Status().State == OK)
	}
}

func (w *Watch) noteError(state State, err error) {
	if state == OK {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.setFault(state, err, false)
}

// setFault records an error. A milder error replaces a worse error only if overrule is set.
func (w *Watch) setFault(state State, err error, overrule bool) {
	w.probedOK = false
	if state != w.fault.State {
		if !overrule && slices.Index(States, state) < slices.Index(States, w.fault.State) {
			return
		}
		w.fault = Status{State: state, Reason: err.Error()}
	}
	w.faultTicks = 0
	w.publish(false)
}

func (w *Watch) tick() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.untested++
	stalled := false
	for k := range w.lanes {
		count, s := w.lanes[k].count.Load(), &w.stalls[k]
		returned, waits := uint32(count>>32), uint32(count) > 0
		if waits && s.waited && returned == s.returned {
			s.ticks++
			s.idle++
			stalled = true
		} else {
			*s = stall{returned: returned, waited: waits}
		}
	}
	if stalled && w.cfg.Progress != nil {
		if device := w.cfg.Progress(); device != w.device {
			w.device = device
			for k := range w.stalls {
				w.stalls[k].idle = 0
			}
		}
	}
	turned := false
	for k, s := range w.stalls {
		// A kind that hangs stays so until one of its calls returns.
		was := w.lanes[k].hung.Load()
		hung := s.idle >= hungTicks || s.ticks >= busyHungTicks || was && s.ticks > 0
		w.lanes[k].hung.Store(hung)
		if turned = turned || hung != was; hung && !was {
			w.hangs.Add(1)
		}
	}
	if w.faultTicks++; w.faultTicks >= hungTicks && (w.probedOK || w.cfg.Probe == nil) {
		w.fault = Status{}
	}
	w.publish(turned)
}

// publish works out the status. It wakes the waiters if the status has changed, or if wake is set.
func (w *Watch) publish(wake bool) {
	next := cmp.Or(w.fault, Status{State: OK})
	for k, s := range w.stalls {
		switch {
		case w.lanes[k].hung.Load() && next.State != Missing:
			next = Status{State: Failed, Hung: true, Reason: ErrHung.Error()}
		case s.ticks >= slowTicks && next.State == OK:
			next = Status{State: Slow, Reason: "calls to the disk wait for seconds"}
		}
	}
	if next.State != OK {
		w.trusted.Store(false)
	}
	if old := w.now.Load(); wake || next != old.Status {
		w.now.Store(&published{next, make(chan struct{})})
		close(old.changed)
	}
}
