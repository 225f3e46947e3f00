package backup

import (
	"testing"

	"weed/internal/wire"
)

func TestOneRunAtATime(t *testing.T) {
	var runs Runs
	first := runs.Start()
	if second := runs.Start(); first.Joined || !second.Joined || second.ID != first.ID {
		t.Errorf("%+v, then %+v", first, second)
	}
	runs.end(wire.BackupRun{Failure: "full"})
	if next := runs.Start(); next.Joined || next.ID == first.ID {
		t.Errorf("after the end: %+v", next)
	}
	if run, ok := runs.Find(first.ID); !ok || run.Running || run.Failure != "full" {
		t.Errorf("the outcome: %+v", run)
	}
	for range keptRuns {
		runs.end(wire.BackupRun{})
		runs.Start()
	}
	if _, ok := runs.Find(first.ID); ok {
		t.Error("all runs are kept")
	}
}
