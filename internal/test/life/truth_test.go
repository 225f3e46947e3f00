//go:build integration && linux

package life

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"weed/internal/task/pause"
	"weed/internal/test/testcluster"
)

// A complaint is a request that a store has failed.
type complaint struct {
	store  *store
	repeat func() error
}

// complain drops the complaint while the watcher is busy with another. A failure that lasts is met again.
func complain(to chan<- complaint, s *store, repeat func() error) {
	select {
	case to <- complaint{s, repeat}:
	default:
	}
}

// noteWrite complains of a failed write. The repetition goes to a name outside the ledger, because only one client may write an item.
func (c *clients) noteWrite(a testcluster.Answer, port, turn, bytes int) {
	if succeeded(a) {
		return
	}
	s := c.storeOf(port)
	repeat := func() error {
		return errorOf(s.send(port, turn, http.MethodPut, "/objects/probe", make([]byte, bytes)))
	}
	complain(c.failedWrites, s, repeat)
	complain(c.unsyncedWrites, s, repeat)
}

func (c *clients) watchTruth() {
	c.failedReads, c.failedWrites, c.unsyncedWrites = make(chan complaint), make(chan complaint), make(chan complaint)
	c.background.Go(func() {
		c.watch(c.failedReads, (*store).checkGreen, *noticeTime, "weed status is green, and a read has failed")
	})
	c.background.Go(func() {
		c.watch(c.failedWrites, (*store).checkGreen, *noticeTime, "weed status is green, and a write has failed")
	})
	c.background.Go(func() {
		c.watch(c.unsyncedWrites, (*store).checkSynced, *failoverTime, "weed health -synced passes, and a write has failed")
	})
}

// watch holds the store's claim of health against each complaint.
func (c *clients) watch(complaints <-chan complaint, claim func(*store) error, limit time.Duration, lie string) {
	for pause.For(c.ctx, time.Second) {
		select {
		case <-c.ctx.Done():
		case one := <-complaints:
			if err := c.dispute(one, claim, limit); err != nil {
				c.violate("truth", "%s for %v: %v", lie, limit, err)
			}
		}
	}
}

// dispute asks for the claim and repeats the request, in turns. It returns the request's error if neither gives way within the limit.
// Each failure lies between two claims, so a fault that begins or ends meanwhile does not count.
func (c *clients) dispute(one complaint, claim func(*store) error, limit time.Duration) (err error) {
	const leastFailures = 2 // one request that times out may take the whole limit
	for began, failures := time.Now(), 0; pause.For(c.ctx, 500*time.Millisecond); failures++ {
		isLast := failures >= leastFailures && time.Since(began) >= limit
		if claim(one.store) != nil {
			return nil
		}
		if isLast {
			return err
		}
		if !c.gate.TryRLock() {
			return nil
		}
		err = one.repeat()
		if c.gate.RUnlock(); err == nil {
			return nil
		}
	}
	return nil
}

// checkFaultsAreNamed returns an error unless weed status names each disk of -disks that is dead or missing.
func (l *life) checkFaultsAreNamed() error {
	now, err := l.home.status()
	for _, m := range l.home.machines {
		for _, d := range m.disks {
			isOut := m.serves() && (d.fault == "fail" || d.fault == "unmount")
			if isOut && !slices.ContainsFunc(now.Problems, func(p problem) bool { return p.Dir == d.Dir }) {
				err = errors.Join(err, fmt.Errorf("%s is missing in %v", d.name, now.Problems))
			}
		}
	}
	return err
}
