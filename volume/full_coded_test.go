package volume

import (
	"slices"
	"testing"

	"weed/internal/wire"
	"weed/storage/upkeep"
)

func TestFullCodedVolumeTakesAssignedAndDeletedFileIDs(t *testing.T) {
	n := start(t, nil)
	n.put(fid, noise(20_000, 1))
	v, _ := n.node.Store.Volume(3)
	done, err := v.Compact(upkeep.CompactOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.node.Store.SetSizeLimit(10_000); err != nil {
		t.Fatal(err)
	}
	n.do("PUT", fid+"_1", "assigned").want(503)

	step := func(step wire.ErasureStep, number int) {
		t.Helper()
		self := n.node.Self.Name
		if failure := n.step(wire.ErasureOrder{Step: step, Number: number, Code: 9, Data: 2, Parity: 1, Floor: done.Origin.Floor,
			Revision: done.Revision, Source: self, Holders: slices.Repeat([]string{self}, 3)}); failure != "" {
			t.Fatalf("%s: %s", step, failure)
		}
	}
	step(wire.StepPlan, 0)
	for number := range 3 {
		step(wire.StepBuild, number)
	}
	step(wire.StepUse, 0)

	n.put(fid+"_1", "assigned")
	n.do("DELETE", fid, "").want(202)
	n.put(fid, "again")
	n.get(fid + "_1").want(200).is("assigned")
	n.get(fid).want(200).is("again")
}
