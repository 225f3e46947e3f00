package redundancy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/place"
	"weed/master/internal/plan"
	"weed/master/state"
)

const (
	// A request waits so long for a new set, and for the report of a server that has failed a put.
	creationWait, suspectWait = 800 * time.Millisecond, 300 * time.Millisecond
	// slowestReport is for how long writers ask again while that report is due. Each full set fails a put, and must not lead to a narrow set.
	slowestReport = time.Second
	// slowestCreation is for how long writers ask again for a set that is being created. Their copies would only keep its disks busy.
	slowestCreation = 8 * time.Second
	// joinWait is how long a new set waits for further disks after one has joined. A disk that comes later costs only a small narrow set.
	joinWait = 2 * time.Second
	// fallbackPulses is for how many heartbeat intervals status tells that a writer has found no set.
	fallbackPulses = 12
	maxWishes      = 1024 // whose failures are remembered
)

// Openings finds the sets that take new stripes, and creates them.
type Openings struct {
	sets      *Sets
	creations async.Flights[plan.SetWish]
	refreshes async.Flights[plan.SetWish]
	probes    async.Flights[state.ServerID]
	suspects  moments[state.ServerID] // the servers that have failed a put, until they report. Each has the time from which new sets leave it out
	began     moments[plan.SetWish]   // when each running creation has begun, by wish
	failing   failedPuts

	mu       sync.Mutex
	turn     int
	failures map[plan.SetWish]*setFailure
	refusals map[state.ServerID]rest // of the servers that have failed to create their last columns
}

// moments has a time for each key. The zero value is empty, and its methods may be called concurrently.
type moments[K comparable] struct{ all sync.Map }

func (m *moments[K]) store(k K, at time.Time) { m.all.Store(k, at) }
func (m *moments[K]) delete(k K)              { m.all.Delete(k) }

func (m *moments[K]) load(k K) (at time.Time, ok bool) {
	value, _ := m.all.Load(k)
	at, ok = value.(time.Time)
	return at, ok
}

// A setFailure says why no set was created.
type setFailure struct {
	err error
	rest
	early    bool      // it was too early to tell, so a writer without a set need not pause
	fellBack time.Time // when a writer has last got no set
}

// Pick returns an open set whose columns are all up, or nil. failed and later are the fields of wire.AssignStripes and its response.
func (o *Openings) Pick(w plan.SetWish, failed blob.VolumeID) (_ *state.Set, later bool) {
	t := o.sets.c.term
	if set := t.Machine.View().SetOf(failed); set != nil && set.State == state.Writable {
		o.await(o.probe(set.Columns[failed-set.First].Holder), suspectWait)
	}
	o.refreshSpace(w)
	sets, enough := o.assignable(w)
	if set := t.Machine.View().SetOf(failed); slices.Contains(sets, set) { // the report does not explain the failure
		if holder := set.Columns[failed-set.First].Holder; !o.isShort(holder) { // its disk may have been full for a moment
			o.failing.note(holder, t.Now())
		}
	}
	if !enough && o.awaitsDisks(w) {
		later = true
	} else if !enough && !o.pauses(w, len(sets) == 0) {
		if creation := o.creations.Start(w, func() error { return o.grow(w) }); len(sets) == 0 {
			o.await(creation, creationWait)
			began, running := o.began.load(w)
			later = running && t.Now().Sub(began) < slowestCreation || o.awaitsDisks(w) // before the look at the sets, so that no end is missed
			sets, _ = o.assignable(w)
		}
	}
	later = len(sets) == 0 && (later || o.awaitsDisks(w) || o.awaitsVacuums(w))
	o.mu.Lock()
	defer o.mu.Unlock()
	failure := cmp.Or(o.failures[w], &setFailure{})
	switch {
	case later && failure.pause <= t.Cfg.Pulse: // creations that keep failing have another cause
		return nil, true
	case len(sets) == 0:
		failure.fellBack = t.Now()
		return nil, false
	}
	o.turn, failure.fellBack = o.turn+1, time.Time{}
	return sets[uint(o.turn)%uint(len(sets))], false
}

// shortBytes is what writers may take of a disk between two heartbeats.
const shortBytes = 1 << 30

func (o *Openings) isShort(name state.ServerID) bool {
	t := o.sets.c.term
	free := t.FreeOf(t.Tree.DisksOf(string(name)))
	return free.Tight() && free.Spare < shortBytes
}

// refreshSpace has the holders of a wish's sets report, if their space may have ended since their last heartbeats.
func (o *Openings) refreshSpace(w plan.SetWish) {
	var short []state.ServerID
	for set := range o.sets.c.term.Machine.View().OpenSets(w.Collection) {
		short = append(short, slices.DeleteFunc(set.Holders(), func(name state.ServerID) bool { return !o.isShort(name) })...)
	}
	if len(short) > 0 {
		o.await(o.refreshes.Start(w, func() error {
			o.sets.c.askForReports(short)
			return nil
		}), suspectWait)
	}
}

// awaitsVacuums reports whether a set is only a matter of time in a store that is short of space. Copies would take the space that its vacuums need.
func (o *Openings) awaitsVacuums(w plan.SetWish) bool {
	if len(o.sets.c.Freeing.Vacuums().Freeing) == 0 {
		return false
	}
	before := o.sets.c.look().AwaitsVacuums()
	_, err := o.place(w, 0, 0)
	return err == nil || !errors.Is(err, plan.ErrNoStripes) && (before || o.sets.c.look().AwaitsVacuums()) // a report may come in between
}

