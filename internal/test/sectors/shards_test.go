package sectors

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/wire"
)

// encode returns a volume with the scheme 2+1 on three servers.
func encode(t *testing.T) (c *cluster, s []*server, id uint32) {
	c, s = newCluster(t, 3)
	id = c.fill(1, "001", workload(80, 900, 900))[0]
	must(t, c.client.SetVolumeErasure(t.Context(), id, "2+1"))
	c.awaitShards(id, "intact", "intact", "intact")
	c.eventually("the coded copies", func() error {
		for _, s := range s {
			if info, err := s.disk.Stat(baseOf(id) + ".dat"); err == nil && info.Size() > 20_000 {
				return fmt.Errorf("%s has a plain copy", s.address)
			}
		}
		return nil
	})
	return c, s, id
}

// awaitShards waits until the shards have these states, in any order.
func (c *cluster) awaitShards(id uint32, want ...string) {
	c.Helper()
	c.eventually("the shards", func() error {
		status, err := c.client.Erasure(c.Context(), id)
		var states []string
		for _, v := range status.Volumes {
			for _, shard := range v.Shards {
				states = append(states, shard.State)
			}
		}
		if slices.Sort(states); !slices.Equal(states, want) {
			return fmt.Errorf("%+v, %w", status, err)
		}
		return nil
	})
}

// shardOn returns the name of a server's shard without its extension.
func (c *cluster) shardOn(s *server) (base string) {
	entries, err := s.disk.ReadDir("/d")
	must(c.T, err)
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), ".shard"); ok {
			base = "/d/" + name
		}
	}
	return base
}

// awaitReadable waits until clients can read all but so many blobs.
func (c *cluster) awaitReadable(id uint32, but int) {
	c.Helper()
	c.eventually("the blobs", func() error {
		volumes, err := c.client.VolumesOf(c.Context(), id)
		if err != nil {
			return err
		}
		var failed []blob.Key
		for key, data := range c.want[id] {
			if status, body := c.ask(&server{address: volumes[0].Primary}, "GET", "/"+fidOf(id, key)); status == 200 && !bytes.Equal(body, data) {
				c.Fatalf("key %d has wrong bytes", key)
			} else if status != 200 && data != nil {
				failed = append(failed, key)
			}
		}
		if len(failed) > but {
			return fmt.Errorf("the keys %v can't be read", failed)
		}
		return nil
	})
}

func TestAllShardsAndHeadsAreDamagedInDifferentPlaces(t *testing.T) {
	c, servers, id := encode(t)
	for i, s := range servers {
		fault{".shard", float64(i) / 2, stays}.strike(t, s.disk, c.shardOn(s))
		if _, err := s.disk.Stat(baseOf(id) + ".dat"); err == nil {
			fault{".dat", float64(i) / 2, heals}.strike(t, s.disk, baseOf(id))
		}
	}
	c.awaitScrubbed(servers...)
	c.awaitShards(id, "intact", "intact", "intact")
	c.awaitReadable(id, 0)
}

func TestShardIsRebuiltAroundALostBlock(t *testing.T) {
	c, s, id := encode(t)
	s[0].stop()
	fault{".shard", 0.5, heals}.strike(t, s[1].disk, c.shardOn(s[1]))
	c.addServer()
	c.awaitShards(id, "damaged", "damaged", "intact")
	// Without the intact shard, every computed byte needs the new shard.
	s[2].disk.SetFault(func(op vfs.Op) error {
		if op.Is("*.shard", vfs.OpRead) {
			return syscall.EIO
		}
		return nil
	})
	c.awaitReadable(id, 12) // one block of each data shard
	s[2].disk.SetFault(nil)
	c.start(s[0])
	c.awaitReadable(id, 0)
}

// The members drop their plain copies after the proof.
func TestProofFailsWithADamagedShard(t *testing.T) {
	c, servers, id := encode(t)
	order := wire.ErasureOrder{Step: wire.StepProve, ID: id, Holders: make([]string, len(servers))}
	for _, s := range servers {
		var held wire.Shards
		must(t, c.client.GetJSON(t.Context(), s.address, wire.PathShards, &held))
		order.Code, order.Holders[held.Shards[0].Number] = held.Shards[0].Code, s.address
	}
	prove := func() (failure string) {
		for {
			var status wire.ErasureStatus
			if must(t, c.client.PostJSON(t.Context(), servers[0].address, wire.PathErasure, order, &status)); !status.Running {
				return status.Error
			}
		}
	}
	if failure := prove(); failure != "" {
		t.Fatal(failure)
	}
	for _, s := range servers { // in the same place, so that no repair is faster than the proof
		fault{".shard", 0.5, wrongBytes}.strike(t, s.disk, c.shardOn(s))
	}
	if prove() == "" {
		t.Error("the proof reports success")
	}
}
