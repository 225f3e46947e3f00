package console

import (
	"time"

	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

// backupFact says how old the last good point is.
func backupFact(b wire.BackupStatus, now time.Time) fact {
	if b.Time == 0 {
		return fact{Name: "Last backup", Value: "none"}
	}
	return fact{"Last backup", problems.BackupAge(b, now), moment(time.Unix(b.Time, 0)).Text}
}
