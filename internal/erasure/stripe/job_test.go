package stripe_test

import (
	"bytes"
	"errors"
	"iter"
	"slices"
	"strings"
	"testing"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
)

func noPause() error { return nil }

func rebuild(j *stripe.Job) (*stripe.Result, error) {
	r, err := j.Rebuild()
	return &r, err
}

func renew(j *stripe.Job) (*stripe.Result, error) {
	r, err := j.Renew()
	return &r, err
}

func complete(j *stripe.Job) (*stripe.Result, error) { return j.Complete(noPause) }
func twin(j *stripe.Job) (*stripe.Result, error)     { return nil, j.Twin() }
func clone(j *stripe.Job) (*stripe.Result, error)    { return nil, j.Clone() }
func verify(j *stripe.Job) (*stripe.Result, error)   { return nil, j.Verify(noPause) }
func repair(j *stripe.Job) (*stripe.Result, error)   { return nil, j.Repair(2) }

func TestRebuild(t *testing.T) {
	wantOutcomes(t, rebuild, map[string]string{
		"1 2 3":     "123",
		"1i 2 3":    "123",
		"1 2 3X":    "fails",
		"1 2 3M":    "fails",
		"1 2 3S":    "fails",
		"0i 1c 2c":  "123 unheard",
		"1sU 2s 3s": "13",
		"1 2 3P":    "fails",
		"1 2 3O":    "fails",
		"1 2 2F":    "fails",
		"1 2 3 4":   "fails",
		"1 2 3h":    "13 skipped lacking",
		"1 2 3c":    "13 skipped lacking",
		"1 2 3p":    "13 skipped lacking",
		"1 2 3g":    "13 skipped",
		"1 2- 3-":   "13 skipped",

		"1s 2s 3-":          "13",
		"1s 2s 3s 0FX":      "13 skipped",
		"0F- 1s 2s":         "13 skipped unheard",
		"0F 1 2- 3-":        "123",
		"0F 1- 2- 3-":       "13",
		"0F 1- 2-":          "13 unheard",
		"0F 1- 2s":          "123 unheard",
		"0F 1- 2-U":         "123 unheard",
		"0F 1s 2s 3s":       "13",
		"0F 1s 2s 3sU":      "123",
		"0F 1N 2- 3-":       "13",
		"0F 1- 2-O 3s":      "123",
		"0F 1F 2F 1s 2s 3s": "123",

		"0LFd 1 2 3":    "123",
		"0LFX 1 2 3":    "fails",
		"0LFd 1d 2 3":   "incomplete",
		"0LFh 1h 2 3":   "13 incomplete",
		"0LF- 1d 2 3":   "13 skipped lacking",
		"0LFd 1- 2- 3-": "13",
		"0Fd 1d 2 3":    "13 skipped lacking",

		strings.Repeat("1 2 3 ", 22): "fails",

		// Some sources are on read-only disks.
		"1OR 2 3":        "123",
		"1OR 2OR 3":      "123",
		"1OR 2OR 3OR":    "fails",
		"0F 1OR 2OR 3OR": "fails",
		"1ORa 2 3":       "13 skipped",
		"0F 1-OR 2-":     "123 unheard",
		"0F 1-R 2-":      "123 unheard",
	})
}

func TestRenew(t *testing.T) {
	wantOutcomes(t, renew, map[string]string{
		"0LFd 1d 2 3":  "",
		"0LF- 1 2 3":   "2",
		"0LF- 0 1- 2s": "2 unheard",
		"0LF- 1d 2 3":  "skipped lacking",
		"0LFX 1 2 3":   "fails",
		"0LF 1 2X 3O":  "fails",
	})
}

