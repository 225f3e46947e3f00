package seeded

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestVariablesChooseTheHistories(t *testing.T) {
	for _, c := range []struct {
		seed, budget string
		want         []uint64
		ranDefault   bool
	}{
		{"", "", []uint64{0, 4, 1, 2, 3}, true},
		{"1", "5", []uint64{0, 4, 1, 2, 3, 5}, true},
		{"1", "2", []uint64{0, 4, 1, 2}, false},
		{"1", "1", []uint64{1}, false},
		{"0", "1", []uint64{0}, false},
		{"3", "", []uint64{3, 4, 5}, false},
	} {
		t.Setenv(variable, c.seed)
		t.Setenv(budgetVariable, c.budget)
		var got []uint64
		ranDefault := Histories{Count: 3, Kept: []uint64{0, 4}}.Run(t, func(_ *testing.T, seed uint64) { got = append(got, seed) })
		if !slices.Equal(got, c.want) || ranDefault != c.ranDefault {
			t.Errorf("%+v: got %v and %t", c, got, ranDefault)
		}
	}
}

func TestHistoriesBeginUntilTheTimeIsUsed(t *testing.T) {
	for text, want := range map[string]int{"2m": 6, "1ns": 1} {
		t.Setenv(budgetVariable, text)
		synctest.Test(t, func(t *testing.T) {
			b, err := Histories{Count: 100, Parts: 2}.readBudget()
			got := 0
			for range b.seeds(nil) {
				got++
				time.Sleep(10 * time.Second)
			}
			if err != nil || got != want {
				t.Errorf("%s gives %d histories, want %d: %v", text, got, want, err)
			}
		})
	}
}

func TestWorkersRunAtOnce(t *testing.T) {
	t.Setenv(budgetVariable, "")
	var begun sync.WaitGroup
	begun.Add(3)
	Histories{Count: 3, Workers: 3}.Run(t, func(*testing.T, uint64) {
		begun.Done()
		begun.Wait()
	})
}

func TestBadBudgetIsRefused(t *testing.T) {
	for _, text := range []string{"0", "-1", "0s", "-2m", "long"} {
		t.Setenv(budgetVariable, text)
		if _, err := (Histories{Count: 1}).readBudget(); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestReplayNamesOneHistory(t *testing.T) {
	got := replayCommand("TestSim/6+2", 367)
	if !strings.HasPrefix(got, "WEEDTEST_SEED=367 WEEDTEST_BUDGET=1 go test ") || !strings.Contains(got, ` -run '^TestSim$/^6\+2$' ./internal/test/seeded`) {
		t.Error(got)
	}
}
