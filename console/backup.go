package console

import (
	"time"

	"weed/internal/text/amount"
	"weed/internal/wire"
)

// showBackup says how old the last good point is.
func (v *clusterVisit) showBackup(b wire.BackupStatus, now time.Time) {
	shown, age := fact{"Last backup", "none", "weed backup -all saves the whole store."}, now.Sub(time.Unix(b.Time, 0))
	if b.Time != 0 {
		shown = fact{"Last backup", amount.Age(age) + " ago", time.Unix(b.Time, 0).UTC().Format(time.DateTime) + " UTC"}
	}
	v.Cluster = append(v.Cluster, shown)
}
