package volume

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"weed/internal/disk/vfs"
	"weed/internal/wire"
	"weed/storage"
	"weed/storage/upkeep"
)

// columnStep runs a step for the first column of 2+1 to its end.
func (n *node) columnStep(step wire.ColumnStep, epoch uint64, change func(*wire.ColumnCommand)) wire.ColumnStatus {
	c := wire.ColumnCommand{Step: step, ID: firstColumn, Column: columnOf(2, 1, epoch, wire.ColumnFormer)}
	for change(&c); ; {
		if status := n.columns.Request(c); !status.Running {
			return status
		}
	}
}

func (n *node) release(epoch uint64, members ...string) wire.ColumnStatus {
	return n.columnStep(wire.StepRelease, epoch, func(c *wire.ColumnCommand) { c.Twins.Members = members })
}

func TestColumnBecomesAVolumeOnlyVerified(t *testing.T) {
	s, disk := newTestSet(t, 2, 1, 3), vfs.NewMem()
	n := s.serve(disk)
	s.close()
	twin := s.step(n, wire.StepTwin, 0, 2)
	s.ends(twin, "")
	s.ends(s.step(n, wire.StepTwin, 0, 2), "higher epoch")
	s.ends(s.step(n, wire.StepRebuild, 0, 2), "higher epoch")
	s.ends(s.step(n, wire.StepComplete, 0, 2), "replacing")
	n.do("DELETE", s.stripes[0].path(0), "", wire.HeaderColumn, "2").want(503)
	for second, same := range []bool{true, false} { // each clone replaces a column
		clone := s.nodes[0].columnStep(wire.StepClone, uint64(2+second), func(c *wire.ColumnCommand) {
			c.Sources, c.Twins.Second = []wire.ColumnSource{{ID: firstColumn, Server: n.addr, Epoch: 2, Former: true}}, int64(second)
		})
		if s.ends(clone, ""); clone.Sum == twin.Sum != same {
			t.Errorf("the twin has the sum %x, and the clone of second %d has %x", twin.Sum, second, clone.Sum)
		}
	}
	v, _ := n.node.Volume(firstColumn)
	if b, err := v.OpenFragment(1); err != nil || b.LastModified != 0 {
		t.Errorf("a twin's record has its server's time: %v", err)
	}

	self := n.node.Self.Name
	s.ends(s.step(n, wire.StepVerify, 0, 1), "does not have that column")
	s.ends(s.step(s.serve(vfs.NewMem()), wire.StepVerify, 0, 1), "does not have that column")
	s.ends(n.release(2, "other"), "members")
	s.ends(n.release(2, self, "other"), "members")
	s.ends(n.release(1, self), "does not have that column")
	s.ends(n.release(2, self), "")
	s.ends(s.step(n, wire.StepVerify, 0, 1), "")
	s.ends(s.step(n, wire.StepRebuild, 0, 3), "no column of this set")
	n.get(wire.PathColumnKeys + "?volumeId=10").want(409)
	n.do("POST", wire.PathColumnSuspect+"?fid="+s.stripes[0].path(0)[1:], "").want(409)
	disk.Corrupt(logOfColumn(0), 1000, 1)
	s.ends(s.step(n, wire.StepVerify, 0, 1), "missing or damaged")
}

