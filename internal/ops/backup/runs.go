package backup

import (
	"crypto/rand"
	"slices"
	"sync"

	"weed/internal/wire"
)

// keptRuns is more than one, because the next run may begin before a caller has asked for the outcome.
const keptRuns = 16

// Runs are the latest backups of a Schedule. At most one is running, and that one is the last.
type Runs struct {
	mu  sync.Mutex
	all []wire.BackupRun
}

// Start implements wire.BackupRunner. Schedule.Run does the work.
func (r *Runs) Start() wire.BackupRun {
	r.mu.Lock()
	defer r.mu.Unlock()
	if run := r.current(); run != nil {
		return wire.BackupRun{ID: run.ID, Running: true, Joined: true}
	}
	run := wire.BackupRun{ID: rand.Text(), Running: true}
	r.all = append(r.all[max(0, len(r.all)+1-keptRuns):], run)
	return run
}

// Find implements wire.BackupRunner.
func (r *Runs) Find(id string) (wire.BackupRun, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.IndexFunc(r.all, func(run wire.BackupRun) bool { return run.ID == id }); i >= 0 {
		return r.all[i], true
	}
	return wire.BackupRun{}, false
}

func (r *Runs) current() *wire.BackupRun {
	if n := len(r.all); n > 0 && r.all[n-1].Running {
		return &r.all[n-1]
	}
	return nil
}

func (r *Runs) isStarted() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current() != nil
}

// end records the outcome of the started run, if there is one.
func (r *Runs) end(outcome wire.BackupRun) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if run := r.current(); run != nil {
		outcome.ID = run.ID
		*run = outcome
	}
}

func outcomeOf(result *Result, err error) wire.BackupRun {
	run := wire.BackupRun{Failure: joinProblems(err, result.Tampered), Warning: joinProblems(nil, result.Unreadable, result.Unprotected)}
	if p := result.Point; p != nil {
		run.Time, run.Bytes, run.Added = p.Time.Unix(), p.Bytes(), p.Added
	}
	return run
}
