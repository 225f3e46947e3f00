package backup

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"weed/internal/erasure"
	"weed/internal/ops/backup/repo"
	"weed/internal/wire"
)

// setTaker is a cluster that takes one set of 2+1.
type setTaker struct {
	tooSmall, noParity bool
	refusals           int

	mu    sync.Mutex
	has   [2]bool
	sends int
}

func (c *setTaker) place(context.Context, *wire.SetRestore) (r wire.RestoredSet, _ error) {
	for position, has := range c.has {
		if has {
			r.Sound++
		} else if !c.tooSmall {
			r.Send = append(r.Send, wire.ColumnPlace{Position: position, Epoch: 1})
		}
	}
	if r.Begun, r.Readable = r.Sound > 0, r.Sound == 2; r.Readable && !c.noParity {
		r.Sound++
	}
	return r, nil
}

func (c *setTaker) send(_ context.Context, column *repo.Volume, _ string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sends++; c.sends <= c.refusals {
		return serverError{errors.New("the disk has failed")}
	}
	c.has[column.ID-10] = true
	return nil
}

func TestASetIsRestored(t *testing.T) {
	column := repo.Column{Set: 7, First: 10, Scheme: erasure.Scheme{Data: 2, Parity: 1}}
	sh := &shape{point: &repo.Point{Volumes: []repo.Volume{{ID: 10, Column: column}, {ID: 11, Column: column}}}}
	for name, c := range map[string]struct {
		cluster        *setTaker
		sends, columns int
		fails, lacks   bool
	}{
		"whole":          {cluster: &setTaker{}, sends: 2, columns: 2},
		"interrupted":    {cluster: &setTaker{has: [2]bool{true}}, sends: 1, columns: 2},
		"too few disks":  {cluster: &setTaker{tooSmall: true}},
		"a disk fails":   {cluster: &setTaker{refusals: 1}, sends: 3, columns: 2},
		"all disks fail": {cluster: &setTaker{refusals: 99}, sends: 2 * maxFailures, columns: 2, fails: true, lacks: true},
		"no parity":      {cluster: &setTaker{noParity: true}, sends: 2, columns: 2, lacks: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &setFiller{place: c.cluster.place, send: c.cluster.send, warn: t.Logf}
			err := f.run(t.Context(), sh.savedSets(nil))
			if err == nil {
				err = f.confirm(t.Context())
			}
			if (err != nil) != c.fails || (f.lackingParity() != nil) != c.lacks || c.cluster.sends != c.sends || len(f.volumeIDs()) != c.columns {
				t.Errorf("%s: %d sends for %v: %v, %v", name, c.cluster.sends, f.volumeIDs(), err, f.lackingParity())
			}
		})
	}
	if sets := sh.savedSets([]*repo.Volume{&sh.point.Volumes[1]}); sets != nil {
		t.Error("a set is restored beside an ordinary volume of its own")
	}
	if sh.point.Volumes[1].Column = (repo.Column{}); sh.savedSets(nil) != nil {
		t.Error("a set that was dissolving is restored as a set")
	}
}

func TestAnUnreadableSetFailsTheRestore(t *testing.T) {
	column := repo.Column{Set: 7, First: 10, Scheme: erasure.Scheme{Data: 2, Parity: 1}}
	sh := &shape{point: &repo.Point{Volumes: []repo.Volume{{ID: 10, Column: column}, {ID: 11, Column: column}}}}
	synctest.Test(t, func(t *testing.T) {
		c := &setTaker{has: [2]bool{true}, tooSmall: true}
		f := &setFiller{place: c.place, send: c.send, warn: t.Logf}
		if err := f.run(t.Context(), sh.savedSets(nil)); err == nil || !strings.Contains(err.Error(), "can't be read") {
			t.Errorf("with one of two data columns: %v", err)
		}
	})
}