func TestColumnRefusesWrongCommands(t *testing.T) {
	s := newTestSet(t, 2, 1, 1)
	n := s.nodes[0]
	s.ends(s.step(n, wire.StepRebuild, 0, 1), "higher epoch")
	s.close()
	s.ends(s.step(n, wire.StepTwin, 0, 1), "higher epoch")
	s.ends(s.step(n, "later", 0, 1), "unknown here")
	for _, step := range []wire.ColumnStep{wire.StepClose, wire.StepReopen, wire.StepComplete} {
		s.ends(s.step(n, step, 0, 2), "does not have that column")
	}
	s.ends(n.columnStep(wire.StepClose, 1, func(c *wire.ColumnCommand) { c.Column.Phase = wire.ColumnOpen }), "can't be closed")
	s.ends(n.columnStep(wire.StepRebuild, 2, func(c *wire.ColumnCommand) { c.Column.Set++ }), "no column of this set")
	s.ends(n.columnStep(wire.StepRebuild, 2, func(c *wire.ColumnCommand) { c.Collection = "other" }), "no column of this set")
	s.ends(s.step(n, wire.StepRebuild, 0, 3), "")
	rebuilt := s.volume(0)
	if s.ends(s.step(n, wire.StepRebuild, 0, 3), ""); s.volume(0) != rebuilt {
		t.Error("a repeated command has replaced a column that takes deletes")
	}
	s.ends(s.step(n, wire.StepClose, 1, 1), "does not have that column")
	n.do("POST", wire.PathColumnSuspect+"?fid="+s.stripes[0].path(1)[1:], "").want(409)
	s.ends(s.step(n, wire.StepComplete, 0, 3, wire.ColumnSource{ID: 99}), "99")
	s.ends(s.step(n, wire.StepRebuild, 0, 2), "higher epoch")
	s.stripes[0].isIn(n, 0, "3")
}

func TestColumnRepairsItselfOnlyOnRecord(t *testing.T) {
	for name, change := range map[string]func(*testSet){
		"another epoch": func(s *testSet) { s.ends(s.step(s.nodes[0], wire.StepRebuild, 0, 2), "") },
		"another set":   func(s *testSet) { s.column.Set++ },
		"former":        func(s *testSet) { s.volume(0).Advance(wire.ColumnFormer) },
	} {
		s := newTestSet(t, 2, 1, 1)
		s.close()
		change(s)
		s.record()
		eventually(t, name+" is refused", func() bool {
			err := s.nodes[0].columns.Repair(s.volume(0), 1)
			return err != nil && strings.Contains(err.Error(), "another column on record")
		})
		if got := s.scrub(0); got.Error != "" {
			t.Errorf("%s: its scrub fails: %s", name, got.Error)
		}
	}
}

func TestColumnKeepsItsGapsWhileAnotherIsSilent(t *testing.T) {
	s := newTestSet(t, 2, 2, 2)
	s.delete(s.stripes[0], 0, 1)
	s.spoil(s.stripes[0], 2)
	for range 2 {
		s.ends(s.step(s.nodes[0], wire.StepComplete, 0, 1), "")
		if gaps := s.nodes[0].columnInfo(0).Gaps; gaps.Lacking != 1 {
			t.Errorf("the gaps are %+v", gaps)
		}
		s.nodes[3].stop()
	}
}

func TestColumnIsRebuiltFromAReadOnlyDiskWithABadSector(t *testing.T) {
	s := newTestSet(t, 2, 1, 5)
	n := s.serve(vfs.NewMem())
	s.spoil(s.stripes[2], 1)
	s.volume(1).SetReadOnly(storage.CauseDisk, true)
	s.ends(s.step(s.nodes[2], wire.StepClose, 2, 1), "")
	s.ends(s.step(n, wire.StepRebuild, 0, 2), "")
	if got := n.columnInfo(0); got.FileCount != 4 || got.Gaps.Lacking != 1 {
		t.Errorf("the column is %+v", got)
	}
}

// No master takes part, so the protection does not depend on what a leader remembers of the missing disk.
func TestTwinWaitsForTheDiskThatARebuildHasReplaced(t *testing.T) {
	s, disk := newTestSet(t, 2, 1, 3), vfs.NewMem()
	live, leaked, away := s.stripes[0], s.stripes[1], s.nodes[0]
	s.close()
	s.delete(live, 1) // as an older snapshot does
	s.ends(s.step(s.serve(disk), wire.StepRebuild, 0, 2), "")
	s.nodes[0] = s.serve(disk.Image(vfs.LoseUnsynced, nil))
	s.nodes[0].do("DELETE", leaked.path(0), "", wire.HeaderColumn, "2").want(202)
	s.delete(leaked, 1)
	s.ends(s.step(s.nodes[0], wire.StepComplete, 0, 2), "")
	s.nodes[0].get(wire.PathColumnKeys + "?volumeId=10&set=77&epoch=2").says(`"skipped":[1,2],"later":[2]`)

	n, rebuilt := s.serve(vfs.NewMem()), wire.ColumnSource{ID: firstColumn, Server: s.nodes[0].addr, Epoch: 2}
	s.ends(s.step(n, wire.StepTwin, 0, 3, rebuilt), "(key 1): bring back")
	s.ends(s.step(n, wire.StepTwin, 0, 4, rebuilt, wire.ColumnSource{ID: firstColumn, Server: away.addr, Epoch: 1, Former: true}), "")
	live.isIn(n, 0, "4")

	s.delete(live, 2) // the operator gives the object up instead, and the leak is no obstacle
	s.ends(s.step(s.serve(vfs.NewMem()), wire.StepTwin, 0, 5, rebuilt), "")
}

