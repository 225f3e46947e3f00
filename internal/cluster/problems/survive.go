package problems

import (
	"fmt"
	"strconv"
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
			Then: fmt.Sprintf("The store's number counts. Correct the flag, or run store.survive %d in the shell.", s.Flag)})
	}
	return all
}

// Weaker says which data survives less than the store should, or returns "". That is no problem, because somebody has asked for it.
func Weaker(o *wire.Overview) string {
	if len(o.Weaker) == 0 || o.Changing > 0 {
		return ""
	}
	var names []string
	for _, name := range o.Weaker {
		if name == "" {
			names = append(names, "the default collection")
		} else {
			names = append(names, strconv.Quote(name))
		}
	}
	return "Some volumes of " + strings.Join(names, ", ") + " have a replication of their own, which survives less. volume.copies in the shell changes that."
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
