package boltkv

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/store"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv"
	"weed/internal/test/thin"
)

var flips = flag.Int("flips", 25, "bits that are flipped in each kind of place")

// contents are the rows of an engine by table and key.
type contents [kv.Tables]map[string]string

func contentsOf(t *testing.T, e *Engine) (all contents) {
	t.Helper()
	for i := range all {
		all[i] = map[string]string{}
	}
	if _, err := e.Snapshot(t.Context(), func(w kv.Write) error { all[w.Table][w.Key] = string(w.Value); return nil }); err != nil {
		t.Fatal(err)
	}
	return all
}

func mustOpenImage(t *testing.T, image []byte) *Store {
	t.Helper()
	s, err := openImage(t, image)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// wrongAnswer reads every row, a missing key beside each row, and every table. Each result must be right, or report damage.
func (want *contents) wrongAnswer(t *testing.T, e *Engine) error {
	var wrong error
	ask := func(what string, isRight func(kv.Reader) bool) {
		right := false
		err := e.View(t.Context(), func(r kv.Reader) error { right = isRight(r); return nil })
		if err == nil && !right || err != nil && !errors.Is(err, store.ErrDamaged) {
			wrong = fmt.Errorf("%q is answered wrongly: %v", what, err)
		}
	}
	for i, rows := range want {
		table := kv.Table(i)
		for key, value := range rows {
			ask(key, func(r kv.Reader) bool { got := r.Get(table, key); return got != nil && string(got) == value })
			ask(key+"\x00", func(r kv.Reader) bool { return r.Get(table, key+"\x00") == nil })
		}
		ask(table.String(), func(r kv.Reader) bool {
			n := 0
			for key, value := range r.Scan(table, "", "") {
				if n++; rows[key] != string(value) {
					return false
				}
			}
			return n == len(rows)
		})
	}
	return wrong
}

// eachFlip calls try with one flipped bit at a time, in every kind of place.
func eachFlip(t *testing.T, image []byte, try func(t *testing.T, kind string, at int) error) {
	places := spots(t, image)
	for at := range image {
		places["anywhere"] = append(places["anywhere"], at)
	}
	for kind, offsets := range places {
		t.Run(kind, func(t *testing.T) {
			random := rand.New(rand.NewPCG(27, 1))
			for range thin.Of(*flips) {
				at, bit := offsets[random.IntN(len(offsets))], byte(1)<<random.IntN(8)
				image[at] ^= bit
				if err := try(t, kind, at); err != nil {
					t.Errorf("bit %#x of byte %d: %v", bit, at, err)
				}
				image[at] ^= bit
			}
		})
	}
}

func TestNoFlipGivesAWrongAnswer(t *testing.T) {
	image := sample(t, false)
	want := contentsOf(t, mustOpenImage(t, image).Engine)
	eachFlip(t, image, func(t *testing.T, kind string, _ int) error {
		s, err := openImage(t, image)
		if errors.Is(err, store.ErrDamaged) || err != nil && strings.Contains(err.Error(), "its format is") {
			return nil
		} else if err != nil {
			return err
		}
		defer s.Close()
		if s.Damage() == nil && !slices.Contains([]string{"anywhere", "meta pages", "table of tables", "free pages"}, kind) {
			return errors.New("the check has found nothing")
		}
		return want.wrongAnswer(t, s.Engine)
	})
}

// A large file is not fully checked when it is opened, and bits can flip while it is open. Then the checks of each read must be enough.
func TestNoFlipGivesAWrongAnswerBeforeAScrub(t *testing.T) {
	// A fresh copy has no outdated pages. Only the check in Open and the scrub notice a reference to an outdated page.
	dir := t.TempDir()
	if _, err := Salvage(t.Context(), mustClose(t, mustOpenImage(t, sample(t, false))), dir, func(damage string) { t.Error(damage) }); err != nil {
		t.Fatal(err)
	}
	image, err := os.ReadFile(filepath.Join(dir, FileName))
	if err != nil {
		t.Fatal(err)
	}
	image = image[:(len(bytes.TrimRight(image, "\x00"))/os.Getpagesize()+1)*os.Getpagesize()]
	sound := bytes.Clone(image)
	want := contentsOf(t, mustOpenImage(t, sound).Engine)
	eachFlip(t, image, func(t *testing.T, _ string, at int) error {
		s := mustOpenImage(t, sound)
		defer s.Close()
		overwrite(t, s.db.path, image[at:at+1], int64(at))
		return want.wrongAnswer(t, s.Engine)
	})
}

func mustClose(t *testing.T, s *Store) (dir string) {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return s.dir
}

func overwrite(t *testing.T, path string, b []byte, at int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt(b, at)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// One flipped bit costs at most one row, wherever it is, and Salvage invents no row.
func TestSalvageAfterAFlip(t *testing.T) {
	image := sample(t, false)
	want := contentsOf(t, mustOpenImage(t, image).Engine)
	eachFlip(t, image, func(t *testing.T, _ string, _ int) error {
		dir, to := t.TempDir(), t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, FileName), image, 0o600); err != nil {
			return err
		}
		report, err := Salvage(t.Context(), dir, to, func(string) {})
		if err != nil {
			return err
		}
		saved := small(t, to, config{disk: vfs.NewMem(), startCheck: time.Minute})
		defer saved.Close()
		lost := 0
		for table, rows := range contentsOf(t, saved.Engine) {
			lost += len(want[table]) - len(rows)
			for key, value := range rows {
				if was, ok := want[table][key]; !ok || was != value {
					return fmt.Errorf("row %q is made up", key)
				}
			}
		}
		if lost > 1 || lost > 0 && !report.Damaged {
			return fmt.Errorf("%d rows are lost; the report is %+v", lost, report)
		}
		return saved.Damage()
	})
}