func (o *Openings) await(work *async.Flight, most time.Duration) {
	t := o.sets.c.term
	_ = work.WaitUntil(t.Ctx, t.Clock.Now().Add(most)) // the caller looks at the effect
}

// probe keeps the sets of a server from being assigned until the server has reported.
func (o *Openings) probe(name state.ServerID) *async.Flight {
	c := o.sets.c
	return o.probes.Start(name, func() error {
		o.suspects.store(name, c.term.Now().Add(slowestReport))
		defer o.suspects.delete(name)
		for tick := async.NewTicker(c.term.Clock, suspectWait); c.term.Tree.Serves(string(name)) && !c.askForReports([]state.ServerID{name}); {
			if o.suspects.store(name, time.Time{}); !tick.Next(c.term.Ctx) {
				break
			}
		}
		return nil
	})
}

func (o *Openings) isSuspect(name state.ServerID) bool {
	_, is := o.suspects.load(name)
	return is
}

// avoids reports whether a server is left out of new sets.
func (o *Openings) avoids(name state.ServerID) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	r, now := o.refusals[name], o.sets.c.term.Now()
	from, suspect := o.suspects.load(name)
	return suspect && !from.After(now) || r.failures > 1 && r.until.After(now)
}

// awaitsDisks reports whether a set is only a matter of moments, because a suspect or the disks of a new machine are about to report.
func (o *Openings) awaitsDisks(w plan.SetWish) bool {
	servers := o.look()
	policy, _ := servers.PolicyIn(w.Collection)
	due := slices.ContainsFunc(servers.Servers, func(s *place.Server) bool { return s.Up && !s.Suspect && o.isSuspect(s.Name) })
	return (due || servers.Growing) && policy.Encodes() && !servers.NoStripes
}

// look is Controller.look with shorter waits for reports, because writers are waiting. A set that is too narrow is soon closed.
func (o *Openings) look() *plan.Cluster {
	c, t := o.sets.c, o.sets.c.term
	c.mu.Lock()
	defer c.mu.Unlock()
	servers := c.survey()
	servers.Blind = servers.CatchingUp || c.recovery.Waits() || servers.Warming && t.Tree.Unheard() > 0
	servers.Growing = servers.Warming && !t.FirstReportsEnd.IsZero() && len(c.joined) == 0 // servers without machines are not timed
	for _, at := range c.joined {
		servers.Growing = servers.Growing || servers.Now.Sub(at) < min(joinWait, growthPulses*t.Cfg.Pulse)
	}
	return servers
}

func (o *Openings) assignable(w plan.SetWish) (sets []*state.Set, enough bool) {
	var open []*plan.SetFacts
	servers := sync.OnceValue(o.sets.c.look)
	for set := range o.sets.c.term.Machine.View().OpenSets(w.Collection) {
		if set.Placement == w.Placement && !slices.ContainsFunc(set.Holders(), o.isSuspect) {
			open = append(open, o.sets.gather(servers(), set.First))
		}
	}
	return plan.Assign(open)
}

func (o *Openings) pauses(w plan.SetWish, needed bool) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	f := o.failures[w]
	return f != nil && f.until.After(o.sets.c.term.Now()) && !(needed && f.early)
}

// Fallback says why writers have lately stored copies although they should store stripes, or "".
func (o *Openings) Fallback() (why string) {
	t := o.sets.c.term
	if server := o.failing.lasting(t.Now()); server != "" {
		return fmt.Sprintf("writes to %s keep failing or stalling, although that server is up: check its disk, and the network from the gateways", t.AddressOf(server))
	}
	o.mu.Lock()
	failures := map[plan.SetWish]error{}
	for w, f := range o.failures {
		if t.Now().Sub(f.fellBack) < fallbackPulses*t.Cfg.Pulse && !errors.Is(f.err, plan.ErrNoStripes) {
			failures[w] = f.err
		}
	}
	o.mu.Unlock()
	for w, failure := range failures { // the cause may have gone since
		if sets, _ := o.assignable(w); len(sets) > 0 {
			continue
		}
		if _, err := o.place(w, 0, 0); err != nil && !errors.Is(err, plan.ErrNoStripes) || err == nil && errors.Is(failure, errNotCreated) {
			why = max(why, cmp.Or(err, failure).Error()+o.refusal())
		}
	}
	return why
}

// refusal returns a sentence about a server that is avoided for its failures, or "".
func (o *Openings) refusal() (why string) {
	t := o.sets.c.term
	o.mu.Lock()
	defer o.mu.Unlock()
	for name, r := range o.refusals {
		if r.failures > 1 && r.until.After(t.Now()) {
			why = max(why, fmt.Sprintf(". %s can't create volumes: %s", t.AddressOf(name), r.why))
		}
	}
	return why
}

// place is plan.SetWish.NewSet. It leaves a slot on each server for each of some other sets that are being created.
func (o *Openings) place(w plan.SetWish, others, data int) (plan.Opening, error) {
	t, servers := o.sets.c.term, o.look()
	for _, s := range servers.Servers {
		s.FreeSlots -= others
	}
	return w.NewSet(servers, t.Machine.View().Sets(), t.Ledger.Sum(), data)
}

// AwaitUpgrade reports whether only the format of a metadata store keeps its large objects from being stripes.
func (o *Openings) AwaitUpgrade(stores []wire.StoreStatus) bool {
	return slices.ContainsFunc(stores, func(s wire.StoreStatus) bool { return s.BeforeStripes }) &&
		plan.WantsStripes(o.sets.c.look(), o.sets.c.term.Machine.View().Sets())
}
