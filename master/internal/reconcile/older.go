package reconcile

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/shared"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

const (
	// recallWait is how long a copy that has restarted waits for a new leader to ask the other masters for their lengths.
	recallWait = time.Second
	// sendTimeout bounds the last round, which the end of a term waits for.
	sendTimeout = 500 * time.Millisecond
)

// Lengths keeps a copy with older files from becoming the volume. It shares the lengths of the logs with the other masters, because
// any of them may lead after a restart.
type Lengths struct {
	term     *term.Term
	extents  *Extents
	due      chan struct{}
	recalled atomic.Bool // the other masters have responded, or have had the time
}

// start recalls the lengths, and shares the new lengths until the term ends.
func (l *Lengths) start() {
	t := l.term
	t.Tree.Recall(reachedOf(l.extents.table.All()))
	t.Jobs.Start(func() {
		defer time.AfterFunc(recallWait, func() { l.recalled.Store(true) }).Stop()
		l.eachOther(l.recall)
		l.recalled.Store(true)
	})
	t.Jobs.Start(func() {
		round := l.extents.table.Lead()
		t.EveryPulse(l.due, func() { l.share(t.Ctx, round) })
		ctx, cancel := t.Clock.WithTimeout(context.WithoutCancel(t.Ctx), "", sendTimeout)
		defer cancel()
		l.share(ctx, round) // masters often stop together with their volume servers
	})
}

// Share sends the new lengths to the other masters now.
func (l *Lengths) Share() { async.Kick(l.due) }

func (l *Lengths) eachOther(do func(master string)) {
	members := l.term.Store.Members()
	async.Each(l.term.Clock, len(members), func(i int) {
		if members[i].ID != l.term.Cfg.Address {
			do(members[i].ID)
		}
	})
}

func (l *Lengths) recall(master string) {
	t := l.term
	ctx, cancel := context.WithTimeout(t.Ctx, node.OrderTimeout)
	defer cancel()
	// A master that is away can't add anything.
	_ = l.extents.table.Fetch(ctx, master, func(theirs []wire.Extent) { t.Tree.Recall(reachedOf(theirs)) })
}

func (l *Lengths) share(ctx context.Context, round shared.Round) {
	recalled := l.recalled.Load()
	l.extents.table.Put(wireExtents(l.term.Tree.TakeChangedLengths())...)
	if recalled { // before that, this master's stale lengths would replace the better lengths of the others
		round(ctx)
	}
}

// Admit refuses a configuration that leaves out a member while its primary and the member that asks lack records that were committed.
// The member that is left out may be the only one with these records. The copy asks again, until that member is back or an operator has accepted the loss.
func (l *Lengths) Admit(next *wire.VolumeConfig) error {
	t := l.term
	v, ok := t.Machine.Volume(blob.VolumeID(next.ID))
	if !ok || v.Epoch+1 != next.Epoch || !slices.ContainsFunc(v.Members, func(m state.ServerID) bool { return !slices.Contains(next.Members, string(m)) }) {
		return nil
	}
	committed, primary := t.Tree.CommittedLength(v.ID), t.AddressOf(state.ServerID(next.Primary))
	log, known := bestLog(next, t.Tree.Presence(v.ID, next.Primary))
	switch {
	case log.InSync, log.Length >= committed && l.recalled.Load():
		return nil
	case !known || log.Length >= committed:
		return fmt.Errorf("volume %d: %w yet: the leader still finds out whether the copy on %s has everything", v.ID, node.ErrRefused, primary)
	}
	return fmt.Errorf("volume %d: %w: the copy on %s has %d of %d bytes, and waits for a longer copy: volume.list says what to do", v.ID, node.ErrRefused,
		primary, log.Length, committed)
}

// bestLog returns the better one of the logs of the primary and of the member that asks. A follower can't take back what it has asked for.
// So if only the primary counted, a primary that fails just then would keep the last good copy from ever serving again.
func bestLog(next *wire.VolumeConfig, primary topology.Presence) (log wire.OwnLog, known bool) {
	log, known = wire.OwnLog{Length: primary.Extent.Length, InSync: primary.InSync}, primary.Heard
	own := next.Log
	if own != nil && (next.By == next.Primary || slices.Contains(next.Members, next.By) && !log.InSync && (own.InSync || own.Length > log.Length)) {
		return *own, true
	}
	return log, known
}
