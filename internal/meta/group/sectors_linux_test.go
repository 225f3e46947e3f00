//go:build integration

package group

import (
	"path/filepath"
	"testing"

	"weed/internal/meta/kv/boltkv"
	"weed/internal/test/loopdisk"
)

func TestMembersWithBadSectorsFetchTheStoreAgain(t *testing.T) {
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	disk, members := loopdisk.NewWithSectors(t, filepath.Join(t.TempDir(), "disk"), "1G"), newMembers(t, 3)
	for _, m := range members {
		m.cfg.Dir = filepath.Join(disk.Dir, m.cfg.Address)
		m.start()
	}
	putFiles(t, members[0].client(), 0, 4)
	awaitWhole(t, members)
	for _, c := range []struct{ role, file string }{
		{"leader", boltkv.FileName},
		{"follower", boltkv.FileName},
		{"stopped", boltkv.FileName},
		{"stopped", "raft/log-*"},
		{"stopped", "raft/state"},
	} {
		t.Log(c)
		m, others := leaderOf(t, members)
		if c.role != "leader" {
			m = others[0]
		}
		repairs := m.running.Load().repairs.Load()
		if c.role == "stopped" {
			if err := m.stop(); err != nil {
				t.Fatal(err)
			}
			repairs = 0
		}
		paths, _ := filepath.Glob(filepath.Join(m.cfg.Dir, c.file))
		await(t, "the member has met the sector", func() error { // a checkpoint may write the page before it is read
			if err := disk.Break(loopdisk.BadSector{Path: paths[0]}); err != nil {
				return err
			}
			if c.role == "stopped" {
				m.start()
				return nil
			}
			return is(m.replica().machine.files.Load().Check(t.Context()) != nil)
		})
		await(t, "the member has started over", func() error { return is(m.running.Load().repairs.Load() > repairs) })
		awaitWhole(t, members)
		wantFilesAt(t, m, 4)
	}
}