func TestRebuildFromAFailingDisk(t *testing.T) {
	wantOutcomes(t, rebuild, map[string]string{
		"1w 2 3":     "132 waited",
		"1e 2 3":     "13 waited skipped lacking",
		"1Z 2 3":     "1 waited fails",
		"1D 2 3":     "fails",
		"1Y 2 3":     "123 waited",
		"0D 1w 2 3":  "132 waited",
		"0D 1 2 3":   "123",
		"0Fw 1d 2 3": "132",
	})
	wantOutcomes(t, func(j *stripe.Job) (*stripe.Result, error) {
		j.Retries = nil
		return rebuild(j)
	}, map[string]string{"1Y 2 3": "123 fails", "1w 2 3": "1 fails"})
}

func TestComplete(t *testing.T) {
	wantOutcomes(t, complete, map[string]string{
		"0L 1 2 3":     "",
		"0L- 1 2 3":    "2",
		"0Ls 1 2 3":    "2",
		"0Ld 1 2 3":    "2",
		"0La 1 2 3":    "",
		"0L- 1a 2a 3a": "",
		"0L- 1g 2g 3g": "",
		"0L- 1 2- 3-":  "skipped",
		"0L- 1e 2 3":   "skipped lacking",
		"0Ls 1- 2- 3-": "",
		"0L 1- 2- 3-":  "unnoticed",
		"0L 1s 2- 3-":  "",
		"0LX 1 2 3":    "fails",
		"0L-Y 1 2 3":   "fails",
		"0L 1 2 3X":    "fails",

		"0Ls 1s 2s 3F-":  "skipped unheard",
		"0L-U 1s 2s 3F-": "skipped unheard",
		"0L- 1s 2s 3F-":  "unheard",

		"0L 0F 1 2 3":     "covered",
		"0Lh 0F 1d 2 3":   "2 covered",
		"0Lg 0F 1 2 3":    "covered",
		"0L- 0F 1- 2- 3-": "covered",
		"0L- 0F 1 2- 3-":  "skipped",
		"0Lh 0Fh 1d 2 3":  "",
		"0Le 0F 1 2 3":    "",
		"0L 0FX 1 2 3":    "",
		"0L 1F 1 2 3":     "",
	})
}

func TestRepair(t *testing.T) {
	wantOutcomes(t, repair, map[string]string{
		"0Ld 1 2 3":  "2",
		"0L- 1 2 3":  "fails",
		"0LX 1 2 3":  "fails",
		"0Ld 1h 2 3": "lost",
		"0Ld 1X 2 3": "fails",
		"0Ld 1e 2 3": "fails",
	})
}

func TestTwin(t *testing.T) {
	wantOutcomes(t, twin, map[string]string{
		"1 2 3":        "123",
		"0 1d 2d 3":    "123",
		"0d 1i 2 3":    "123",
		"0h 1h 2 3":    "13 incomplete",
		"0d 1d 2 3":    "incomplete",
		"1s 2 3":       "incomplete",
		"1- 2g 3g":     "13",
		"1a 2a 3a":     "13 incomplete",
		"1s 2s 3":      "13",
		"1d 2d 3d":     "13",
		"0X 1d 2d 3d":  "incomplete",
		"0d 1- 2- 3-":  "13",
		"0LFd 1 2- 3-": "incomplete",
		"0F 1F 2":      "123 fails",
		"1Z 2 3":       "1 waited fails",

		"1- 2- 1F 2Fd 3": "13",
		"1s 2s 3s 1F 2F": "13",
		"1d 2s 3s 2F 3F": "incomplete",
	})
	wantOutcomes(t, func(j *stripe.Job) (*stripe.Result, error) {
		j.Obstacle = 2
		return twin(j)
	}, map[string]string{"0h 1h 2 3": "incomplete", "0h 1 2 3": "123"})
}

