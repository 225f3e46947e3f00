package console

import (
	"fmt"
	"time"

	"weed/internal/wire"
)

// lateAfter is added to two intervals before a backup counts as late. The alert uses the same rule.
const lateAfter = 10 * time.Minute

// showBackup says how old the last good point is.
func (v *clusterVisit) showBackup(b wire.BackupStatus, now time.Time) {
	shown, age := fact{"Last backup", "none", "weed backup -all saves the whole store."}, now.Sub(time.Unix(b.Time, 0))
	if b.Time != 0 {
		shown = fact{"Last backup", roughly(age) + " ago", time.Unix(b.Time, 0).UTC().Format(time.DateTime) + " UTC"}
	}
	v.Cluster = append(v.Cluster, shown)
}

// backupFindings warns about a backup that has failed or is late.
func backupFindings(b wire.BackupStatus, now time.Time) []finding {
	switch age := now.Sub(time.Unix(b.Time, 0)); {
	case b.Failure != "":
		return []finding{{Level: warning, What: "The last backup has reported a problem.", Then: b.Failure}}
	case b.Time != 0 && age > 2*time.Duration(b.IntervalSeconds)*time.Second+lateAfter:
		return []finding{{Level: warning, What: "The last good backup is " + roughly(age) + " old.", Then: "Run weed backup -all, or read the log of the leading master."}}
	}
	return nil
}

// roughly returns an age in the largest unit that fits twice.
func roughly(age time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case age >= 2*day:
		return fmt.Sprintf("%d days", age/day)
	case age >= 2*time.Hour:
		return fmt.Sprintf("%d hours", age/time.Hour)
	case age >= 2*time.Minute:
		return fmt.Sprintf("%d minutes", age/time.Minute)
	case age >= 2*time.Second:
		return fmt.Sprintf("%d seconds", age/time.Second)
	}
	return "a second"
}
