package volume

import (
	"encoding/json"
	"testing"

	"weed/internal/disk/vfs"
	"weed/internal/wire"
)

func (n *node) order(path string, order any) *answer {
	n.t.Helper()
	body, _ := json.Marshal(order)
	return n.do("POST", path, string(body))
}

func (n *node) judge(orphan *node, order wire.CompareOrphan) (status wire.OrphanStatus) {
	n.t.Helper()
	order.ID, order.Server = 3, orphan.node.Self.Name
	n.node.Places.Store(&wire.Places{Addresses: map[string]string{order.Server: orphan.addr}})
	n.order(wire.PathOrphanCompare, order).want(200).json(&status)
	return status
}

// stoppedWith returns the disk of a stopped server, whose volume 3 begins with this blob at fid.
func stoppedWith(t *testing.T, content string) *vfs.Mem {
	disk := vfs.NewMem()
	n := start(t, onDisk(disk))
	n.put(fid, content)
	n.put("/3,02637037d6", "second")
	n.stop()
	return disk
}

// Offsets in the first record of a log.
const inFirstKey, inFirstData = 14, 29

func corrupt(t *testing.T, disk *vfs.Mem, offset int64) {
	t.Helper()
	if err := disk.Corrupt("/data/3.dat", offset, 1); err != nil {
		t.Fatal(err)
	}
}

// The masters delete the orphan replica when its reclaim has ended.
func TestReclaimEndsOnlyWhenTheVolumeHasAllBlobs(t *testing.T) {
	disk := stoppedWith(t, "first")
	orphan := run(t, onDisk(disk.Image(vfs.LoseNothing, nil)))
	orphan.put("/3,03637037d6", "only here")
	n := run(t, onDisk(disk))
	eventually(t, "the reclaim ends", func() bool { return !n.judge(orphan, wire.CompareOrphan{Short: true, Reclaim: true}).Running })
	n.get("/3,03637037d6").want(200).is("only here")
}

func TestNoVerdictOnAnOrphanFromADamagedOrIncompleteCopy(t *testing.T) {
	disk := stoppedWith(t, "first")
	corrupt(t, disk, inFirstData)
	orphan, damaged := run(t, onDisk(disk.Image(vfs.LoseNothing, nil))), run(t, onDisk(disk))
	damaged.scrubNow(3)
	if status := damaged.judge(orphan, wire.CompareOrphan{}); status.Verdict != "" {
		t.Errorf("a damaged copy says %+v", status)
	}
	outside := run(t, nil)
	outside.order(wire.PathVolumeCreate, wire.CreateVolume{ID: 3, Replication: "001"}).want(200)
	outside.order(wire.PathOrphanCompare, wire.CompareOrphan{ID: 3, Server: orphan.addr}).want(503)
}

// An orphan replica may have another version of a blob at the same place.
func TestOrphanRepairsNoRecordWithoutAChecksum(t *testing.T) {
	disk, orphan := stoppedWith(t, "right"), run(t, onDisk(stoppedWith(t, "wrong")))
	if err := disk.Remove("/data/3.crc"); err != nil {
		t.Fatal(err)
	}
	corrupt(t, disk, inFirstData)
	n := run(t, onDisk(disk))
	n.scrubNow(3)
	n.judge(orphan, wire.CompareOrphan{})
	n.get(fid).want(500)
}
