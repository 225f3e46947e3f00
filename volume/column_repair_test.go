package volume

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/storage/upkeep"
)

// testSet is a set with a server for each column. Its master knows the set only after record.
type testSet struct {
	t       *testing.T
	master  *fakeMaster
	column  wire.Column
	nodes   []*node
	disks   []*vfs.Mem
	stripes []testStripe
}

func newTestSet(t *testing.T, data, parity uint8, stripes int) *testSet {
	s := &testSet{t: t, master: newFakeMaster(t), column: columnOf(data, parity, 1, wire.ColumnOpen)}
	for i := range int(data + parity) {
		s.disks = append(s.disks, vfs.NewMem())
		s.nodes = append(s.nodes, s.serve(s.disks[i]))
		s.nodes[i].postJSON(wire.PathVolumeCreate, wire.CreateVolume{ID: uint32(firstColumn + i), Column: s.column}).want(200)
	}
	for key := 1; key <= stripes; key++ {
		s.stripes = append(s.stripes, stripeOf(s.column, blob.Key(key), noise(int(data)*70_000+key, uint32(key))))
	}
	for i, n := range s.nodes {
		for j := range s.stripes { // each column has another order
			s.stripes[(i+j)%stripes].put(n, i).want(201)
		}
	}
	return s
}

func (s *testSet) serve(disk *vfs.Mem) *node {
	return run(s.t, func(c *Config) {
		c.FS, c.Masters, c.Pulse, c.Fsync, c.URL = disk, []string{s.master.addr()}, 50*time.Millisecond, storage.SyncAlways, "this:1"
	})
}

func (s *testSet) record() {
	set := &wire.SetLocation{Set: s.column.Set, First: firstColumn, Data: int(s.column.Data), Parity: int(s.column.Parity)}
	for _, n := range s.nodes {
		set.Columns = append(set.Columns, wire.ColumnLocation{URL: n.addr, Epoch: 1})
	}
	s.master.mu.Lock()
	defer s.master.mu.Unlock()
	s.master.set = set
}

// step runs a step to its end, with the other columns of the first epoch and some more as its sources.
func (s *testSet) step(n *node, step wire.ColumnStep, position int, epoch uint64, more ...wire.ColumnSource) wire.ColumnStatus {
	command := wire.ColumnCommand{Step: step, ID: uint32(firstColumn + position), Sources: more,
		Column: columnOf(s.column.Data, s.column.Parity, epoch, wire.ColumnClosed)}
	for i, other := range s.nodes {
		if i != position {
			command.Sources = append(command.Sources, wire.ColumnSource{ID: uint32(firstColumn + i), Server: other.addr, Epoch: 1})
		}
	}
	for {
		var status wire.ColumnStatus
		if n.postJSON(wire.PathColumn, command).want(200).json(&status); !status.Running {
			return status
		}
	}
}

// ends checks the error of a step: "" wants none.
func (s *testSet) ends(status wire.ColumnStatus, with string) {
	s.t.Helper()
	if !strings.Contains(status.Error, with) || with == "" && status.Error != "" {
		s.t.Fatalf("the step ends with %q, want %q", status.Error, with)
	}
}

func (s *testSet) close() {
	for i, n := range s.nodes {
		s.ends(s.step(n, wire.StepClose, i, 1), "")
	}
}

func (s *testSet) delete(st testStripe, positions ...int) {
	for _, i := range positions {
		s.nodes[i].do("DELETE", st.path(i), "", wire.HeaderColumn, "1").want(202)
	}
}

func (s *testSet) volume(position int) *replica.Volume {
	v, _ := s.nodes[position].node.Volume(blob.VolumeID(firstColumn + position))
	return v
}

func logOfColumn(position int) string { return fmt.Sprintf("/data/%d.dat", firstColumn+position) }

