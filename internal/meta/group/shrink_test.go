package group

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/meta/kv"
	"weed/internal/meta/kv/boltkv"
)

// setBodies sets 6 MiB of rows through the leader, or deletes them if value is nil.
func setBodies(t *testing.T, members []*testMember, value []byte) {
	t.Helper()
	for batch := range 10 {
		await(t, "rows are changed", func() error {
			leader, _ := leaderOf(t, members)
			return leader.replica().machine.files.Load().Update(t.Context(), kv.Cost{}, func(txn kv.Txn) error {
				for i := range 200 {
					if key := fmt.Sprint(batch, i); value == nil {
						txn.Delete(kv.Bodies, key)
					} else {
						txn.Put(kv.Bodies, key, value)
					}
				}
				return nil
			})
		})
	}
}

func logBytesOf(m *testMember) (sum int64) {
	names, _ := filepath.Glob(filepath.Join(m.cfg.Dir, boltkv.GroupDir, "log-*"))
	for _, name := range names {
		if info, err := os.Stat(name); err == nil {
			sum += info.Size()
		}
	}
	return sum
}

func TestAllMembersShrinkOnceTheGroupIsWhole(t *testing.T) {
	const keepBytes, shrunk = 8 << 20, "has shrunk"
	members := newMembers(t, 3)
	for _, m := range members {
		m.cfg.KeepBytes = keepBytes
		m.start()
	}
	s := members[0].client()
	putFiles(t, s, 0, 10)
	setBodies(t, members, make([]byte, 3000))
	awaitWhole(t, members)
	for _, m := range members {
		if err := m.replica().machine.Sync(); err != nil {
			t.Fatal(err)
		}
	}
	if err := members[2].stop(); err != nil {
		t.Fatal(err)
	}
	setBodies(t, members[:2], nil)
	for _, m := range members[:2] {
		await(t, "a member waits for its turn", func() error { return is(strings.Contains(m.logged(), "can't shrink yet")) })
		if strings.Contains(m.logged(), shrunk) {
			t.Fatal("a member has shrunk its file while another member was missing")
		}
	}
	members[2].start()
	for _, m := range members {
		await(t, "a member has given its space back", func() error {
			return is(m.replica().machine.size() > 0 && m.replica().machine.size() < 1<<20 && logBytesOf(m) < keepBytes/2)
		})
	}
	putFiles(t, s, 10, 20)
	awaitWhole(t, members)
	for _, m := range members {
		wantFilesAt(t, m, 20)
	}
}

func TestOneMemberHasTheTurn(t *testing.T) {
	members := startMembers(t, 3)
	awaitWhole(t, members)
	await(t, "the first member gets the turn, and the others are refused for that reason", func() error {
		if err := members[0].replica().raft.TakeTurn(t.Context()); err != nil {
			return err
		}
		for _, m := range members[1:] {
			if err := m.replica().raft.TakeTurn(t.Context()); err == nil || !strings.Contains(err.Error(), "another member has the turn") {
				return fmt.Errorf("%s gets the response %v", m.cfg.Address, err)
			}
		}
		return nil
	})
	await(t, "the turn passes on", func() error { return is(members[1].replica().takeTurn(t.Context())) })
}
