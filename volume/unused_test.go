package volume

import (
	"testing"

	"weed/internal/disk/vfs"
	"weed/internal/wire"
	"weed/storage/upkeep"
)

func (n *node) closeUnused() *answer {
	return n.order(wire.PathVolumeExpire, wire.ExpireVolume{ID: 3, ModifiedAtSecond: wire.NeverWritten})
}

func TestClosedUnusedVolumeAcknowledgesNoWrite(t *testing.T) {
	disk := vfs.NewMem()
	n := start(t, onDisk(disk))
	n.closeUnused().want(200)
	n.do("PUT", fid, "x").want(503)
	restarted := run(t, onDisk(disk.Image(vfs.LoseUnsynced, nil)))
	restarted.do("PUT", fid, "x").want(503)
	restarted.closeUnused().want(200) // for the next leader
}

func TestVolumeThatWasWrittenIsNotUnused(t *testing.T) {
	n := start(t, nil)
	n.put(fid, "x")
	n.closeUnused().want(409)
	n.do("DELETE", fid, "").want(202)
	v, _ := n.node.Store.Volume(3)
	if _, err := v.Compact(upkeep.CompactOptions{}); err != nil {
		t.Fatal(err)
	}
	n.closeUnused().want(409) // the application may still have the file ID
	n.put(fid, "x")
}

func TestOnlyThePrimaryClosesAnUnusedVolume(t *testing.T) {
	p := pairUpWith(t, "", func(int, *Config) {})
	members := []string{p.nodes[0].addr, p.nodes[1].addr}
	for _, n := range p.nodes {
		config := wire.VolumeConfig{ID: 4, Epoch: 1, Copies: 2, Primary: members[0], Members: members}
		n.order(wire.PathVolumeCreate, wire.CreateVolume{ID: 4, Replication: "001", Config: &config}).want(200)
	}
	command := wire.ExpireVolume{ID: 4, ModifiedAtSecond: wire.NeverWritten}
	p.nodes[1].order(wire.PathVolumeExpire, command).want(409)
	eventually(t, "the primary is in sync", func() bool { return p.nodes[0].order(wire.PathVolumeExpire, command).StatusCode == 200 })
	for _, n := range p.nodes {
		n.do("PUT", "/4,01637037d6", "x").want(503)
	}
}