func (s *testSet) spoil(st testStripe, position int) {
	s.volume(position).Snapshot() // it completes the index file, without which no record counts as lost
	offset, _ := s.volume(position).OffsetOf(st.key)
	s.disks[position].Spoil(logOfColumn(position), offset+20_000, vfs.BadSector{})
}

func (s *testSet) awaitFragment(st testStripe, position int) {
	s.t.Helper()
	eventually(s.t, "the fragment is repaired", func() bool { return s.nodes[position].get(st.path(position)).StatusCode == 200 })
	st.isIn(s.nodes[position], position, "1")
}

func (s *testSet) awaitGaps(position int, want wire.ColumnGaps) {
	s.t.Helper()
	eventually(s.t, fmt.Sprint("the gaps are ", want), func() bool { return s.nodes[position].columnInfo(position).Gaps == want })
}

func (s *testSet) scrub(position int) wire.VolumeScrub {
	for method := "POST"; ; method = "GET" {
		var status wire.ScrubStatus
		if s.nodes[position].do(method, wire.PathVolumeScrub, "").want(200).json(&status); !status.Volumes[0].Pending {
			return status.Volumes[0]
		}
	}
}

func TestColumnIsRebuiltDespiteBadSectorsDeletesAndVacuums(t *testing.T) {
	s, disk := newTestSet(t, 6, 2, 8), vfs.NewMem()
	n := s.serve(disk)
	s.ends(s.step(n, wire.StepRebuild, 5, 2), "0 closed columns")
	s.close()
	stripeOf(s.column, 99, noise(999, 1)).put(s.nodes[0], 0).want(503).has(wire.HeaderRefusal, string(wire.RefusedVolumeFull))
	s.nodes[5].stop()
	for i := range 3 {
		s.spoil(s.stripes[i], i)
	}
	s.delete(s.stripes[6], 0, 1, 2)
	meanwhile := sync.OnceFunc(func() {
		s.delete(s.stripes[7], 0, 1, 2, 3, 4, 6, 7)
		if _, err := s.nodes[3].node.Store.Compact(s.volume(3), upkeep.CompactOptions{}); err != nil {
			t.Error(err)
		}
		n.get(s.stripes[0].path(5), wire.HeaderColumn, "2").want(409)
	})
	disk.SetFault(func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && op.Offset > 8 && strings.Contains(op.Path, ".dat") {
			meanwhile()
		}
		return nil
	})
	for range 2 {
		s.ends(s.step(n, wire.StepRebuild, 5, 2), "")
	}
	n = s.serve(disk.Image(vfs.LoseUnsynced, nil))
	for _, st := range s.stripes[:6] {
		st.isIn(n, 5, "2")
	}
	if got := n.columnInfo(5); got.FileCount != 6 || got.Gaps.Skipped != 1 || got.Gaps.Lacking != 0 || got.Column != columnOf(6, 2, 2, wire.ColumnClosed) {
		t.Errorf("after a power cut the column is %+v", got)
	}
}

func TestFormerColumnDeletesButConfirmsNothing(t *testing.T) {
	s := newTestSet(t, 2, 1, 3)
	n := s.nodes[0]
	n.postJSON(wire.PathColumn, wire.ColumnCommand{Step: wire.StepClose, ID: firstColumn, Column: columnOf(2, 1, 1, wire.ColumnFormer)}).is("{}")
	s.close()
	for range 2 { // a 404 would also end the repetitions
		n.do("DELETE", s.stripes[0].path(0), "", wire.HeaderColumn, "1").want(503)
	}
	n.do("POST", wire.PathColumnDelete+"?volumeId=10&set=77&epoch=1&fids="+s.stripes[1].path(0)[1:], "").is("{}")
	for _, deleted := range s.stripes[:2] {
		n.get(deleted.path(0), wire.HeaderColumn, "1").want(404)
	}
	s.stripes[2].isIn(n, 0, "1")
}

