package repo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/internal/meta/kv"
	"weed/internal/ops/backup/target"
)

const cluster = "000102030405060708090a0b0c0d0e0f"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestEveryChangedByteIsNoticed(t *testing.T) {
	for _, key := range []*Key{nil, must(ParseKey([]byte("a key that is long enough")))} {
		file := key.seal(nil, firstFormat, "name", []byte("content"))
		if got, err := key.open("name", bytes.Clone(file)); string(got) != "content" || bytes.Contains(file, got) != (key == nil) {
			t.Fatalf("%q, %v", got, err)
		}
		if _, err := key.open("other", bytes.Clone(file)); !errors.Is(err, ErrDamaged) {
			t.Errorf("under another name: %v", err)
		}
		for i := range file {
			flipped := bytes.Clone(file)
			flipped[i] ^= 1
			_, err := key.open("name", flipped)
			if _, short := key.open("name", bytes.Clone(file[:i])); err == nil || short == nil {
				t.Errorf("byte %d: flipped %v, cut off %v", i, err, short)
			}
		}
	}
}

func TestKeys(t *testing.T) {
	const text = "0123456789abcdefghijklmnopqrstuv"
	file := must(ParseKey([]byte(text))).seal(nil, firstFormat, "name", nil)
	_, err := must(ParseKey([]byte("\ufeff"+text+"\r\n"))).open("name", bytes.Clone(file))
	check(t, err)
	for _, other := range []*Key{nil, must(ParseKey([]byte(text + "w")))} {
		if _, err := other.open("name", bytes.Clone(file)); !errors.Is(err, ErrKey) {
			t.Errorf("another key: %v", err)
		}
	}
}

func FuzzKeep(f *testing.F) {
	f.Add("10,7d,4w,12m")
	f.Add("0d,,")
	points := []Entry{{Run: "a", Time: time.Unix(1, 0)}, {Run: "b", Time: time.Unix(2, 0)}}
	f.Fuzz(func(t *testing.T, text string) {
		if k, err := ParseKeep(text); err == nil && slices.ContainsFunc(k.surplus(points, time.Now()), func(e Entry) bool { return e.Run == "b" }) {
			t.Error("the last point does not stay")
		}
	})
}

func TestKeep(t *testing.T) {
	var points []Entry
	end := time.Date(2026, 3, 10, 18, 0, 0, 0, time.UTC) // a Tuesday
	for at := end.AddDate(0, -4, 0); !at.After(end.Add(12 * time.Hour)); at = at.Add(12 * time.Hour) {
		points = append(points, Entry{Run: at.Format("01-02T15"), Time: at})
	}
	surplus := must(ParseKeep("2, 3d,3w,3m")).surplus(points, end)
	var kept []string
	for _, p := range points {
		if !slices.ContainsFunc(surplus, func(e Entry) bool { return e.Run == p.Run }) {
			kept = append(kept, p.Run)
		}
	}
	if got, want := strings.Join(kept, " "), "01-31T18 02-28T18 03-01T18 03-08T18 03-09T18 03-10T06 03-10T18 03-11T06"; got != want {
		t.Errorf("kept %s, want %s", got, want)
	}
}

func TestSpool(t *testing.T) {
	var s Spool
	defer s.Close()
	random, want, filler := rand.New(rand.NewPCG(1, 2)), map[string]string{}, make([]byte, 4000)
	for i := range 10_000 {
		row := kv.Write{Key: fmt.Sprint(random.IntN(3000))}
		if want[row.Key] = ""; i%5 != 0 {
			want[row.Key], row.Value = fmt.Sprintf("%08d", i), append(fmt.Appendf(nil, "%08d", i), filler...)
		}
		check(t, s.Add(row))
	}
	if len(s.series) == 0 {
		t.Fatal("all rows are in memory")
	}
	rows := s.Sorted()
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if !rows.Next() || rows.Row.Key != key || string(rows.Row.Value[:min(8, len(rows.Row.Value))]) != want[key] {
			t.Fatalf("%s: %.20q, %v", key, rows.Row.Value, rows.Err)
		}
	}
	if rows.Next() || rows.Err != nil {
		t.Errorf("after the end: %q, %v", rows.Row.Key, rows.Err)
	}
}

func TestLayersStayFew(t *testing.T) {
	n, written := Names{Rows: 1e6, Layers: []Layer{{Chain{Bytes: 1e6}, 1e6}}}, int64(0)
	for range 500 {
		base, next := n.Base(), Layer{Chain{Bytes: 100}, 100}
		for _, l := range n.Layers[len(base):] {
			next.Bytes, next.Rows = next.Bytes+l.Bytes, next.Rows+l.Rows
		}
		if n.Layers, written = append(n.Layers[:len(base)], next), written+next.Bytes; len(n.Layers) > maxLayers+1 {
			t.Fatalf("%d layers", len(n.Layers))
		}
	}
	if written > 500*100*15 {
		t.Errorf("%d bytes were written for 50,000 bytes of changes", written)
	}
	if n.Rows = 1000; n.Base() != nil {
		t.Error("a store that has shrunk keeps its old layers")
	}
}

