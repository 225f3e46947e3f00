package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weed/internal/text/amount"
	"weed/internal/wire"
)

// ofSurvive returns where a store falls short of the losses that it should survive, other than by a failure.
func ofSurvive(o *wire.Overview) (all []Problem) {
	s := o.Survive
	switch {
	case s.Waits != "":
		all = append(all, Problem{Weight: Warning, What: "The store does not survive as many losses as it should yet.", Then: Sentence(s.Waits)})
	case s.Losses > 0 && s.Flag > 0 && s.Flag != s.Losses:
		all = append(all, Problem{Weight: Warning, What: fmt.Sprintf("The server runs with -survive=%d, but the store is set to %d.", s.Flag, s.Losses),
			Then: "The store's number counts. Correct the flag, or change the store.", Command: fmt.Sprint("weed disk survive ", s.Flag)})
	}
	return all
}

// adviseTwoFrom is the number of disks from which one machine should survive two losses.
const adviseTwoFrom = 6

// Notes returns what an operator should know about the losses that the store survives. These are no problems, because they are choices.
func Notes(o *wire.Overview, stores []wire.StoreStatus) (notes []string) {
	machines := map[string]bool{}
	for i := range o.Servers {
		machines[o.Servers[i].Machine] = true
	}
	if o.Survive.Losses < 2 && len(machines) == 1 && !machines[""] && len(o.Servers) >= adviseTwoFrom {
		notes = append(notes, "With so many disks, a second one may fail during a rebuild. To survive that: weed disk survive 2")
	}
	if len(o.Weaker) > 0 && o.Changing == 0 {
		var names []string
		for _, name := range o.Weaker {
			names = append(names, cmp.Or(name, "(default)"))
		}
		notes = append(notes, "These collections have volumes with a replication of their own, which survives less: "+strings.Join(names, ", ")+
			". weed disk copies changes that.")
	}
	if o.Survive.Losses > 0 && slices.ContainsFunc(stores, func(s wire.StoreStatus) bool { return len(s.UsedBy) > 0 && s.Copies == 0 }) {
		notes = append(notes, "The metadata is in a database, which these numbers don't cover. It needs its own copies.")
	}
	return notes
}

func ofOutgrown(o *wire.Overview) []Problem {
	m := o.Outgrown
	if m == nil {
		return nil
	}
	size := amount.Bytes(m.Bytes)
	if m.Copies > 1 {
		size = fmt.Sprintf("%d copies of %s", m.Copies, size)
	}
	return []Problem{{Weight: Warning, What: "The metadata is on a spinning disk, and has outgrown the memory.",
		Then: fmt.Sprintf("It takes %s, and the machine has %s, so lookups and listings wait for the disk. Add an SSD, and name it in %s.",
			size, amount.Bytes(m.MemoryBytes), m.Flag)}}
}
