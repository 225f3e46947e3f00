package filer

import (
	"cmp"
	"context"
	"time"
)

// risksEvery is the time between two looks at the settings of a database.
const risksEvery = 3 * time.Second

// databaseState is what a storeReporter remembers of a capability.Database.
type databaseState struct {
	risk      string
	risksRead time.Time
	lacksMark bool // the database has failed over, and the store could not be marked as unchecked
}

// lookAtDatabase reports the risks of the store's database, and asks for a check after a failover. After a failure the last results stay.
func (r *storeReporter) lookAtDatabase(ctx context.Context) {
	db, state := r.can.Database, &r.database
	if db == nil {
		return
	}
	if time.Since(state.risksRead) >= risksEvery {
		if risks, err := db.Risks(ctx); err == nil {
			state.risk, state.risksRead = oneLine(cmp.Or(risks...)), time.Now()
		}
	}
	r.report.Risk = state.risk
	timeline, err := db.Timeline(ctx)
	if err != nil {
		return
	}
	// The new primary may have no synchronous standby yet, so the mark can take long. The report must not wait for it.
	marking, cancel := context.WithTimeout(ctx, watchTime/2)
	defer cancel()
	state.lacksMark = r.identity.NoteTimeline(marking, timeline) != nil
}