// grow adds a segment to the only volume of a run, or replaces the volume as a vacuum does.
func grow(ctx context.Context, run *Run, replace bool) error {
	var segments []Segment
	if len(run.Draft.Volumes) > 0 && !replace {
		var err error
		if segments, err = run.repo.Segments(ctx, run.Draft.Volumes[0].Log); err != nil {
			return err
		}
	}
	s, err := run.Put(ctx, []byte(run.ID))
	log, chainErr := run.Chain(ctx, append(segments, s))
	run.Draft.Volumes, run.Draft.Time = []Volume{{ID: 1, Log: log}}, time.Now()
	return errors.Join(err, chainErr)
}

func addPoint(t *testing.T, r *Repo, replace bool) {
	t.Helper()
	run := must(r.Begin(t.Context(), cluster, false))
	check(t, grow(t.Context(), run, replace))
	// Points of one millisecond have no order.
	if points := must(r.Points(t.Context())); len(points) > 0 {
		run.Draft.Time = points[len(points)-1].Time.Add(time.Millisecond)
	} else {
		run.Draft.Time = time.Now().Add(-time.Hour)
	}
	check(t, run.Publish(t.Context()))
}

// wantIntact also checks the number of points and of files with data.
func wantIntact(t *testing.T, r *Repo, points, files int) {
	t.Helper()
	check(t, r.NewVerifier(func(int64) error { return nil }).Check(t.Context(), func(*Point) {}, func(e Entry, err error) {
		if points--; err != nil {
			t.Errorf("%s: %v", e.Run, err)
		}
	}))
	for range r.Target.List(t.Context(), dataDir) {
		files--
	}
	if points != 0 || files != 0 {
		t.Errorf("%d points and %d files are missing", points, files)
	}
}

func TestThinningSparesARun(t *testing.T) {
	r, last := &Repo{Target: target.Dir(t.TempDir())}, Keep{"": 1}
	addPoint(t, r, false)
	slow := must(r.Begin(t.Context(), cluster, false))
	check(t, errors.Join(grow(t.Context(), slow, false), slow.Flush()))
	addPoint(t, r, true)
	if done := must(r.Thin(t.Context(), last, time.Now())); done.Points != 1 {
		t.Errorf("%+v", done)
	}
	slow.Draft.Time = time.Now()
	check(t, slow.Publish(t.Context()))
	must(r.Thin(t.Context(), last, time.Now()))
	wantIntact(t, r, 1, 3)
}

func TestARunThatSeemedDeadPublishesNothing(t *testing.T) {
	dir := t.TempDir()
	r := &Repo{Target: target.Dir(dir)}
	slow := must(r.Begin(t.Context(), cluster, false))
	check(t, errors.Join(grow(t.Context(), slow, false), slow.Flush()))
	check(t, os.Chtimes(filepath.Join(dir, slow.last), time.Time{}, time.Now().Add(-time.Hour)))
	addPoint(t, r, true)
	must(r.Thin(t.Context(), nil, time.Now()))
	if err := slow.Publish(t.Context()); !errors.Is(err, errOvertaken) {
		t.Errorf("published: %v", err)
	}
	wantIntact(t, r, 1, 2)
}

func TestTheNextRunGoesOn(t *testing.T) {
	r := &Repo{Target: target.Dir(t.TempDir())}
	broken := must(r.Begin(t.Context(), cluster, false))
	check(t, errors.Join(grow(t.Context(), broken, false), broken.Save(t.Context()), grow(t.Context(), broken, true)))
	broken.Abort(t.Context())
	addPoint(t, r, false)
	must(r.Thin(t.Context(), nil, time.Now()))
	wantIntact(t, r, 1, 3) // the saved segment, the new one, and the index
	if all := must(r.entries(t.Context())); len(all) != 1 {
		t.Errorf("%+v", all)
	}
	if _, err := r.Begin(t.Context(), "f"+cluster[1:], false); err == nil || !strings.Contains(err.Error(), "another cluster") {
		t.Errorf("another cluster: %v", err)
	}
}

func TestAMissingFileIsNotInherited(t *testing.T) {
	for number := range uint32(2) { // the segment, and the index
		r := &Repo{Target: target.Dir(t.TempDir())}
		addPoint(t, r, false)
		check(t, r.Target.Remove(t.Context(), Ref{must(r.Points(t.Context()))[0].Run, number}.name()))
		addPoint(t, r, false)
		must(r.Thin(t.Context(), Keep{"": 1}, time.Now()))
		wantIntact(t, r, 1, 2)
	}
}