func TestTwinWaitsForTheColumnsThatRebuildsHaveReplaced(t *testing.T) {
	wantOutcomes(t, twin, map[string]string{
		"0s 1s 2 3":      "13",
		"0r 1s 2 3":      "incomplete",
		"0-U 1s 2 3":     "incomplete",
		"0s 1s 2U 3":     "13",
		"0r 1r 2s 3":     "incomplete",
		"0r 1s 2s 3":     "13",
		"0r 1r 2r 3d":    "incomplete",
		"0r 1r 2d 3d":    "13",
		"0r 1r 2r 3-":    "incomplete",
		"0r 1rJ 2r 3-":   "13",
		"0rJ 1s 2 3":     "13",
		"0r 1s 2d 3":     "incomplete",
		"0r 1- 2- 3r 1F": "13",
		"0r 1r 2 3 1F":   "132",
		"0r 1r 2r 3X":    "incomplete",
		"0r 1r 2s 3X":    "incomplete",
		"0r 1s 2s 3X":    "13",
		"0r 1N 2r 3r":    "incomplete",
		"0r 1Nt 2r 3r":   "incomplete",
		"0r 1No 2r 3r":   "13",
		"0r 1NBe 2r 3r":  "13",
		"0r 1Noe 2r 3r":  "incomplete",
		"0r 1o 2r 3r":    "incomplete",
		"0r 1No 2N 3r":   "incomplete",
	})
}

func TestKeyIsKeptWhileReplacedDisksCouldGiveItsStripe(t *testing.T) {
	wantOutcomes(t, rebuild, map[string]string{
		"1r 2r 3s":           "13 skipped",
		"1r 2s 3s":           "13",
		"1r 2rJ 3s":          "13",
		"1r 2s 3s 2F":        "13 skipped",
		"1r 2s 3s 2Fd":       "13",
		"1r 2r 3s 1F-":       "13 skipped",
		"1r 2s 3s 1F":        "13",
		"1s 2s 3s 1F 2F 3Fr": "13",
		"0LF 1r 2r 3s":       "123",
	})
	wantOutcomes(t, complete, map[string]string{
		"0Lr 1r 2r 3s":          "skipped",
		"0Lr 0F 1r 2r 3s":       "skipped",
		"0LrJ 0F 1rJ 2rJ 3s":    "covered",
		"0Lr 0F 1r 2s 3s":       "covered",
		"0Lr 0F 1r 1F 2r 2F 3s": "2 covered",
	})
}

func TestClone(t *testing.T) {
	wantOutcomes(t, clone, map[string]string{"0F": "123", "0Fh": "1 fails", "0Fg": "1 fails", "0FX": "fails", "0F 0": "fails", "1F": "fails", "": "fails"})
}

func TestVerify(t *testing.T) {
	wantOutcomes(t, verify, map[string]string{
		"0LN 1 2 3":     "",
		"0LN- 1 2 3":    "incomplete",
		"0LNh 1 2 3":    "incomplete",
		"0LN- 1g 2 3":   "",
		"0LN- 1 2- 3":   "",
		"0LNg 1 2 3":    "",
		"0LN- 1F 2 3":   "",
		"0LNh 1- 2- 3-": "",
		"0LN- 1X 2 3":   "fails",
		"0LN 1X":        "fails",
		"0LNe 1 2 3":    "fails",
		"0LNX 1 2 3":    "fails",
		"0LN-Y 1 2 3":   "fails",
	})
}

func TestParityAloneDoesNotFailAVerification(t *testing.T) {
	c := newColumns(t, "0LN- 1N- 2 3")
	c.job.Column.Data, c.job.Column.Parity = 2, 2
	c.header, c.fragments = encoded(t, stripe.Layout{Scheme: erasure.Scheme{Data: 2, Parity: 2}, First: 10, Bytes: 60})
	if err := c.job.Verify(noPause); err != nil {
		t.Error(err)
	}
}

// withoutMemory is the reader of a job that was canceled.
type withoutMemory struct{ stripe.Reader }

func (withoutMemory) Buffer(int) ([]byte, func(), error) { return nil, nil, errSilent }