func TestFormerColumnStaysUntilItIsCovered(t *testing.T) {
	s, disk := newTestSet(t, 2, 1, 3), vfs.NewMem()
	n, former := s.serve(disk), wire.ColumnSource{ID: firstColumn, Server: s.nodes[0].addr, Epoch: 1, Former: true}
	s.close()
	s.nodes[0].postJSON(wire.PathColumn, wire.ColumnCommand{Step: wire.StepClose, ID: firstColumn, Column: columnOf(2, 1, 1, wire.ColumnFormer)}).is("{}")
	s.close()
	s.delete(s.stripes[0], 1, 2)
	s.spoil(s.stripes[1], 1)
	s.ends(s.step(n, wire.StepRebuild, 0, 2), "")
	if gaps := n.columnInfo(0).Gaps; gaps.Lacking != 1 || gaps.Skipped != 1 {
		t.Errorf("the gaps are %+v", gaps)
	}
	disk.Corrupt(logOfColumn(0), 1000, 1) // no read has met this damage
	if got := s.step(n, wire.StepComplete, 0, 2, former); !slices.Equal(got.Covered, []wire.ColumnSource{former}) {
		t.Errorf("the step ends with %+v", got)
	}
	n.get(s.stripes[0].path(0)).want(404)
	s.stripes[1].isIn(n, 0, "2")
	s.stripes[2].isIn(n, 0, "2")

	s.nodes[1].stop()
	s.volume(2).SetSkipped([]blob.Key{s.stripes[0].key}, true)
	if got := s.step(n, wire.StepComplete, 0, 2, former); got.Covered != nil || got.Error != "" {
		t.Errorf("only one column lacks a key without an excuse, and the step ends with %+v", got)
	}
	s.nodes[2].stop()
	s.ends(s.step(n, wire.StepComplete, 0, 2, former), "1 other columns respond")
	for _, holder := range []*node{n, s.nodes[0], s.nodes[0]} {
		s.ends(s.step(holder, wire.StepDiscard, 0, 1), "")
	}
	if n.columnInfo(0).ID == 0 || s.nodes[0].columnInfo(0).ID != 0 {
		t.Error("the wrong column was discarded")
	}
}

func TestRebuildClosesTheColumnThatItReplaces(t *testing.T) {
	s := newTestSet(t, 2, 1, 1)
	s.ends(s.step(s.nodes[0], wire.StepRebuild, 0, 2), "closed columns respond") // it ends after the listing
	stripeOf(s.column, 99, noise(999, 1)).put(s.nodes[0], 0).want(503)
}

func TestColumnWithoutItsEndIsRebuiltInPlace(t *testing.T) {
	s := newTestSet(t, 2, 1, 4)
	s.nodes[0].stop()
	f, _ := s.disks[0].OpenFile(logOfColumn(0), os.O_RDWR, 0)
	f.Truncate(150_000)
	n := s.serve(s.disks[0])
	s.nodes[0] = n
	n.get(s.stripes[3].path(0), wire.HeaderColumn, "1").want(500)
	n.do("DELETE", s.stripes[3].path(0), "", wire.HeaderColumn, "1").want(503)
	n.get(wire.PathColumnKeys + "?volumeId=10&set=77&epoch=1").says(`"unsure":true`)
	if n.columnInfo(0).Gaps.Lacking == 0 {
		t.Error("the column reports no gap")
	}
	s.close()
	s.spoil(s.stripes[0], 1) // only the old column can give this one
	s.spoil(s.stripes[1], 1)
	s.spoil(s.stripes[1], 0)
	s.ends(s.step(n, wire.StepRebuild, 0, 1), "higher epoch")
	s.ends(s.step(n, wire.StepRebuild, 0, 2), "so it stays")
	s.delete(s.stripes[1], 1, 2)
	s.ends(s.step(n, wire.StepRebuild, 0, 2), "")
	for _, i := range []int{0, 2, 3} {
		s.stripes[i].isIn(n, 0, "2")
	}
	if got := n.columnInfo(0); got.ReadOnly || got.Gaps != (wire.ColumnGaps{}) {
		t.Errorf("the column is %+v", got)
	}
}