func TestSalvageFollowsNoOffsetIntoTheNextPage(t *testing.T) {
	db, _ := withRows(t, countingUp)
	err := db.inspect(func(snap *snapshot) error {
		c := snap.walk(kv.Rows, snap.pages)
		c.seek("")
		p, s := c.path[c.depth].treePage, &salvage{Report: Report{Checksums: true}, layout: snap.layout}
		c.seek(countingUp(p.count))
		p.data = slices.Concat(p.data, c.path[c.depth].data)
		offset := p.data[pageHeadBytes+(p.count-1)*elementBytes+4:]
		native.PutUint32(offset, native.Uint32(offset)^uint32(db.pageBytes))
		if rows := maps.Collect(s.soundRows(kv.Rows, &p)); len(rows) != p.count-1 {
			t.Errorf("%d of %d rows count as intact", len(rows), p.count)
		}
		return c.err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestSalvageTakesTheLogs(t *testing.T) {
	dir, to := frozen(t), t.TempDir()
	report, err := Salvage(t.Context(), dir, to, func(damage string) { t.Error(damage) })
	if err != nil || report.Checksums {
		t.Fatalf("%+v, %v", report, err)
	}
	got, want := contentsOf(t, open(t, to).Engine), contentsOf(t, open(t, dir).Engine)
	if !slices.EqualFunc(got[:], want[:], maps.Equal) {
		t.Errorf("the new store has %q, want %q", got, want)
	}
}

// The disk loses a write: a page keeps its earlier content, whose rows all have right checksums.
func TestScrubFindsAnOutdatedRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := small(t, t.TempDir(), config{disk: vfs.NewMem(), plain: true, scrubEvery: scrubInterval})
		put := func(value string) {
			err := s.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
				txn.Put(kv.Bodies, "key", []byte(value+strings.Repeat(" ", 2000)))
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
		}
		page := func() (p *treePage) {
			_ = s.db.inspect(func(snap *snapshot) error { p = snap.roots[kv.Bodies]; return nil })
			return p
		}
		put("old")
		old := page()
		put("new")
		<-time.After(scrubInterval)
		if err := s.Damage(); err != nil {
			t.Fatal(err)
		}
		overwrite(t, s.db.path, old.data[8:], int64(page().id*s.db.pageBytes+8))
		if err := s.AddDrops(t.Context(), []string{"a new snapshot"}); err != nil {
			t.Fatal(err)
		}
		<-time.After(scrubInterval)
		err := s.View(t.Context(), func(r kv.Reader) error { r.Get(kv.Bodies, "key"); return nil })
		if !errors.Is(err, store.ErrDamaged) || !strings.Contains(err.Error(), "s3.bodies has lost rows, or has outdated ones") {
			t.Errorf("the row is read with %v", err)
		}
	})
}

// A check of many steps goes on while flushes change rows on both sides of its position.
func TestCheckFollowsFlushes(t *testing.T) {
	s := small(t, t.TempDir(), config{disk: vfs.NewMem(), plain: true})
	random := rand.New(rand.NewPCG(27, 2))
	change := func(rows int) {
		err := s.Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
			for range rows {
				txn.Put(kv.Bodies, fmt.Sprint(random.IntN(9*checkRows)), fmt.Append(nil, random.Int()))
				txn.Delete(kv.Bodies, fmt.Sprint(random.IntN(9*checkRows)))
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	change(6 * checkRows)
	steps, p := 0, &s.db.passes[checkPass]
	for p.table = kv.Bodies; p.table == kv.Bodies; steps++ {
		if _, err := s.db.checkStep(p, nil); err != nil {
			t.Fatal(err)
		}
		change(100)
	}
	if steps < 3 {
		t.Errorf("the check had only %d steps", steps)
	}
}
