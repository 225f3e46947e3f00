package console

import (
	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

// workFacts has a card for each kind of background work that has something left to do.
func workFacts(o *wire.Overview) (all []fact) {
	for _, w := range o.Work {
		all = append(all, fact{Name: problems.WorkName(w.Kind), Value: size(w.LeftBytes).Text + " left", Note: problems.Outlook(w)})
	}
	return all
}

func unverifiedCell(s wire.DiskScrub) cell {
	c := cell{Text: problems.Unverified(s)}
	if s.Late {
		c.Class = warning
	}
	return c
}