func TestRebuildKeepsADamagedFragmentThatNothingReplaces(t *testing.T) {
	s := newTestSet(t, 2, 1, 4)
	n, destroyed, missed, skipped := s.nodes[0], s.stripes[0], s.stripes[1], s.stripes[2]
	s.delete(missed, 0)
	s.delete(skipped, 0)
	s.close()
	s.volume(0).Advance(wire.ColumnFormer)
	s.spoil(skipped, 1)
	s.spoil(destroyed, 1)
	s.spoil(destroyed, 0)
	s.ends(s.step(n, wire.StepTwin, 0, 2), "so it stays")
	for range 2 {
		s.ends(s.step(n, wire.StepRebuild, 0, 3), "")
	}
	s.ends(s.step(n, wire.StepDiscard, 0, 1), "") // a late command
	if gaps := n.columnInfo(0).Gaps; gaps.Lacking != 2 || gaps.Skipped != 1 {
		t.Errorf("the gaps are %+v", gaps)
	}

	n.stop()
	n = s.serve(s.disks[0])
	if got := n.columnInfo(0); got.FileCount != 3 || got.Gaps.Skipped != 1 || got.Column != columnOf(2, 1, 3, wire.ColumnClosed) {
		t.Errorf("after a restart the column is %+v", got)
	}
	missed.isIn(n, 0, "3")
	s.stripes[3].isIn(n, 0, "3")
	n.do("DELETE", destroyed.path(0), "", wire.HeaderColumn, "1").want(409)
	n.do("DELETE", destroyed.path(0), "", wire.HeaderColumn, "3").want(202)
}

func TestColumnRepairsItsFragments(t *testing.T) {
	s := newTestSet(t, 2, 2, 5)
	n := s.nodes[0]
	s.spoil(s.stripes[0], 0)
	n.get(s.stripes[0].path(0), wire.HeaderColumn, "1").want(500)
	s.awaitGaps(0, wire.ColumnGaps{Lacking: 1})
	giveUp := func(want int64) {
		t.Helper()
		status := wire.ErasureStatus{Running: true}
		for status.Running {
			status = n.shards.Request(wire.ErasureOrder{ID: firstColumn, Step: wire.StepGiveUpDamaged})
		}
		if status.GivenUp != want || status.Error != "" {
			t.Fatalf("%+v, want %d given up", status, want)
		}
	}
	giveUp(0) // the other columns are not known
	s.record()
	s.awaitFragment(s.stripes[0], 0)
	s.master.await(t, 0, func(b wire.Heartbeat) bool { return len(b.Disks) > 0 && b.Disks[0].NeedsVacuum == firstColumn })

	s.delete(s.stripes[1], 0)
	n.do("POST", wire.PathColumnSuspect+"?fid="+s.stripes[1].path(0)[1:], "").want(200)
	s.awaitFragment(s.stripes[1], 0)

	s.spoil(s.stripes[2], 0)
	s.spoil(s.stripes[3], 0)
	for status := (wire.VacuumStatus{Running: true}); status.Running; {
		if status = n.vacuum.Request(s.volume(0), wire.VacuumVolume{ID: firstColumn}); status.Error != "" {
			t.Fatal(status.Error)
		}
	}
	for _, st := range s.stripes {
		st.isIn(n, 0, "1")
	}
	s.awaitGaps(0, wire.ColumnGaps{})

	lone := stripeOf(s.column, 9, noise(140_000, 9))
	lone.put(n, 0).want(201)
	s.spoil(lone, 0)
	s.spoil(s.stripes[4], 0)
	giveUp(1)
	s.awaitFragment(s.stripes[4], 0)

	s.nodes[2].stop()
	s.nodes[3].stop()
	s.spoil(s.stripes[0], 0)
	giveUp(0) // the silent columns may come back
}