func TestAJobReportsItsOwnFailures(t *testing.T) {
	for words, run := range map[string]func(*stripe.Job) (*stripe.Result, error){"1 2 3": rebuild, "0 1 2 3": twin, "0F": clone, "0LF- 1 2 3": renew,
		"0L- 1 2 3": complete, "0Lh 0F 1 2 3": complete, "0Ld 1 2 3": repair, "0LN 1 2 3": verify} {
		for name, harm := range map[string]func(*stripe.Job){
			"append": func(j *stripe.Job) { j.Append = func(blob.Key, stripe.Fragment) error { return errSilent } },
			"memory": func(j *stripe.Job) { j.Reader = withoutMemory{j.Reader} },
			"id":     func(j *stripe.Job) { j.ID = 14 },
		} {
			c := newColumns(t, words)
			harm(&c.job)
			if _, err := run(&c.job); err == nil && (name != "append" || words != "0LN 1 2 3") {
				t.Errorf("%s succeeds without its %s", words, name)
			}
		}
	}
}

func TestADeleteWinsAgainstAComparison(t *testing.T) {
	wantOutcomes(t, func(j *stripe.Job) (*stripe.Result, error) {
		j.Append = func(blob.Key, stripe.Fragment) error { return stripe.ErrGone }
		return complete(j)
	}, map[string]string{"0L- 1 2 3": "", "0Lh 0F 1 2 3": ""})
}

func TestADeleteWinsAgainstARenewal(t *testing.T) {
	c := newColumns(t, "0LF- 1 2 3")
	c.job.Append = func(blob.Key, stripe.Fragment) error { return stripe.ErrGone }
	if got := c.outcome(renew(&c.job)); got != "" {
		t.Errorf("it ends with %q", got)
	}
}

func TestWrongParityIsNeverStored(t *testing.T) {
	c := newColumns(t, "1 2 3")
	c.header.Sums[0]++
	if got := c.outcome(rebuild(&c.job)); got != "skipped lacking" || !errors.Is(c.job.Prove(2), erasure.ErrDamaged) {
		t.Errorf("the rebuild ends with %q, and the proof with %v", got, c.job.Prove(2))
	}
	if err := newColumns(t, "1 2 3X").job.Prove(2); err != nil {
		t.Error(err)
	}
}

func TestSurveyReadsSeveralPositions(t *testing.T) {
	for words, want := range map[string]stripe.Mask{"0 1 2 3": 7, "0X 1 2 3": 7, "0c 1 2 3": 7, "0 1p 2 3": 7, "0 1h 2- 3": 1} {
		c, got := newColumns(t, words), stripe.Mask(0)
		s, err := stripe.List(c.job.Column, c.job.Sources, c)
		if err == nil {
			err = s.Read(2, 7, func(position int, f stripe.Fragment) error {
				if f.Cookie == 9 && bytes.Equal(f.Pairs, c.pairs(2)) && bytes.Equal(f.Data, c.fragments[position]) {
					got |= stripe.Only(position)
				}
				return nil
			})
		}
		if err != nil || got != want || s.IsWhole(4) || s.Read(1, 1, func(int, stripe.Fragment) error { return errSilent }) == nil {
			t.Errorf("%s gives %b: %v", words, got, err)
		}
	}
}

func TestAdmission(t *testing.T) {
	c := newColumns(t, "")
	in := func(phase wire.ColumnPhase) wire.Column { return wire.Column{Set: 7, Epoch: 2, Phase: phase} }
	check := func(first uint32, parity uint8, key blob.Key, length int) error {
		return stripe.CheckFragment(wire.Column{First: first, Data: 3, Parity: parity}, blob.FileID{Volume: 10, Key: key}, c.pairs(key), length, c.header.Sums[0])
	}
	for i, gotAndWant := range [][2]error{
		{stripe.Admit(wire.Column{}, 0, stripe.Read), stripe.ErrOtherColumn},
		{stripe.Admit(in(wire.ColumnOpen), 1, stripe.Read), stripe.ErrOtherColumn},
		{stripe.Admit(in(wire.ColumnOpen), 2, stripe.Put), nil},
		{stripe.Admit(in(wire.ColumnClosed), 2, stripe.Put), stripe.ErrClosed},
		{stripe.Admit(in(wire.ColumnClosed), 2, stripe.Delete), nil},
		{stripe.ConfirmDelete(in(wire.ColumnClosed)), nil},
		{stripe.Admit(in(wire.ColumnFormer), 2, stripe.Delete), nil},
		{stripe.ConfirmDelete(in(wire.ColumnFormer)), stripe.ErrFormer},
		{stripe.Admit(in(wire.ColumnFormer), 2, stripe.Repair), stripe.ErrFormer},
		{stripe.Admit(in(wire.ColumnFormer), 2, stripe.Read), nil},
		{stripe.AdmitReopening(in(wire.ColumnClosed), 2, 2), blob.ErrMalformed},
		{stripe.AdmitReopening(in(wire.ColumnFormer), 2, 3), stripe.ErrFormer},
		{check(10, 1, 1, 34), nil},
		{check(9, 1, 1, 34), stripe.ErrFragment},
		{check(10, 2, 1, 34), stripe.ErrFragment},
		{check(10, 1, 0, 34), stripe.ErrFragment},
		{check(10, 1, 1, 33), stripe.ErrFragment},
	} {
		if !errors.Is(gotAndWant[0], gotAndWant[1]) {
			t.Errorf("case %d: %v, want %v", i, gotAndWant[0], gotAndWant[1])
		}
	}
}

