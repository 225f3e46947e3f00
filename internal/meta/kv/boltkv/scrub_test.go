package boltkv

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// halfScrubbed returns an engine whose scrub has stopped within the bodies.
func halfScrubbed(t *testing.T, dir string) (*Engine, bookmark) {
	t.Helper()
	e := small(t, dir, config{logBytes: logBytes}).Engine
	setRows(t, e, 0, 3*checkBytes/2/rowBytes, "a")
	mustDrain(t, e)
	p := &e.db.passes[scrubPass]
	for p.from == "" {
		if _, err := e.db.checkStep(p, nil); err != nil {
			t.Fatal(err)
		}
	}
	return e, p.bookmark
}

func TestScrubContinuesAfterARestart(t *testing.T) {
	dir := t.TempDir()
	e, at := halfScrubbed(t, dir)
	e.scrubber.save()
	setRows(t, e, 0, 5, "b") // the scrub has passed these rows
	mustDrain(t, e)
	setRows(t, e, 5, 9, "")
	crashed, garbled := crashImage(t, dir), crashImage(t, dir)
	overwrite(t, filepath.Join(garbled, scrubName), []byte{1}, 12)
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]pass{dir: {bookmark: at}, crashed: {bookmark: at, lacksSum: true}, garbled: {}} {
		e := small(t, dir, config{startCheck: time.Minute}).Engine
		if got := e.db.passes[scrubPass]; got.bookmark != want.bookmark || got.lacksSum != want.lacksSum {
			t.Errorf("the scrub is at %+v, want %+v", got, want)
		}
		if err := e.db.verify(t.Context(), scrubPass, func(time.Duration) {}); err != nil || e.db.isScrubbing() {
			t.Errorf("the rest of the scrub: %v", err)
		}
	}
}

func TestScrubKeepsItsScheduleOverRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, cfg := t.TempDir(), config{scrubEvery: scrubInterval}
		e, _ := halfScrubbed(t, dir)
		_ = e.Close()
		e = small(t, dir, cfg).Engine
		if <-time.After(2 * saveInterval); e.file().isScrubbing() {
			t.Error("the scrub has not continued")
		}
		setRows(t, e, 0, checkBytes/rowBytes*2, "")
		<-time.After(scrubInterval / 2)
		_ = e.Close()
		e = small(t, dir, cfg).Engine
		outdate(t, e)
		if <-time.After(scrubInterval / 4); e.Damage() != nil {
			t.Error("the restart has repeated the scrub")
		}
		if <-time.After(scrubInterval / 2); !errors.Is(e.Damage(), store.ErrDamaged) {
			t.Error("the restart has delayed the scrub")
		}
	})
}

func TestScrubYieldsToClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := small(t, t.TempDir(), config{}).Engine
		rest := func() time.Duration {
			begun := time.Now()
			e.db.yield(t.Context(), checkStepTime)
			return time.Since(begun)
		}
		idle := rest()
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go func() {
			for e.View(ctx, func(kv.Reader) error { return nil }) == nil {
				<-time.After(busyGap / 2)
			}
		}()
		if busy := rest(); idle != scrubRest*checkStepTime || busy != busyRests*idle {
			t.Errorf("the scrub rests for %v, and for %v beside clients", idle, busy)
		}
		stop()
		<-time.After(busyGap)
	})
}