func TestScrubComparesAColumnWithItsSet(t *testing.T) {
	s := newTestSet(t, 2, 1, 2)
	half := stripeOf(s.column, 9, noise(999, 9))
	half.put(s.nodes[1], 1).want(201)
	s.record()
	s.delete(s.stripes[0], 0)
	s.scrub(0)
	s.stripes[0].isIn(s.nodes[0], 0, "1")
	s.awaitGaps(0, wire.ColumnGaps{Skipped: 1, SkippedSum: 9})
	s.delete(half, 1)
	s.awaitGaps(0, wire.ColumnGaps{})

	// This needle matches its own checksums, but not its pair.
	v, wrong := s.volume(0), new(storage.Change)
	needle, _, _ := v.Get(2, 0x637037d6, nil)
	needle.Data[0]++
	v.PreparePut(wrong, &needle)
	wrong.ForColumn(nil, true)
	v.Exclusive(func(l *storage.Log) error {
		defer func() { l.Publish(l.End()) }()
		return l.Append([]*storage.Change{wrong}, nil)
	})
	s.scrub(0)
	s.stripes[1].isIn(s.nodes[0], 0, "1")
	if got := s.scrub(2); got.Error != "" || got.Damaged != nil {
		t.Errorf("the scrub of intact parity ends with %+v", got)
	}
}

func TestScrubFindsAColumnWithWrongParity(t *testing.T) {
	s := newTestSet(t, 2, 1, 0)
	st := stripeOf(s.column, 1, noise(3<<20, 1))
	h, _ := stripe.ParseHeader(st.header, 1)
	st.fragments[2][0]++
	h.Sums[2] = storage.Checksum(st.fragments[2])
	st.header = h.Text(1)
	for i, n := range s.nodes {
		st.put(n, i).want(201)
	}
	s.record()
	if data, parity := s.scrub(0), s.scrub(2); data.Damaged != nil || data.Mended != 0 || !strings.Contains(parity.Error, "wrong parity") {
		t.Errorf("the scrubs end with %+v and %+v", data, parity)
	}
	s.awaitGaps(2, wire.ColumnGaps{Lacking: 1})
}

func TestColumnIsNotRebuiltFromADiskThatFails(t *testing.T) {
	s, disk := newTestSet(t, 2, 1, 3), vfs.NewMem()
	n := s.serve(disk)
	s.close()
	s.disks[1].SetFault(func(op vfs.Op) error { // its index still lists all keys
		if op.Kind == vfs.OpRead {
			return syscall.EIO
		}
		return nil
	})
	s.ends(s.step(n, wire.StepRebuild, 0, 2), "1 closed columns")
	if _, err := disk.Stat(logOfColumn(0) + ".rebuilt"); err == nil || n.columnInfo(0).ID != 0 {
		t.Error("the rebuild has left something")
	}
	s.disks[1].SetFault(nil)
}

func TestColumnHealsBadSectorsAtBothEnds(t *testing.T) {
	s := newTestSet(t, 2, 1, 3)
	for position, offset := range []int64{0, s.volume(1).SizeBytes() - 1, s.volume(2).SizeBytes() - 30_000} {
		s.nodes[position].stop()
		s.disks[position].Spoil(logOfColumn(position), offset, vfs.BadSector{})
		s.nodes[position] = s.serve(s.disks[position])
		s.record()
		for _, st := range s.stripes {
			s.awaitFragment(st, position)
		}
		s.awaitGaps(position, wire.ColumnGaps{})
	}
}

