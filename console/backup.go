package console

import (
	"time"

	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

// showBackup says how old the last good point is.
func (v *clusterVisit) showBackup(b wire.BackupStatus, now time.Time) {
	shown := fact{"Last backup", "none", "weed backup -all saves the whole store."}
	if b.Time != 0 {
		shown = fact{"Last backup", problems.BackupAge(b, now), time.Unix(b.Time, 0).UTC().Format(time.DateTime) + " UTC"}
	}
	v.Cluster = append(v.Cluster, shown)
}
