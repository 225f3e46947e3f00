package redundancy

import (
	"cmp"
	"sync"

	"weed/internal/task/outage"
	"weed/master/internal/async"
	"weed/master/internal/plan"
	"weed/master/state"
)

var setNotReopened = outage.Kind{Began: "volumes with the stripes of large objects can't be opened again"}

// reopen opens a closed set of the first possible scheme of plan.Opening.Reopens, and reports whether it has done so.
func (o *Openings) reopen(w plan.SetWish, schemes []state.Scheme) bool {
	c, servers := o.sets.c, sync.OnceValue(o.sets.c.look)
	for i, scheme := range schemes {
		for set := range c.term.Machine.View().Sets() {
			if !w.MayReopen(set, scheme) {
				continue
			}
			if step := o.sets.gather(servers(), set.First).Reopening(w, scheme, i > 0); step != nil && o.claimAtRest(set) {
				err := o.takeReopening(step)
				o.claim(set.First, false)
				c.term.Troubles.Note(&setNotReopened, w, err, "volume", uint32(set.First))
				return err == nil
			}
		}
	}
	return false
}

// claimAtRest is claim for a set that has no step, and still has its record.
func (o *Openings) claimAtRest(set *state.Set) bool {
	o.sets.c.mu.Lock()
	defer o.sets.c.mu.Unlock()
	atRest := o.sets.c.units[setKey(set.First)] == nil && o.sets.c.term.Machine.View().SetOf(set.First) == set
	if atRest {
		o.sets.opening.put(setKey(set.First), true)
	}
	return atRest
}

func (o *Openings) takeReopening(step *plan.Step) error {
	c, errs := o.sets.c, make([]error, len(step.Orders))
	if err := c.leads(); err != nil {
		return err
	}
	async.Each(c.term.Clock, len(errs), func(i int) { _, errs[i] = o.sets.send(&step.Orders[i], "") })
	// A column whose new epoch is recorded before its report would seem lost.
	if !c.askForReports(step.Record.Holders()) {
		errs[0] = cmp.Or(errs[0], errNoReport)
	}
	err := cmp.Or(errs...)
	if err == nil {
		_, err = o.sets.write(step.Record)
	}
	return err
}
