package sectors

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
)

// work is what a server has asked of its disk.
type work struct{ logSyncs, logReads, shardReads, writes atomic.Int64 }

func countWork(servers []*server) []work {
	all := make([]work, len(servers))
	for i, s := range servers {
		s.disk.SetFault(func(op vfs.Op) error {
			switch w := &all[i]; {
			case op.Is("*.dat", vfs.OpSync):
				w.logSyncs.Add(1)
			case op.Is("*.dat", vfs.OpRead):
				w.logReads.Add(int64(op.Len))
			case op.Is("*.shard", vfs.OpRead):
				w.shardReads.Add(int64(op.Len))
			case op.Kind == vfs.OpWrite && !op.Is(".weed.*"):
				w.writes.Add(int64(op.Len))
			}
			return nil
		})
	}
	return all
}

func randomWrite(key blob.Key, size int) write {
	w := write{key: key, data: make([]byte, size)}
	_, _ = rand.NewChaCha8([32]byte{byte(key)}).Read(w.data)
	return w
}

func TestEachCopySyncsOnceForALargeBlob(t *testing.T) {
	c, s := newCluster(t, 3)
	id := c.fill(1, "002", []write{randomWrite(1, 100)})[0]
	// On an overloaded machine the members may change in between, which takes more syncs.
	for attempt := range 5 {
		c.awaitMembers(s...)
		done := countWork(s)
		c.write(id, randomWrite(2, 10<<20))
		syncs := [3]int64{done[0].logSyncs.Load(), done[1].logSyncs.Load(), done[2].logSyncs.Load()}
		if syncs == [3]int64{1, 1, 1} {
			return
		}
		t.Logf("attempt %d: %v", attempt, syncs)
	}
	t.Error("want one sync on each copy")
}

// encodeAndCount encodes a volume of 2 MB with three copies and 5 % garbage. Before that, damage may change the primary's log.
func encodeAndCount(t *testing.T, damage func(primary *server, log string)) []work {
	c, s := newCluster(t, 4)
	var writes []write
	for key := range blob.Key(20) {
		writes = append(writes, randomWrite(key+1, 100_000))
	}
	id := c.fill(1, "002", append(writes, write{key: 7}))[0]
	volumes, err := c.client.VolumesOf(t.Context(), id)
	must(t, err)
	for _, s := range s {
		if s.address == volumes[0].Primary {
			damage(s, baseOf(id)+".dat")
		}
	}
	done := countWork(s)
	must(t, c.client.SetVolumeErasure(t.Context(), id, "2+2"))
	c.eventually("the encoding", func() error {
		status, err := c.client.Erasure(t.Context(), id)
		if err == nil && status.Volumes[0].State != client.ErasureCoded {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
	for _, s := range s {
		s.disk.SetFault(nil)
	}
	c.awaitReadable(id, 0)
	return done
}

// These disks have no page cache, so each parity shard reads the log again. Package erasure tests that a cache saves those reads.
func TestBytesOfAnEncoding(t *testing.T) {
	done := encodeAndCount(t, func(*server, string) {})
	var logs, source, shards, written int64
	for i := range done {
		w := &done[i]
		logs, source, shards, written = logs+w.logReads.Load(), max(source, w.logReads.Load()), shards+w.shardReads.Load(), written+w.writes.Load()
	}
	const form = "the source reads %.0f, the other copies read %.0f, the holders write %.0f, and the proof reads %.0f"
	got := fmt.Sprintf(form, float64(source)/2e6, float64(logs-source)/2e6, float64(written)/2e6, float64(shards)/2e6)
	if want := fmt.Sprintf(form, 4.0, 0.0, 2.0, 2.0); got != want {
		t.Errorf("for each byte, %s; want: %s", got, want)
	}
}

// Only the source reads its log, and no checksum in the log covers a cookie.
func TestOtherCopiesRepairTheSourceOfAnEncoding(t *testing.T) {
	encodeAndCount(t, func(primary *server, log string) { must(t, primary.disk.Corrupt(log, storage.SuperblockSize, 1)) })
}
