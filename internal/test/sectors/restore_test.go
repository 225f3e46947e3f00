package sectors

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"weed/internal/disk/vfs"
	"weed/internal/ops/backup"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
)

func TestRepeatedRestoreSendsALostVolumeAgain(t *testing.T) {
	old, _ := newCluster(t, 1)
	ids := old.fill(2, "000", fewWrites)
	to := &repo.Repo{Target: target.Dir(t.TempDir())}
	saved, err := old.forBackups().Backup(t.Context(), to, backup.Options{})
	must(t, err)
	for name, fail := range map[string]func(*server){
		"its server stops": func(s *server) { s.stop() },
		"its disk dies":    func(s *server) { s.disk.SetFault(func(vfs.Op) error { return syscall.EIO }) },
	} {
		t.Run(name, func(t *testing.T) {
			c, s := newCluster(t, 1)
			source := &backup.Source{Repo: to, Point: saved.Point, Warn: func(text string) { t.Log(text) }}
			must(t, source.RestoreCluster(t.Context(), c.forBackups()))
			other := c.addServer()
			fail(s[0])
			must(t, source.RestoreCluster(t.Context(), c.forBackups()))
			for _, id := range ids {
				c.want[id] = latest(fewWrites)
				if lost, err := c.readAll(other, id); err != nil || len(lost) > 0 {
					t.Errorf("volume %d lacks the keys %v, %v", id, lost, err)
				}
			}
		})
	}
}

// The disk dies when the masters have just begun the second copy.
func TestRestoreOutlivesTheSourceOfItsCopies(t *testing.T) {
	old, _ := newCluster(t, 2)
	old.fill(1, "001", fewWrites)
	to := &repo.Repo{Target: target.Dir(t.TempDir())}
	saved, err := old.forBackups().Backup(t.Context(), to, backup.Options{})
	must(t, err)
	t.Run("restore", func(t *testing.T) {
		c, servers := newCluster(t, 3)
		var first atomic.Pointer[server]
		var dead, sentAgain atomic.Bool
		for _, s := range servers {
			s.disk.SetFault(func(op vfs.Op) error {
				if op.Kind == vfs.OpWrite && strings.Contains(op.Path, ".dat") && !first.CompareAndSwap(nil, s) && first.Load() != s {
					dead.Store(true)
				}
				if dead.Load() && first.Load() == s {
					return syscall.EIO
				}
				return nil
			})
		}
		source := &backup.Source{Repo: to, Point: saved.Point, Warn: func(text string) {
			t.Log(text)
			sentAgain.Store(true)
		}}
		if must(t, source.RestoreCluster(t.Context(), c.forBackups())); !sentAgain.Load() {
			t.Error("no volume was sent again")
		}
		c.want = old.want
		c.awaitWhole()
	})
}