// Both parity columns of 2+2 are older snapshots, and both data columns are rebuilt from them while their disks are away.
func TestColumnsFromOlderSnapshotsProveNothingUntilACheck(t *testing.T) {
	s := newTestSet(t, 2, 2, 2)
	s.close()
	s.delete(s.stripes[1], 2, 3)
	source := func(n *node, position int, epoch uint64) wire.ColumnSource {
		return wire.ColumnSource{ID: uint32(firstColumn + position), Server: n.addr, Epoch: epoch, Former: position < 2 && epoch == 1}
	}
	sources, rebuilt := []wire.ColumnSource{source(s.nodes[2], 2, 1), source(s.nodes[3], 3, 1)}, []*node{s.serve(vfs.NewMem()), s.serve(vfs.NewMem())}
	run := func(step wire.ColumnStep, position int, needless ...uint32) wire.ColumnStatus {
		status := rebuilt[position].columnStep(step, 2, func(c *wire.ColumnCommand) {
			c.ID, c.Column = uint32(firstColumn+position), columnOf(2, 2, 2, wire.ColumnClosed)
			c.Sources, c.Needless, c.Short = sources, needless, len(sources) == 2
		})
		s.ends(status, "")
		return status
	}
	for position, n := range rebuilt {
		s.ends(s.step(n, wire.StepDiscard, position, 1), "") // this request waits for the start of the server
		run(wire.StepRebuild, position)
		sources = append(sources, source(n, position, 2))
	}
	sources = append(sources, source(s.nodes[0], 0, 1))
	if got := run(wire.StepComplete, 0); got.Covered != nil {
		t.Error("the first column that returns may be deleted")
	}
	sources = append(sources, source(s.nodes[1], 1, 1))
	for position, n := range rebuilt {
		run(wire.StepComplete, position)
		s.stripes[1].isIn(n, position, "2")
	}
	if run(wire.StepComplete, 0, firstColumn, firstColumn+1); rebuilt[0].columnInfo(0).Gaps != (wire.ColumnGaps{}) {
		t.Error("the doubt outlasts the check")
	}
}

func TestColumnWithADestroyedStripeIsNotWrittenAgain(t *testing.T) {
	s, disk := newTestSet(t, 2, 1, 5), vfs.NewMem()
	n := s.serve(disk)
	s.close()
	// The source does not call this failure damage, so only the first attempt has seen it.
	offset, _ := s.volume(1).OffsetOf(4)
	s.disks[1].SetFault(func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && op.Path == logOfColumn(1) && op.Offset == offset {
			return syscall.ETIMEDOUT
		}
		return nil
	})
	s.ends(s.step(n, wire.StepTwin, 0, 2), "delete the objects that weed check names")
	var touched atomic.Bool
	disk.SetFault(func(op vfs.Op) error {
		touched.CompareAndSwap(false, strings.HasSuffix(op.Path, ".rebuilt"))
		return nil
	})
	if s.ends(s.step(n, wire.StepTwin, 0, 3), "delete the objects"); touched.Load() {
		t.Error("the second attempt has written")
	}
	s.disks[1].SetFault(nil)
	s.ends(s.step(n, wire.StepTwin, 0, 4), "")
}

