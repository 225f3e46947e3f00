package node

import (
	"cmp"
	"encoding/json"
	"time"

	"weed/internal/wire"
	"weed/master/internal/shared"
)

// defaultBackupSeconds is the interval that is assumed for backups that no master runs.
const defaultBackupSeconds = 24 * 60 * 60

// Backups keeps what the masters have heard of backups.
type Backups struct {
	*shared.Table[int, backupReport]
	node *Node
}

// A backupReport is also the content of the file. Releases up to 0.7.0 write no revision.
type backupReport struct {
	wire.BackupStatus
	Revision int64 `json:"revision"`
}

func newBackups(n *Node) Backups {
	return Backups{node: n, Table: shared.NewTable(n.Shared, shared.Kind[int, backupReport]{
		File: "backup.json", Merge: mergeBackups, NotCopied: true,
		Encode: func(_ string, only []backupReport) ([]byte, error) { return json.Marshal(only[0]) },
		Decode: func(file []byte) (string, []backupReport, error) {
			only := make([]backupReport, 1)
			return shared.AnyCluster, only, json.Unmarshal(file, &only[0])
		},
	})}
}

// mergeBackups keeps the later report, with the latest good point of both.
func mergeBackups(own, theirs backupReport) (_ backupReport, changed bool) {
	earlier, later := own, theirs
	if cmp.Or(cmp.Compare(own.Revision, theirs.Revision), cmp.Compare(own.Time, theirs.Time), cmp.Compare(own.Failure, theirs.Failure),
		cmp.Compare(own.IntervalSeconds, theirs.IntervalSeconds)) > 0 {
		earlier, later = theirs, own
	}
	if later.Time == 0 || earlier.Time <= time.Now().Unix() { // a point from a clock that was ahead must not hide all later points
		later.Time = max(later.Time, earlier.Time)
	}
	return later, later != own
}

// Status returns the zero value if no backup is known.
func (b *Backups) Status() wire.BackupStatus {
	last, _ := b.Get(0)
	return last.BackupStatus
}

// Note takes a report. The error is the disk's.
func (b *Backups) Note(report wire.BackupStatus) error {
	last, _ := b.Get(0)
	report.IntervalSeconds = cmp.Or(report.IntervalSeconds, last.IntervalSeconds, defaultBackupSeconds)
	b.Put(backupReport{report, b.node.RevisionAfter(last.Revision)})
	return b.Save()
}
