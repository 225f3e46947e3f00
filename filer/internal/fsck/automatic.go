package fsck

import (
	"context"
	"strings"
	"sync"
	"time"

	"weed/filer/store"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// leaseSetting changes its version while a server verifies the store by itself.
const leaseSetting = "skipped/lease"

const (
	// leaseLooks is how often the other servers see an unchanged lease, until one takes over. The lease only saves work.
	leaseLooks = 10
	// restShare keeps automatic runs to a fifth of the time, if they fail or if the token keeps changing.
	restShare = 4
)

// VerifyWhenDue verifies the store after a repair has skipped keys, and while the store is unchecked, until ctx ends. It fixes nothing.
func (c *Checker) VerifyWhenDue(ctx context.Context, every time.Duration) {
	var seen store.Version
	var rechecks recheckSchedule
	for unchanged := 0; pause.For(ctx, every); {
		var reason string
		switch {
		case rechecks.isDue(ctx, c.Store):
			reason = "it was restored from an incomplete point, has new masters, or its database has failed over"
		case owesJudgement(ctx, c.Store):
			reason = "a repair has met incomplete stripes"
		default:
			continue
		}
		leased, version, err := readNumber(ctx, c.Store, leaseSetting)
		unchanged++
		if version != seen {
			seen, unchanged = version, 0
		}
		if err == nil && (leased == 0 || unchanged >= leaseLooks) {
			c.withLease(ctx, version, every, func() {
				began := time.Now()
				c.runUnasked(ctx, reason)
				rest := max(every, restShare*time.Since(began))
				rechecks.postpone(rest)
				pause.For(ctx, rest)
			})
		}
	}
}

// withLease calls work, unless another server takes the lease first.
func (c *Checker) withLease(ctx context.Context, version store.Version, every time.Duration, work func()) {
	write := func(text string) bool {
		next, err := c.Store.SetSetting(ctx, leaseSetting, version, []byte(text))
		if err == nil {
			version = next
		}
		return err == nil
	}
	if !write("1") {
		return
	}
	var renewing sync.WaitGroup
	working, done := context.WithCancel(ctx)
	renewing.Go(func() {
		for pause.For(working, every) {
			write("1")
		}
	})
	work()
	done()
	renewing.Wait()
	write("0")
}

// runUnasked gives way to an operator's run, which serves the same purpose.
func (c *Checker) runUnasked(life context.Context, reason string) {
	ctx, cancel := context.WithCancel(life)
	defer cancel()
	ended := make(chan struct{})
	defer close(ended)
	c.giveWay.Store(new(func() { cancel(); <-ended }))
	v, err := c.begin(Options{Grace: time.Hour, Indexes: true}, strings.NewReader(""))
	if err != nil { // an operator was faster
		return
	}
	v.isAutomatic = true
	failure := ""
	v.Execute(ctx, life, func(e *wire.VerifyEvent) {
		if e.Failure != "" {
			failure = e.Failure
		}
	})
	if failure == "" {
		c.Log.Info("the metadata was verified", "reason", reason, "lost", v.result.Dangling)
	} else if ctx.Err() == nil {
		c.Log.Warn("the verification of the metadata has failed: it is repeated", "reason", reason, "error", failure)
	}
}