func TestColumnOnAFullDiskIsRepairedInPlace(t *testing.T) {
	s := newTestSet(t, 2, 1, 9)
	disk, length := s.disks[0], s.volume(0).SizeBytes()
	usage, _ := disk.Usage("/data")
	disk.SetCapacity(usage.TotalBytes - usage.FreeBytes + 100_000)
	s.spoil(s.stripes[1], 0)
	fourth, _ := s.volume(0).OffsetOf(4)
	seventh, _ := s.volume(0).OffsetOf(7)
	disk.Spoil(logOfColumn(0), fourth, vfs.BadSector{}) // two records share it
	scribble(t, disk, logOfColumn(0), seventh-12)       // the time of a record
	s.record()
	eventually(t, "all is repaired", func() bool { return s.scrub(0).Damaged == nil })
	s.awaitGaps(0, wire.ColumnGaps{})

	s.nodes[0].stop()
	s.nodes[0] = s.serve(disk)
	if got := s.scrub(0); got.Damaged != nil || got.Mended != 0 || s.volume(0).SizeBytes() != length {
		t.Errorf("the log has grown by %d bytes, and a scrub ends with %+v", s.volume(0).SizeBytes()-length, got)
	}
	for _, st := range s.stripes {
		st.isIn(s.nodes[0], 0, "1")
	}
	s.delete(s.stripes[0], 0)
	s.ends(s.step(s.nodes[0], wire.StepComplete, 0, 1), "free some space")
}

func TestColumnOnAFullDiskLeavesASectorThatStaysBad(t *testing.T) {
	s := newTestSet(t, 2, 1, 3)
	usage, _ := s.disks[0].Usage("/data")
	s.disks[0].SetCapacity(usage.TotalBytes - usage.FreeBytes + 250_000) // for the fragment, but not for a vacuum
	s.disks[0].Spoil(logOfColumn(0), 20_000, vfs.BadSector{Stays: true})
	s.record()
	eventually(t, "the repair is refused", func() bool { return errors.Is(s.nodes[0].columns.Repair(s.volume(0), 1), upkeep.ErrNotKept) })
	s.disks[0].SetCapacity(64 << 20)
	if err := s.nodes[0].columns.Repair(s.volume(0), 1); err != nil {
		t.Fatal(err)
	}
	s.awaitFragment(s.stripes[0], 0)

	s.spoil(s.stripes[1], 0)
	before := s.volume(0).SizeBytes()
	if s.awaitFragment(s.stripes[1], 0); s.volume(0).SizeBytes() != before {
		t.Error("a sector that heals has cost space")
	}
}

func TestColumnChecksAReportedFragment(t *testing.T) {
	s := newTestSet(t, 2, 1, 1)
	s.disks[0].Corrupt(logOfColumn(0), 1000, 1)
	s.nodes[0].do("POST", wire.PathColumnSuspect+"?fid="+s.stripes[0].path(0)[1:], "").want(200)
	s.awaitGaps(0, wire.ColumnGaps{Lacking: 1})
}

func TestColumnLetsADeleteWinAgainstItsRepair(t *testing.T) {
	s := newTestSet(t, 2, 1, 1)
	s.delete(s.stripes[0], 0)
	meanwhile := sync.OnceFunc(func() { s.nodes[0].do("DELETE", s.stripes[0].path(0), "", wire.HeaderColumn, "1") })
	s.disks[1].SetFault(func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && op.Path == logOfColumn(1) {
			meanwhile()
		}
		return nil
	})
	s.ends(s.step(s.nodes[0], wire.StepComplete, 0, 1), "")
	s.nodes[0].get(s.stripes[0].path(0)).want(404)
}

func TestColumnThatReturnsWithADeletedKeyTellsTheOthers(t *testing.T) {
	s := newTestSet(t, 2, 1, 1)
	s.record()
	for position := range s.nodes {
		s.delete(s.stripes[0], position)
		s.nodes[position].do("POST", wire.PathColumnSuspect+"?fid="+s.stripes[0].path(position)[1:], "").want(200)
		s.awaitFragment(s.stripes[0], position) // so its own comparison is over
	}
	stripeOf(s.column, 9, noise(999, 9)).put(s.nodes[0], 0).want(201)
	s.serve(s.disks[0].Image(vfs.LoseUnsynced, nil))
	s.awaitGaps(1, wire.ColumnGaps{Skipped: 1, SkippedSum: 9})
}
