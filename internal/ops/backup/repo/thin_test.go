package repo

import (
	"slices"
	"testing"
	"time"

	"weed/internal/ops/backup/target"
)

func TestAnIncompletePointTakesThePlaceOfNoGoodPoint(t *testing.T) {
	ctx, r := t.Context(), &Repo{Target: target.Dir(t.TempDir())}
	var runs, left []string
	for _, loss := range []string{"", "", "lost", "lost", ""} {
		run := must(r.Begin(ctx, "000102030405060708090a0b0c0d0e0f", false))
		run.Draft.Time, run.Draft.Loss = time.Now().Add(time.Duration(len(runs))*time.Minute), loss
		check(t, run.Publish(ctx))
		runs = append(runs, run.ID)
	}
	must(r.Thin(ctx, Keep{"": 2}, time.Now().Add(time.Hour)))
	for _, e := range must(r.Points(ctx)) {
		left = append(left, e.Run)
	}
	if !slices.Equal(left, []string{runs[1], runs[3], runs[4]}) {
		t.Errorf("%v are left of %v", left, runs)
	}
}

func TestAnUnauditedPointTakesThePlaceOfNoCompletePoint(t *testing.T) {
	ctx, r := t.Context(), &Repo{Target: target.Dir(t.TempDir())}
	var runs, left []string
	for _, audited := range []bool{false, true, true, false, true} {
		run := must(r.Begin(ctx, "000102030405060708090a0b0c0d0e0f", false))
		run.Draft.Time, run.Draft.Complete = time.Now().Add(time.Duration(len(runs))*time.Minute), audited
		check(t, run.Publish(ctx))
		runs = append(runs, run.ID)
	}
	must(r.Thin(ctx, Keep{"": 2}, time.Now().Add(time.Hour)))
	for _, e := range must(r.Points(ctx)) {
		left = append(left, e.Run)
	}
	if !slices.Equal(left, runs[2:]) {
		t.Errorf("%v are left of %v", left, runs)
	}
}
