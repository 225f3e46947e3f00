package fsck

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"weed/filer/store"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// A rebuild skips the keys that fewer than k columns have. Only the metadata knows whether such a stripe is garbage or a part of an object.
// So the leader names the skipped keys with a token, and warns until each store has been verified after it got that token.
const (
	skippedSetting = "skipped"        // the last token from the leader
	judgedSetting  = "skipped/judged" // the token with which the last complete run began
	judgeSetting   = "skipped/lease"  // its version changes while a server verifies
)

const (
	// leaseLooks is how often the other servers see an unchanged lease, until one takes over. The lease only saves work.
	leaseLooks = 10
	// restShare keeps automatic runs to a fifth of the time, if they fail or if the token keeps changing.
	restShare = 4
)

func readNumber(ctx context.Context, s store.Store, name string) (uint64, store.Version, error) {
	text, version, err := s.Setting(ctx, name)
	number, _ := strconv.ParseUint(string(text), 10, 64) // most stores have no such setting
	return number, version, err
}

func writeNumber(ctx context.Context, s store.Store, name string, number uint64) error {
	known, version, err := readNumber(ctx, s, name)
	if err == nil && known != number {
		_, err = s.SetSetting(ctx, name, version, strconv.AppendUint(nil, number, 10))
	}
	return err
}

// NoteSkipped passes wire.StoreVerdict.Skipped on to all servers of a store.
func NoteSkipped(ctx context.Context, s store.Store, token uint64) error {
	return writeNumber(ctx, s, skippedSetting, token)
}

// Judged returns wire.StripeReport.Judged. Call it before LostFiles, which then includes what that run has found.
func Judged(ctx context.Context, s store.Store) (uint64, error) {
	token, _, err := readNumber(ctx, s, judgedSetting)
	return token, err
}

// JudgeSkipped verifies the store whenever the leader has a new token, until ctx ends. It fixes nothing.
func (c *Checker) JudgeSkipped(ctx context.Context, every time.Duration) {
	var seen store.Version
	for unchanged := 0; pause.For(ctx, every); {
		wanted, _, err := readNumber(ctx, c.Store, skippedSetting)
		if err != nil || wanted == 0 {
			continue
		}
		if judged, err := Judged(ctx, c.Store); err != nil || judged == wanted {
			continue
		}
		leased, version, err := readNumber(ctx, c.Store, judgeSetting)
		unchanged++
		if version != seen {
			seen, unchanged = version, 0
		}
		if err == nil && (leased == 0 || unchanged >= leaseLooks) {
			c.withLease(ctx, version, every, func() {
				began := time.Now()
				c.runUnasked(ctx)
				pause.For(ctx, max(every, restShare*time.Since(began)))
			})
		}
	}
}

// withLease calls work, unless another server takes the lease first.
func (c *Checker) withLease(ctx context.Context, version store.Version, every time.Duration, work func()) {
	write := func(text string) bool {
		next, err := c.Store.SetSetting(ctx, judgeSetting, version, []byte(text))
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

// runUnasked gives way to an operator's run, which judges the skipped keys as well.
func (c *Checker) runUnasked(life context.Context) {
	ctx, cancel := context.WithCancel(life)
	defer cancel()
	ended := make(chan struct{})
	defer close(ended)
	c.giveWay.Store(new(func() { cancel(); <-ended }))
	v, err := c.begin(Options{Grace: time.Hour, Indexes: true}, strings.NewReader(""))
	if err != nil { // an operator was faster
		return
	}
	failure := ""
	v.Execute(ctx, life, func(e *wire.VerifyEvent) {
		if e.Failure != "" {
			failure = e.Failure
		}
	})
	if failure == "" {
		c.Log.Info("the metadata was verified, because a repair has met incomplete stripes", "lost", v.result.Dangling)
	} else if ctx.Err() == nil {
		c.Log.Warn("a repair has met incomplete stripes, and the verification of the metadata has failed: it is repeated", "error", failure)
	}
}