// A run has read its parent, thinning has removed the parent and begun to remove its files, and the run has written its first draft.
func TestAFirstDraftIsNotReliedOn(t *testing.T) {
	ctx, r := t.Context(), &Repo{Target: target.Dir(t.TempDir())}
	addPoint(t, r, false)
	parent := must(r.Points(ctx))[0]
	late := must(r.Begin(ctx, cluster, false))
	check(t, r.Target.Remove(ctx, parent.name))

	if _, err := r.Begin(ctx, "f"+cluster[1:], false); err == nil {
		t.Error("another cluster may use the target")
	}
	next := must(r.Begin(ctx, cluster, false))
	if len(next.Draft.Volumes) > 0 {
		t.Errorf("the next run inherits files that are being removed: %+v", next.Draft.Volumes)
	}
	next.Abort(ctx)

	check(t, r.Target.Remove(ctx, late.Draft.Volumes[0].Log.Index.name()))
	addPoint(t, r, true)
	must(r.Thin(ctx, Keep{"": 1}, time.Now()))
	wantIntact(t, r, 1, 2)
}

type lockedTarget struct{ target.Dir }

func (lockedTarget) Remove(context.Context, string) error { return target.ErrLocked }

func TestLockedFilesAreLeftForLater(t *testing.T) {
	dir := target.Dir(t.TempDir())
	r := &Repo{Target: lockedTarget{dir}}
	addPoint(t, r, true)
	addPoint(t, r, true)
	if done := must(r.Thin(t.Context(), Keep{"": 1}, time.Now())); done != (Thinned{Locked: 1}) {
		t.Errorf("%+v", done)
	}
	wantIntact(t, r, 2, 4)
	r.Target = dir
	must(r.Thin(t.Context(), Keep{"": 1}, time.Now()))
	wantIntact(t, r, 1, 2)
}

// Whatever runs and thinnings do at once, every point that exists is whole.
func TestRunsAtOnce(t *testing.T) {
	r := &Repo{Target: target.Dir(t.TempDir())}
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for i := range 12 {
				run, err := r.Begin(t.Context(), cluster, false)
				if err == nil {
					err = errors.Join(grow(t.Context(), run, i%3 == 0), run.Publish(t.Context()))
				}
				if errors.Is(err, errOvertaken) { // its point was thinned at once
					continue
				}
				_, thinErr := r.Thin(t.Context(), Keep{"": 2}, time.Now())
				verifyErr := r.NewVerifier(func(int64) error { return nil }).Check(t.Context(), func(*Point) {}, func(_ Entry, damage error) { err = errors.Join(err, damage) })
				if err := errors.Join(err, thinErr, verifyErr); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
}

// unreadableFile is a target that fails to deliver one file.
type unreadableFile struct {
	target.Dir
	name string
}

func (u unreadableFile) Get(ctx context.Context, name string) ([]byte, error) {
	if name == u.name {
		return nil, io.ErrClosedPipe
	}
	return u.Dir.Get(ctx, name)
}

func TestThinningKeepsADraftThatMayBeNeeded(t *testing.T) {
	const noProcess = 1<<31 - 1
	for name, c := range map[string]struct {
		owner      *Owner
		afterPoint time.Duration
		unreadable bool
	}{
		"the next run continues it":  {afterPoint: time.Minute},
		"it runs on another machine": {owner: &Owner{Host: "another machine", PID: noProcess}, afterPoint: -time.Minute},
		"it can't be read":           {afterPoint: -time.Minute, unreadable: true},
	} {
		ctx, dir := t.Context(), t.TempDir()
		r := &Repo{Target: target.Dir(dir)}
		addPoint(t, r, false)
		run := must(r.Begin(ctx, cluster, false))
		run.Draft.Owner = c.owner
		check(t, errors.Join(grow(ctx, run, true), run.Save(ctx)))
		written := must(r.Points(ctx))[0].modified.Add(c.afterPoint)
		check(t, os.Chtimes(filepath.Join(dir, run.last), written, written))
		if c.unreadable {
			r = &Repo{Target: unreadableFile{target.Dir(dir), run.last}}
		}
		must(r.Thin(ctx, nil, time.Now()))
		if _, err := r.Segments(ctx, run.Draft.Volumes[0].Log); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestThinningRemovesNoDataWhileAPointCannotBeRead(t *testing.T) {
	dir := target.Dir(t.TempDir())
	r := &Repo{Target: dir}
	addPoint(t, r, false)
	failing := &Repo{Target: unreadableFile{dir, must(r.Points(t.Context()))[0].name}}
	if _, err := failing.Thin(t.Context(), Keep{"": 1}, time.Now()); !errors.Is(err, io.ErrClosedPipe) {
		t.Error(err)
	}
	wantIntact(t, r, 1, 2)
}
