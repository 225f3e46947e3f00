package node

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
)

func TestABackupOfTheFutureHidesNoLaterOne(t *testing.T) {
	b, now := nodeOf(clusterid.New(), t.TempDir()).Backups, time.Now()
	for _, at := range []time.Time{now.AddDate(10, 0, 0), now, now.Add(-time.Hour)} {
		if err := b.Note(wire.BackupStatus{Time: at.Unix()}); err != nil {
			t.Fatal(err)
		}
	}
	if got := b.Status().Time; got != now.Unix() {
		t.Errorf("the last backup is of %v", time.Unix(got, 0))
	}
}

// One master has a file of 0.7.0. A new master has only heard that the next backup has failed.
func TestFailedBackupKeepsTheLastGoodPoint(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "backup.json"), []byte(`{"time":1000,"intervalSeconds":60}`), 0o600); err != nil {
		t.Fatal(err)
	}
	b := nodeOf(clusterid.New(), dir).Backups
	b.Put(backupReport{wire.BackupStatus{IntervalSeconds: 60, Failure: "full"}, 1})
	if got := b.Status(); got.Time != 1000 || got.Failure != "full" {
		t.Errorf("%+v", got)
	}
}