func TestColumnWithADamagedStretchIsRebuiltAndNotGivenUp(t *testing.T) {
	s := newTestSet(t, 2, 1, 3)
	offset, _ := s.volume(0).OffsetOf(2)
	s.nodes[0].stop()
	s.disks[0].Remove("/data/10.idx")
	s.disks[0].Spoil(logOfColumn(0), offset, vfs.BadSector{})
	n := s.serve(s.disks[0])
	s.nodes[0] = n
	n.get(s.stripes[1].path(0), wire.HeaderColumn, "1").want(500)
	n.postJSON(wire.PathErasure, wire.ErasureOrder{ID: firstColumn, Step: wire.StepGiveUpUnknown}).says("is a column")
	n.get(wire.PathColumnKeys + "?volumeId=10&set=77&epoch=1").says(`"unsure":true`)
	s.close()
	s.ends(s.step(n, wire.StepRebuild, 0, 2), "")
	for _, st := range s.stripes {
		st.isIn(n, 0, "2")
	}
	s.awaitGaps(0, wire.ColumnGaps{})
}

func TestColumnListsItsKeysInPages(t *testing.T) {
	const keys = 33_000
	s := newTestSet(t, 2, 1, 0)
	v := s.volume(1)
	v.Exclusive(func(l *storage.Log) error {
		for key := range blob.Key(keys) {
			var c storage.Change
			v.PreparePut(&c, &storage.Needle{Key: key + 1, Cookie: 1})
			c.ForColumn(nil, true)
			l.Append([]*storage.Change{&c}, nil)
			l.Publish(l.End())
		}
		return nil
	})
	s.ends(s.step(s.nodes[0], wire.StepComplete, 0, 1), "")
	s.nodes[1].get(wire.PathColumnKeys + "?volumeId=11&set=77&epoch=1").says(`"next":32768`)
	// Only the second page has more keys than a column can remember.
	if state := s.volume(0).ColumnState(); len(state.Skipped) != 32<<10 || !state.Unsure {
		t.Errorf("%d keys are skipped; unsure is %v", len(state.Skipped), state.Unsure)
	}
}

func TestColumnFromADiskTakesPutsOnlyIfTheMastersKnowIt(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fakeMaster)
		status int
	}{
		"on record":              {func(*fakeMaster) {}, 201},
		"its set is closed":      {func(m *fakeMaster) { m.closed = true }, 503},
		"its set is deleted":     {func(m *fakeMaster) { m.set = nil }, 503},
		"its set has dissolved":  {func(m *fakeMaster) { m.set, m.locations["10"] = nil, []string{"this:1"} }, 503},
		"another set has its id": {func(m *fakeMaster) { m.set.Set++ }, 503},
		"it was replaced":        {func(m *fakeMaster) { m.set.Columns[0].Epoch++ }, 503},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestSet(t, 2, 1, 1)
			for _, n := range s.nodes {
				n.stop()
			}
			s.master.mu.Lock()
			s.master.set = &wire.SetLocation{Set: s.column.Set, First: firstColumn, Data: 2, Parity: 1, Columns: []wire.ColumnLocation{{Epoch: 1}, {}, {}}}
			c.change(s.master)
			s.master.mu.Unlock()
			n := s.serve(s.disks[0])
			stripeOf(s.column, 2, noise(1000, 1)).put(n, 0).want(c.status)
			s.stripes[0].isIn(n, 0, "1")
			if v, _ := n.node.Volume(firstColumn); v.IsConfirmedColumn() != (c.status == 201) {
				t.Errorf("the column is confirmed: %t", v.IsConfirmedColumn())
			}

			// The masters record a reopening only afterwards.
			n.postJSON(wire.PathColumn, wire.ColumnCommand{Step: wire.StepReopen, ID: firstColumn, Column: s.column, Next: 5}).want(200)
			eventually(t, "the reopening", func() bool { return n.columnInfo(0).Column.Epoch == 5 })
			next := stripeOf(s.column, 3, noise(1000, 2))
			n.do("PUT", next.path(0), string(next.fragments[0]), wire.HeaderColumn, "5", "Seaweed-Stripe", next.header).want(201)
		})
	}
}
