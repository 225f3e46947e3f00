package node

import (
	"cmp"
	"encoding/json"
	"os"
	"sync"
	"time"

	"weed/internal/wire"
)

// defaultBackupSeconds is the interval that is assumed for backups that no master runs.
const defaultBackupSeconds = 24 * 60 * 60

// Backups keeps what one master has heard of backups. It is not in the Raft log, because a new kind of command would keep a cluster from
// going back to an earlier release.
type Backups struct {
	path string

	mu     sync.Mutex
	status *wire.BackupStatus // nil until the file was read
}

// Status returns the zero value if no backup is known.
func (b *Backups) Status() wire.BackupStatus {
	b.mu.Lock()
	defer b.mu.Unlock()
	return *b.load()
}

func (b *Backups) load() *wire.BackupStatus {
	if b.status == nil {
		b.status = &wire.BackupStatus{}
		if text, err := os.ReadFile(b.path); err == nil {
			_ = json.Unmarshal(text, b.status) // the next backup replaces a damaged file
		}
	}
	return b.status
}

// Note takes a report. The error is the disk's.
func (b *Backups) Note(report wire.BackupStatus) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.load()
	if report.Time != 0 && s.Time > time.Now().Unix() { // a point from a clock that was ahead must not hide all later points
		s.Time = 0
	}
	*s = wire.BackupStatus{Time: max(s.Time, report.Time), IntervalSeconds: cmp.Or(report.IntervalSeconds, s.IntervalSeconds, defaultBackupSeconds),
		Failure: report.Failure}
	text, err := json.Marshal(s)
	if err == nil {
		err = os.WriteFile(b.path, text, 0o600)
	}
	return err
}
