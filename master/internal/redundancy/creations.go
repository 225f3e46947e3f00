package redundancy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"

	"weed/internal/blob"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/plan"
	"weed/master/state"
)

var (
	errNotCreated = errors.New("their volumes can't be created")
	setNotCreated = outage.Kind{Began: "the volumes for the stripes of large objects can't be created"}
)

// grow reopens or creates another set if a wish needs one. A creation that fails uses up ids, so it pauses for longer each time.
func (o *Openings) grow(w plan.SetWish) error {
	t := o.sets.c.term
	o.began.store(w, t.Now())
	defer o.began.delete(w)
	sets, enough := o.assignable(w)
	if enough || o.awaitsDisks(w) {
		return nil
	}
	data := 0
	if len(sets) > 0 { // a narrower set would get no stripes
		data = sets[0].Scheme.Data
	}
	opening, err := o.place(w, o.creations.Len()-1, data)
	if o.reopen(w, opening.Reopens) {
		err = nil
	} else if err == nil {
		if err = o.create(opening.Fresh); err != nil {
			err = fmt.Errorf("%w: %w", errNotCreated, err)
		}
		t.Troubles.Note(&setNotCreated, w, err, "collection", w.Collection)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	f, pause := cmp.Or(o.failures[w], &setFailure{}), t.Cfg.Pulse/10
	if opening.Fresh != nil {
		f.pause = min(max(2*f.pause, t.Cfg.Pulse), maxRest)
		pause = f.pause
	}
	f.early = opening.Fresh == nil && (len(sets) > 0 || errors.Is(err, plan.ErrNoStripes))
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
	o.noteCreation(set, errs)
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

// noteCreation takes in the result for each column of a new set. A server that keeps failing is avoided for longer each time.
func (o *Openings) noteCreation(set *state.Set, errs []error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i, c := range set.Columns {
		if errs[i] == nil {
			delete(o.refusals, c.Holder)
		} else {
			o.refusals[c.Holder] = o.refusals[c.Holder].longer(o.sets.c.term.Now(), maxRepairRest, maxRest, errs[i].Error())
		}
	}
}
