package volume

import (
	"encoding/json"
	"errors"
	"testing"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/wire"
	"weed/replication"
	"weed/storage"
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

// truncatedAt returns an image of a disk whose volume 3 ends at an offset.
func truncatedAt(t *testing.T, disk *vfs.Mem, end int64) *vfs.Mem {
	disk = disk.Image(vfs.LoseNothing, nil)
	store, err := storage.OpenStore(disk, []storage.Directory{{Path: "/data", MaxVolumes: 1}}, storage.Config{})
	if err != nil {
		t.Fatal(err)
	}
	v, _ := store.Volume(3)
	if err := errors.Join(v.Log().Truncate(end), store.Close()); err != nil {
		t.Fatal(err)
	}
	return disk
}

// saveHistory gives volume 3 the history that a group would have written.
func (n *node) saveHistory(history ...replication.Era) {
	v, _ := n.node.Store.Volume(3)
	self := replication.Server(n.node.Self.Name)
	alone := replication.Config{Epoch: history[len(history)-1].Epoch, Primary: self, Members: []replication.Server{self}}
	kept, _ := json.Marshal(replication.Durable{Config: alone, History: history})
	if err := v.Log().Save(kept, false); err != nil {
		n.t.Fatal(err)
	}
}

// The volume has gone on from a compacted copy that was only half filled. So its own deletion is below the floor of its origin.
func TestReclaimAfterAHalfFilledCopy(t *testing.T) {
	const late, garbage = "/3,03637037d6", "/3,04637037d6"
	disk := stoppedWith(t, "deleted later")
	n := run(t, onDisk(disk))
	v, _ := n.node.Store.Volume(3)
	half := v.LogLength()
	n.put(late, noise(2000, 1))
	n.put(garbage, "garbage")
	n.do("DELETE", garbage, "").want(202)
	origin, first := n.vacuumNow(3, 0).Origin, replication.Era{Epoch: 1, Start: replication.LogStart}
	half += origin.Skipped
	n.stop()

	n = run(t, onDisk(truncatedAt(t, disk, half)))
	n.do("DELETE", fid, "").want(202)
	n.put("/3,05637037d6", noise(4000, 2))
	n.saveHistory(first, replication.Era{Epoch: 2, Start: half})
	orphan := run(t, onDisk(disk))
	orphan.saveHistory(first)
	has := func(key blob.Key) bool {
		v, ok := n.node.Store.Volume(3)
		if !ok {
			return false
		}
		_, _, err := v.Volume.Get(key, 0x637037d6, nil)
		return err == nil
	}
	if status := n.judge(orphan, wire.CompareOrphan{Reclaim: true}); status.Verdict != wire.OrphanAhead {
		t.Fatalf("the complete copy is %+v", status)
	}
	eventually(t, "the late blob is back", func() bool { return has(3) })
	if has(1) || !has(2) || !has(5) {
		t.Errorf("the deleted blob: %t, the common blob: %t, the new blob: %t", has(1), has(2), has(5))
	}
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
