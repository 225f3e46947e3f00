package console

import (
	"slices"
	"sync"

	"weed/internal/cluster/problems"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// A task is one kind of background work, with its progress bar.
type task struct {
	Name, Note  string
	Done, Total uint64
	Stuck       bool
}

// progress remembers the most that was left of each running task, because the leader reports only what is left now.
type progress struct {
	mu   sync.Mutex
	most map[string]uint64
}

// tasksOf returns the work that has something left to do, and forgets the work that has ended.
func (p *progress) tasksOf(o *wire.Overview) (all []task) {
	p.mu.Lock()
	defer p.mu.Unlock()
	most := map[string]uint64{}
	add := func(name, note string, left uint64, stuck bool) {
		most[name] = max(p.most[name], left)
		all = append(all, task{name, note, most[name] - left, max(most[name], 1), stuck})
	}
	for _, w := range o.Work {
		add(problems.WorkName(w.Kind), problems.Progress(o, w), w.LeftBytes, w.Stuck != "")
	}
	copies := func(w wire.Work) bool { return w.Kind == wire.WorkRepair || w.Kind == wire.WorkDrain }
	if o.Changing > 0 {
		add("Change of copies", amount.Of(o.Changing, "volume")+" left.", uint64(o.Changing), o.ChangeStuck != "")
	} else if n := len(o.Copyings); n > 0 && !slices.ContainsFunc(o.Work, copies) { // no other task covers these transfers
		add("Copying", amount.Of(n, "volume")+" left.", uint64(n), false)
	}
	p.most = most
	return all
}

func unverifiedCell(s wire.DiskScrub) cell {
	c := cell{Text: problems.Unverified(s)}
	if s.Late {
		c.Class = warning
	}
	return c
}
