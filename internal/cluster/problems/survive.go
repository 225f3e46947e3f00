package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weed/internal/text/amount"
	"weed/internal/text/spelling"
	"weed/internal/wire"
)

// ofSurvive returns where a store falls short of the losses that it should survive, other than by a failure.
func ofSurvive(o *wire.Overview) (all []Problem) {
	s := o.Survive
	if s.Waits != "" {
		all = append(all, New(SurviveStuck, Fields{"reason": s.Waits}))
	}
	if s.Losses > 0 && s.Flag > 0 && s.Flag != s.Losses {
		// The record differs from the flag after an operator has changed it. A command that follows the flag would undo that change.
		all = append(all, New(SurviveFlag, Fields{"given": amount.Number(s.Flag), "losses": amount.Number(s.Losses)}))
	}
	return all
}

// ofShortfall warns of a store at rest that survives less than -survive promises. Failures and changes have problems of their own.
func ofShortfall(o *wire.Overview) []Problem {
	s := o.Survival
	if s == nil || s.Partial || o.Settling || o.Survive.Waits != "" || len(o.Troubles)+len(o.Weaker)+len(o.Copyings)+o.Changing > 0 ||
		slices.ContainsFunc(Servers(o), hasLoss) {
		return nil
	}
	unit, counts := "disk", s.Disks
	if countMachines(o) > 1 {
		unit, counts = "machine", s.Machines
	}
	if !slices.ContainsFunc(counts[:min(len(counts), o.Survive.Losses)], func(volumes int) bool { return volumes > 0 }) {
		return nil
	}
	return []Problem{New(SurviveShort, Fields{"losses": amount.Of(o.Survive.Losses, unit)})}
}

// adviseTwoFrom is the number of disks from which one machine should survive two losses.
const adviseTwoFrom = 6

// Notes returns what an operator should know about the losses that the store survives. These are no problems, because they are choices.
func Notes(o *wire.Overview, stores []wire.StoreStatus, style spelling.Style) (notes []string) {
	notes = slices.Concat(clockNotes(&o.Clock, style), failureNotes(o), deviceNotes(o))
	if slices.ContainsFunc(stores, func(s wire.StoreStatus) bool { return s.Paused }) {
		notes = append(notes, "Events and lifecycle rules are paused, after a restore or by s3.pause. Unless this store is a trial, resume them: "+
			style.Command("weed shell -c s3.resume"))
	}
	machines := map[string]bool{}
	for i := range o.Servers {
		machines[o.Servers[i].Machine] = true
	}
	if o.Survive.Losses < 2 && len(machines) == 1 && !machines[""] && len(o.Servers) >= adviseTwoFrom {
		notes = append(notes, "With so many disks, a second one may fail during a rebuild. To survive that: "+style.Command("weed disk survive 2"))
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
	if o.StripesAwaitUpgrade && len(o.Running(wire.RoleGateway)) > 0 {
		notes = append(notes, "Large objects are written faster as stripes, which need the latest format of the metadata. When all servers are upgraded, "+
			"and you no longer want to go back: "+style.Command("weed shell -c store.upgrade"))
	}
	return append(notes, modeNotes(o)...)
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
	return []Problem{New(MetadataOutgrown, Fields{"size": size, "memory": amount.Bytes(m.MemoryBytes), "flag": m.Flag})}
}
