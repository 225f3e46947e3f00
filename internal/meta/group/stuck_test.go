package group

import (
	"context"
	"net"
	"path/filepath"
	"testing"

	"weed/internal/meta/kv/boltkv"
	"weed/internal/test/lostreply"
)

func TestLostReplyAfterATransfer(t *testing.T) {
	members, loss := newMembers(t, 3), &lostreply.AfterSnapshot{}
	away := members[2]
	for _, m := range members {
		m.cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := m.dial(ctx, address)
			if err == nil && address == away.cfg.Address {
				conn = loss.Wrap(conn)
			}
			return conn, err
		}
		m.start()
	}
	c := members[0].client()
	putFiles(t, c, 0, 1)
	awaitWhole(t, members)
	// After a restart no leader keeps its log for the member that is away.
	for _, m := range members {
		if err := m.stop(); err != nil {
			t.Fatal(err)
		}
	}
	members[0].start()
	members[1].start()
	c, files := members[0].client(), 1
	await(t, "the log is cut", func() error {
		putFiles(t, c, files, files+5)
		files += 5
		for _, m := range members[:2] {
			if first, _ := filepath.Glob(filepath.Join(m.cfg.Dir, boltkv.GroupDir, "log-0000000000000001-*")); len(first) > 0 {
				return is(false)
			}
		}
		return nil
	})
	term := members[0].replica().raft.Term()
	away.start()
	await(t, "the reply is lost", func() error {
		putFiles(t, c, files, files+1)
		files++
		return is(loss.Lost.Load())
	})
	putFiles(t, c, files, files+1)
	awaitWhole(t, members)
	wantFilesAt(t, away, files+1)
	if n := loss.Snapshots.Load(); n > 1 && members[0].replica().raft.Term() == term { // a new leader may send another snapshot
		t.Errorf("%d snapshots were sent", n)
	}
}
