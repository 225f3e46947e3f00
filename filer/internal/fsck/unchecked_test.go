package fsck

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/meta/kv/raw"
)

func markedStore(t *testing.T) (store.Store, store.Version) {
	s := memory.New(store.Options{FIDs: func([]byte) ([]string, error) { return nil, nil }})
	t.Cleanup(func() { _ = s.Close() })
	return s, markAgain(t, s, 0)
}

func markAgain(t *testing.T, s store.Store, before store.Version) store.Version {
	mark, err := s.SetSetting(t.Context(), raw.SettingUnchecked, before, []byte("1"))
	if err != nil {
		t.Fatal(err)
	}
	return mark
}

func TestWhichRunRemovesTheMark(t *testing.T) {
	for name, c := range map[string]struct {
		automatic, fails, overtaken, stays bool
		lost                               uint64
	}{
		"all is there":                  {automatic: true},
		"an operator sees the loss":     {lost: 2, stays: true},
		"a volume server may be late":   {automatic: true, lost: 2, stays: true},
		"the run is incomplete":         {fails: true, stays: true},
		"the masters change in the run": {overtaken: true, stays: true},
	} {
		s, mark := markedStore(t)
		v := &Run{checker: &Checker{Store: s, Log: slog.New(slog.DiscardHandler)}, isAutomatic: c.automatic, lostFiles: c.lost}
		if c.fails {
			v.result.Failures++
		}
		if c.overtaken {
			markAgain(t, s, mark)
		}
		v.rememberLost(t.Context(), 0, mark)
		lost, _, _ := LostFiles(t.Context(), s)
		if now, err := Unchecked(t.Context(), s); (now != 0) != c.stays || lost != c.lost || err != nil {
			t.Errorf("%s: the mark is %d, and %d files are lost: %v", name, now, lost, err)
		}
	}
}

func TestSlowAutomaticRunBringsNoLossBack(t *testing.T) {
	s, mark := markedStore(t)
	checker := &Checker{Store: s, Log: slog.New(slog.DiscardHandler)}
	(&Run{checker: checker}).rememberLost(t.Context(), 0, mark)
	(&Run{checker: checker, isAutomatic: true, lostFiles: 2}).rememberLost(t.Context(), 0, mark)
	if lost, _, err := LostFiles(t.Context(), s); lost != 0 || err != nil {
		t.Errorf("%d files are lost: %v", lost, err)
	}
}

func TestRechecksBecomeRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, mark := markedStore(t)
		var schedule recheckSchedule
		var runs []int
		for second := range 22 {
			if second == 20 {
				markAgain(t, s, mark)
			}
			if schedule.isDue(t.Context(), s) {
				runs = append(runs, second)
			}
			schedule.postpone(time.Second) // as if skipped keys caused a run in each second
			time.Sleep(time.Second)
		}
		if want := []int{0, 1, 3, 7, 15, 20, 21}; !slices.Equal(runs, want) {
			t.Errorf("runs in the seconds %v, want %v", runs, want)
		}
		for hour := range 20 {
			if time.Sleep(time.Hour); !schedule.isDue(t.Context(), s) {
				t.Fatalf("no run in hour %d", hour)
			}
			schedule.postpone(time.Second)
		}
	})
}
