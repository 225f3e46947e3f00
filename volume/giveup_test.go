package volume

import (
	"errors"
	"slices"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/storage"
	"weed/storage/upkeep"
	"weed/volume/internal/heal"
	"weed/volume/internal/scrub"
)

// step runs a step for volume 3 to its end, and returns its error.
func (n *node) step(order wire.ErasureOrder) string {
	n.t.Helper()
	order.ID = 3
	for {
		var status wire.ErasureStatus
		if n.order(wire.PathErasure, order).want(200).json(&status); !status.Running {
			return status.Error
		}
	}
}

func TestBlobThatAnotherCopyHasIsNotGivenUp(t *testing.T) {
	p := pairUpWith(t, "", func(_ int, c *Config) { c.Lease = 3 * time.Second })
	content := noise(3000, 1)
	p.nodes[0].put(fid, content)
	p.same()
	v, _ := p.nodes[0].node.Store.Volume(3)
	if _, err := v.Snapshot(); err != nil { // only a record that is in the index file can count as lost
		t.Fatal(err)
	}
	flip(t, p.dat(0), content)
	if failure := p.nodes[0].step(wire.ErasureOrder{Step: wire.StepGiveUpDamaged}); failure != "" {
		t.Error(failure)
	}
	p.nodes[0].get(fid).want(200).is(content)
}

func TestCopyGivesUpOnlyWhatItsShardsHaveOrHaveLost(t *testing.T) {
	n := run(t, onDisk(stoppedWith(t, "first")))
	v, _ := n.node.Store.Volume(3)
	done, err := v.Compact(upkeep.CompactOptions{})
	if err != nil {
		t.Fatal(err)
	}
	do := func(step wire.ErasureStep, number int, succeeds bool) {
		t.Helper()
		failure := n.step(wire.ErasureOrder{Step: step, Number: number, Code: 9, Data: 2, Parity: 1, Floor: done.Origin.Floor, Revision: done.Revision,
			Source: n.node.Self.Name, Holders: slices.Repeat([]string{n.node.Self.Name}, 3)})
		if n.get(fid).want(200).is("first"); (failure == "") != succeeds {
			t.Fatalf("%s says %q", step, failure)
		}
	}
	do(wire.StepPlan, 0, true)
	if n.step(wire.ErasureOrder{Step: wire.StepUse, Code: 9}) == "" {
		t.Error("the copy uses shards without holders")
	}
	for number := range 3 {
		do(wire.StepUse, 0, false)
		do(wire.StepBuild, number, true)
	}
	do(wire.StepUse, 0, true)
	do(wire.StepGiveUp, 0, true)
}

func TestDeleteAfterDamageNeedsALostBlobItsCookieAndNoPrecondition(t *testing.T) {
	disk := stoppedWith(t, "first")
	n := run(t, onDisk(disk))
	corrupt(t, disk, inFirstKey)
	n.do("DELETE", "/3,01deadbeef", "").want(500)
	n.do("DELETE", fid, "", "If-Match", `"another version"`).want(500)
	corrupt(t, disk, inFirstKey) // the disk reads well again

	v, _ := n.node.Store.Volume(3)
	var p blob.Path
	p.Volume, p.Key, p.Cookie = 3, 1, 0x637037d6
	healer, _ := heal.New(n.node, scrub.Config{})
	if err := healer.DeleteLost(v, &p, storage.ErrCorrupt); !errors.Is(err, storage.ErrCorrupt) {
		t.Errorf("a blob that can be read again: %v", err)
	}
	n.get(fid).want(200).is("first")
}
