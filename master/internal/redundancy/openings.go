package redundancy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
)

const (
	// A writer waits so long for a new set, and for the report of a server that has failed a put. Then it stores copies.
	creationWait, suspectWait = 2 * time.Second, 300 * time.Millisecond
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
	suspects  sync.Map // the names of the servers that have failed a put, until they report
	failing   failedPuts

	mu       sync.Mutex
	turn     int
	failures map[plan.SetWish]*setFailure
}

// A setFailure says why no set was created.
type setFailure struct {
	err error
	rest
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
	if !enough && !o.pauses(w) {
		if creation := o.creations.Start(w, func() error { return o.grow(w) }); len(sets) == 0 {
			o.await(creation, creationWait)
			sets, _ = o.assignable(w)
		}
	}
	later = len(sets) == 0 && o.awaitsVacuums(w)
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
	_, err := o.place(w, 0)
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
		o.suspects.Store(name, nil)
		defer o.suspects.Delete(name)
		for tick := async.NewTicker(c.term.Clock, suspectWait); c.term.Tree.Serves(string(name)) && !c.askForReports([]state.ServerID{name}); {
			if !tick.Next(c.term.Ctx) {
				break
			}
		}
		return nil
	})
}

func (o *Openings) isSuspect(name state.ServerID) bool {
	_, is := o.suspects.Load(name)
	return is
}

func (o *Openings) assignable(w plan.SetWish) (sets []*state.Set, enough bool) {
	servers := sync.OnceValue(o.sets.c.look)
	for set := range o.sets.c.term.Machine.View().OpenSets(w.Collection) {
		if set.Placement != w.Placement || slices.ContainsFunc(set.Holders(), o.isSuspect) {
			continue
		}
		if f := o.sets.gather(servers(), set.First); f.Set != nil && f.Assignable() {
			sets = append(sets, f.Set)
		}
	}
	return sets, len(sets) > 0 && len(sets) >= plan.WantedSets(servers(), sets[0].Scheme)
}

func (o *Openings) pauses(w plan.SetWish) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.failures[w] != nil && o.failures[w].until.After(o.sets.c.term.Now())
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
		if _, err := o.place(w, 0); err != nil && !errors.Is(err, plan.ErrNoStripes) || err == nil && errors.Is(failure, errNotCreated) {
			why = max(why, cmp.Or(err, failure).Error())
		}
	}
	return why
}

// place leaves a slot on each server for each of some other sets that are being created.
func (o *Openings) place(w plan.SetWish, others int) (*state.Set, error) {
	t, servers := o.sets.c.term, o.sets.c.look()
	for _, s := range servers.Servers {
		s.Columns, s.FreeSlots = s.Columns && !o.isSuspect(s.Name), s.FreeSlots-others
	}
	return w.NewSet(servers, t.Machine.View().Sets(), t.Ledger.Sum())
}

var (
	errNotCreated = errors.New("their volumes can't be created")
	setNotCreated = outage.Kind{Began: "the volumes for the stripes of large objects can't be created"}
)

// grow reopens or creates another set if a wish needs one. A creation that fails uses up ids, so it pauses for longer each time.
func (o *Openings) grow(w plan.SetWish) error {
	t := o.sets.c.term
	if _, enough := o.assignable(w); enough {
		return nil
	}
	set, err := o.place(w, o.creations.Len()-1)
	if o.reopen(w, set, err) {
		err = nil
	} else if err == nil {
		if err = o.create(set); err != nil {
			err = fmt.Errorf("%w: %w", errNotCreated, err)
		}
		t.Troubles.Note(&setNotCreated, w, err, "collection", w.Collection)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	f, pause := cmp.Or(o.failures[w], &setFailure{}), t.Cfg.Pulse/10
	if set != nil {
		f.pause = min(max(2*f.pause, t.Cfg.Pulse), maxRest)
		pause = f.pause
	}
	maps.DeleteFunc(o.failures, func(other plan.SetWish, _ *setFailure) bool { return other == w || len(o.failures) >= maxWishes })
	if err != nil {
		f.err, f.until, o.failures[w] = err, t.Now().Add(pause), f
	}
	return err
}

// create records a set before any server gets a command, and opens it when all its columns are reported. The rounds of this leader, or of the
// next, delete a set that is left in between.
func (o *Openings) create(set *state.Set) error {
	c, t := o.sets.c, o.sets.c.term
	if err := cmp.Or(o.sets.mastersKnow(), c.recovery.StayClear()); err != nil {
		return err
	}
	ids, err := node.Propose(t.Ctx, t.Store, state.AllocateVolumeIDs(uint32(len(set.Columns))))
	if err != nil {
		return err
	}
	set.ID, set.First = max(t.Random(), 1), ids.First
	o.claim(ids.First, true)
	defer o.claim(ids.First, false)
	if set, err = o.sets.write(set); err != nil {
		return err
	}
	errs := make([]error, len(set.Columns))
	async.Each(t.Clock, len(errs), func(i int) {
		order := wire.CreateVolume{ID: uint32(set.VolumeID(i)), Collection: set.Collection, Replication: blob.Placement{}.String(),
			Column: node.ColumnOf(set, 1, wire.ColumnOpen)}
		var info wire.VolumeInfo
		if errs[i] = t.CreateCopy(string(set.Columns[i].Holder), order, &info); errs[i] == nil && info.Column != order.Column {
			errs[i] = fmt.Errorf("the volume server %s is too old for stripes: upgrade it", t.AddressOf(set.Columns[i].Holder))
		}
	})
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	c.askForReports(set.Holders())
	opened := (&plan.SetFacts{Set: set, Reports: t.Tree.Columns(set.First)}).Opened()
	if opened == nil {
		return errors.New("a volume server does not report its new volume")
	}
	if _, err = o.sets.write(opened); err == nil {
		t.Metrics.Grown.Add(float64(ids.Len()))
	}
	return err
}

// claim keeps the rounds away from a set while it is created.
func (o *Openings) claim(first blob.VolumeID, on bool) {
	o.sets.c.mu.Lock()
	defer o.sets.c.mu.Unlock()
	o.sets.opening.put(setKey(first), on)
	o.sets.c.news.add(setKey, first)
}

// AwaitUpgrade reports whether only the format of a metadata store keeps its large objects from being stripes.
func (o *Openings) AwaitUpgrade(stores []wire.StoreStatus) bool {
	return slices.ContainsFunc(stores, func(s wire.StoreStatus) bool { return s.BeforeStripes }) && plan.WantsStripes(o.sets.c.look())
}