func TestARebuildReadsNoMoreThanItNeeds(t *testing.T) {
	for words, want := range map[string]string{"1 2 3 0F": "0", "1 1F 2 3": "123", "1 2 3-": "", "1d 2 3": "231", "1h 1F 2 3": "1231"} {
		c := newColumns(t, words)
		if _, err := c.job.Rebuild(); err != nil || c.reads != want {
			t.Errorf("%s: it reads the positions %q, want %q: %v", words, c.reads, want, err)
		}
	}
}

// hiding leaves a key out of some listings of the job's own column.
type hiding struct {
	*columns
	key         uint64
	fromListing int
}

func (h hiding) Keys(s wire.ColumnSource, after, until uint64) (wire.ColumnKeys, error) {
	page, err := h.columns.Keys(s, after, until)
	if s == h.job.Local && h.listings[s.Server] >= h.fromListing {
		page.Keys = slices.DeleteFunc(page.Keys, func(key uint64) bool { return key == h.key })
		page.Places, page.Sizes = page.Places[1:], page.Sizes[1:]
	}
	return page, err
}

func TestAComparisonOfSeveralKeys(t *testing.T) {
	for _, want := range []struct {
		words, outcome       string
		fromListing, missing int
	}{
		{"0L- 1 2 3", "2", 2, 1}, // key 3 is being deleted
		{"0L- 1e 2 3", "3 skipped lacking", 1, 2},
	} {
		c, missing := newColumns(t, want.words), 0
		c.job.Reader, c.job.Missing = hiding{c, 3, want.fromListing}, func(n int) { missing = n }
		if got := c.outcome(complete(&c.job)); got != want.outcome || missing != want.missing {
			t.Errorf("%q with %d missing, want %+v", got, missing, want)
		}
	}
	c := newColumns(t, "0L- 1 2 3")
	c.job.Reader = hiding{c, 3, 1}
	c.job.Append = func(key blob.Key, _ stripe.Fragment) error { return map[blob.Key]error{2: errSilent}[key] }
	if _, err := complete(&c.job); err == nil {
		t.Error("a later append hides a failure")
	}
}

func TestAJobEndsWithItsPause(t *testing.T) {
	canceled := func() error { return errSilent }
	_, err := newColumns(t, "0L- 1 2 3").job.Complete(canceled)
	if err == nil || newColumns(t, "0LNa 1 2 3").job.Verify(canceled) == nil {
		t.Error("a job has gone on")
	}
}

func TestARebuildGoesOnAsSoonAsEnoughSourcesWork(t *testing.T) {
	c := newColumns(t, "0D 1w 2 3")
	c.job.Retries = func(patient bool) iter.Seq[int] {
		return func(yield func(int) bool) {
			if yield(1) && patient {
				t.Error("it waits for the dead disk")
			}
		}
	}
	if _, err := c.job.Rebuild(); err != nil {
		t.Error(err)
	}
}
