package node

import (
	"path/filepath"
	"testing"
	"time"

	"weed/internal/wire"
)

func TestABackupOfTheFutureHidesNoLaterOne(t *testing.T) {
	b, now := Backups{path: filepath.Join(t.TempDir(), "backup.json")}, time.Now()
	for _, at := range []time.Time{now.AddDate(10, 0, 0), now, now.Add(-time.Hour)} {
		if err := b.Note(wire.BackupStatus{Time: at.Unix()}); err != nil {
			t.Fatal(err)
		}
	}
	if got := b.Status().Time; got != now.Unix() {
		t.Errorf("the last backup is of %v", time.Unix(got, 0))
	}
}
