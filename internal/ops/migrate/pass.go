package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/meta/fence"
	"weed/internal/task/pause"
)

const (
	progressEvery = 10 * time.Second
	// Directories and buckets are worked on side by side. Files are written side by side, so that they share the target's syncs.
	readers, writers = 8, 32
)

// A pass makes the target equal to the source once.
//
// It never gives the target a chunk to delete, except the source's own pending deletions. An entry that it removes may have been renamed in the source.
type pass struct {
	from, to Side
	say      func(string)
	sieve    *sieve
	// isLast says that the source is fenced. Earlier passes skip what changes under them.
	isLast bool

	reading, writing chan struct{} // a slot for each goroutine
	displacing       sync.Mutex    // see makeWay

	compared, changes atomic.Int64
	counts
}

// counts are what a pass has found in the source.
type counts struct {
	files, directories, buckets, events, settings, reservations, drops atomic.Int64
	rows                                                               [store.LastSet + 1]atomic.Int64
}

func (c *counts) String() string {
	return fmt.Sprintf("files %d, directories %d, buckets %d, objects %d, older versions and delete markers %d, open multipart uploads %d, parts %d, events %d, "+
		"settings %d, reservations %d, pending deletions %d", c.files.Load(), c.directories.Load(), c.buckets.Load(), c.rows[store.Objects].Load(),
		c.rows[store.History].Load(), c.rows[store.Uploads].Load(), c.rows[store.Parts].Load(), c.events.Load(), c.settings.Load(), c.reservations.Load(), c.drops.Load())
}

func (m *Migration) newPass(isLast bool) *pass {
	return &pass{from: m.From, to: m.To, say: m.Say, sieve: m.sieve(), isLast: isLast, reading: make(chan struct{}, readers), writing: make(chan struct{}, writers)}
}

func (p *pass) run(ctx context.Context) error {
	defer p.showProgress(ctx)()
	if p.isLast {
		// Removed directories and buckets become pending deletions, which every store keeps in the same way.
		err := sweep(ctx, p.from)
		if err == nil {
			err = retry(ctx, func() error { return p.copyLedger(ctx) })
		}
		if err == nil {
			err = retry(ctx, func() error { return p.copyDrops(ctx) })
		}
		if err != nil {
			return err
		}
	}
	if err := p.directory(ctx, "/", true); err != nil {
		return err
	}
	_, inSource := p.from.s3()
	return p.s3(ctx, inSource)
}

// clear makes the target empty.
func (p *pass) clear(ctx context.Context) error {
	defer p.showProgress(ctx)()
	for _, step := range []func() error{
		func() error { return p.directory(ctx, "/", false) },
		func() error { return p.s3(ctx, false) },
		func() error { return sweep(ctx, p.to) },
		func() error { return p.to.SetLedger(ctx, fence.Ledger{}) },
		func() error { return p.forgetDrops(ctx) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (p *pass) showProgress(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for pause.For(ctx, progressEvery) {
			p.say(fmt.Sprintf("This pass has read %d entries of the source, and changed %d of the target.", p.compared.Load(), p.changes.Load()))
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// each calls do for all items: in goroutines while slots are free, and otherwise itself. So nested calls never wait for a slot.
func each[T any](ctx context.Context, slots chan struct{}, items []T, do func(context.Context, T) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var running sync.WaitGroup
	call := func(item T) {
		if err := do(ctx, item); err != nil {
			fail(err)
		}
	}
	for i := 0; i < len(items) && ctx.Err() == nil; i++ {
		select {
		case slots <- struct{}{}:
			running.Go(func() {
				call(items[i])
				<-slots
			})
		default:
			call(items[i])
		}
	}
	running.Wait()
	return context.Cause(ctx)
}

func sweep(ctx context.Context, s Side) error {
	return retry(ctx, func() error {
		for {
			// With an error, records that can't be read are gone all the same. A filer would go on, too.
			swept, err := s.Sweep(ctx, pageItems)
			if err != nil && (swept.Records == 0 || errors.Is(err, store.ErrUnavailable)) {
				return fmt.Errorf("clean up removed directories and buckets of %s: %w", s.Location, err)
			}
			if err == nil && !swept.More {
				return nil
			}
		}
	})
}

func (p *pass) copyLedger(ctx context.Context) error {
	want, err := p.from.Ledger(ctx)
	if err != nil {
		return err
	}
	if err := p.sieve.ledger(want); err != nil {
		return err
	}
	if err := p.to.SetLedger(ctx, want); err != nil {
		return err
	}
	has, err := p.to.Ledger(ctx)
	if err != nil {
		return err
	}
	byID := func(l fence.Ledger) []fence.Reservation {
		return slices.SortedFunc(slices.Values(l.Reservations), func(a, b fence.Reservation) int { return strings.Compare(a.ID, b.ID) })
	}
	if !maps.EqualFunc(want.Settings, has.Settings, bytes.Equal) || !slices.EqualFunc(byID(want), byID(has), sameReservation) {
		return errors.New("the stores differ after the copy, in their settings or reservations")
	}
	p.settings.Store(int64(len(want.Settings)))
	p.reservations.Store(int64(len(want.Reservations)))
	return nil
}

func sameReservation(a, b fence.Reservation) bool {
	return a.ID == b.ID && a.Owner == b.Owner && a.FID == b.FID && a.Count == b.Count && a.Until.Equal(b.Until) && slices.Equal(a.Used, b.Used)
}

// digest stands for a set of pending deletions. Their ids and their order differ from store to store.
type digest struct {
	count int64
	sum   uint64
}

var digestSeed = maphash.MakeSeed()

// eachDrop passes the pending deletions to visit, page by page.
func eachDrop(ctx context.Context, s Side, visit func([]store.Drop) error) (d digest, _ error) {
	for after := ""; ; {
		page, err := s.Drops(ctx, after, pageItems)
		if err != nil || len(page) == 0 {
			return d, err
		}
		for _, drop := range page {
			d.count, d.sum, after = d.count+1, d.sum+maphash.String(digestSeed, drop.FID), drop.ID
		}
		if err := visit(page); err != nil {
			return d, err
		}
	}
}

func (p *pass) forgetDrops(ctx context.Context) error {
	_, err := eachDrop(ctx, p.to, func(page []store.Drop) error { return p.to.Dropped(ctx, page) })
	return err
}

func (p *pass) copyDrops(ctx context.Context) error {
	if err := p.forgetDrops(ctx); err != nil {
		return err
	}
	want, err := eachDrop(ctx, p.from, func(page []store.Drop) error {
		fids := make([]string, len(page))
		for i, drop := range page {
			fids[i] = drop.FID
		}
		return p.to.AddDrops(ctx, fids)
	})
	if err != nil {
		return err
	}
	has, err := eachDrop(ctx, p.to, func([]store.Drop) error { return nil })
	if p.drops.Store(want.count); err == nil && has != want {
		err = errors.New("the stores differ after the copy, in their pending deletions")
	}
	return err
}
