package master

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/state"
)

// reportNow sends the heartbeat that the master has asked for. It needs v.mu.
func (v *volumeServer) reportNow() {
	v.hb.Sequence++
	hb := v.hb
	hb.Full, hb.Volumes, v.told = true, slices.Collect(maps.Values(v.volumes)), maps.Clone(v.volumes)
	b, _ := json.Marshal(hb)
	v.f.roundTrip(v.f.request("POST", wire.PathHeartbeat, "application/json", string(b)))
}

// columnStep carries out a wire.ColumnCommand at once. It needs v.mu.
func (v *volumeServer) columnStep(body []byte) (status wire.ColumnStatus) {
	var c wire.ColumnCommand
	_ = json.Unmarshal(body, &c)
	v.steps = append(v.steps, c.Step)
	switch info := v.volumes[c.ID]; {
	case c.Step == wire.StepRebuild:
		v.volumes[c.ID] = wire.VolumeInfo{ID: c.ID, Collection: c.Collection, Version: 3, Column: c.Column, FileCount: 1, SizeBytes: c.Bytes}
	case info.Column.Epoch != c.Column.Epoch:
		status.Error = "another column"
	case c.Step == wire.StepClose:
		info.Column.Phase = max(info.Column.Phase, c.Column.Phase)
		v.volumes[c.ID] = info
	case c.Step == wire.StepReopen:
		info.Column.Phase, info.Column.Epoch = wire.ColumnOpen, c.Next
		v.volumes[c.ID] = info
	case c.Step == wire.StepDiscard:
		delete(v.volumes, c.ID)
	case !v.stuck:
		status.Covered = slices.DeleteFunc(c.Sources, func(s wire.ColumnSource) bool { return s.ID != c.ID })
	}
	return status
}

func (v *volumeServer) took(step wire.ColumnStep) (n int) {
	v.locked(func() { n = strings.Count(fmt.Sprint(v.steps), string(step)) })
	return n
}

// edit changes what a server reports of all its volumes.
func (v *volumeServer) edit(change func(*wire.VolumeInfo)) {
	for _, info := range v.copies() {
		change(&info)
		v.set(info)
	}
	v.beat(true)
}

func (v *volumeServer) wipe() {
	v.locked(func() { clear(v.volumes); v.hb.Incarnation++ })
	v.beat(true)
}

// striped is a store that is to survive two losses, or with several machines one.
type striped struct {
	*fixture
	disks []*volumeServer
}

const stripedDelay = 10 // heartbeat intervals until a repair

func startStriped(t *testing.T, machines, disks int) *striped {
	t.Parallel()
	s := &striped{fixture: start(t, func(c *Config) { c.Survive, c.RepairDelay = max(3-machines, 1), stripedDelay*c.Pulse })}
	for i := range machines * disks {
		s.addDisk(fmt.Sprint("m", i/disks))
	}
	s.expect("no set while disks are joining", s.stripes(wire.AssignStripes{}).Set == nil)
	s.pulses(3, s.disks...)
	return s
}

func (s *striped) addDisk(machine string) *volumeServer {
	v := s.volumeServer("dc1", "r1", 40)
	v.hb.Machine, v.hb.Identity, v.hb.Columns, v.hb.Shards, v.hb.Fellows = machine, v.url, true, 1, 1
	v.beat(true)
	s.m.leadership.Latest().Term.Newcomers.Recorded(slices.Values([]string{v.url}))
	s.disks = append(s.disks, v)
	return v
}

func (s *striped) stripes(asked wire.AssignStripes) (a wire.StripeAssignment) {
	s.Helper()
	asked.Count = 10
	b, _ := json.Marshal(asked)
	s.do("POST", wire.PathStripeAssign, "application/json", string(b)).want(s, 200, "").into(s, &a)
	return a
}

// fill creates the set of volume 1 with a stripe, and puts its holders first among the disks.
func (s *striped) fill() {
	s.Helper()
	set := s.stripes(wire.AssignStripes{Collection: "c"}).Set
	s.expect("a set", set != nil)
	for i, c := range set.Columns {
		k := slices.IndexFunc(s.disks, func(v *volumeServer) bool { return v.url == c.URL })
		s.disks[i], s.disks[k] = s.disks[k], s.disks[i]
		s.disks[i].edit(func(info *wire.VolumeInfo) { info.FileCount, info.SizeBytes = 1, 1000 })
	}
}

func (s *striped) setOf(id blob.VolumeID) *state.Set { return s.m.node.Machine.View().SetOf(id) }

func (s *striped) overview() (o wire.Overview) {
	s.get(wire.PathOverview).want(s, 200, "").into(s, &o)
	return o
}

// wantMargin checks how many disks the only set survives, and its trouble.
func (s *striped) wantMargin(disks int, kind wire.TroubleKind) {
	s.Helper()
	o := s.overview()
	if got := append(o.Troubles, wire.Trouble{})[0].Kind; len(o.Survival.Disks)-1 != disks || got != kind || o.Settling != (kind != "") {
		s.Fatalf("%+v with the trouble %q, settling %v; want %d disks and %q", o.Survival, got, o.Settling, disks, kind)
	}
}

func (s *striped) columns() (n int) {
	for _, v := range s.disks {
		n += v.holds()
	}
	return n
}

// restart starts the master again. With lost, it has an empty directory.
func (s *striped) restart(lost bool, up ...*volumeServer) {
	if s.stop(); lost {
		s.cfg.MetaDir = s.TempDir()
	}
	s.run()
	for _, v := range up {
		v.beat(true)
	}
}

func TestSetsAreAssignedUntilFull(t *testing.T) {
	s := startStriped(t, 1, 8)
	needed, known := s.m.node.Machine.Format()
	s.expect("an older format without a set", needed < known)
	a, b := s.stripes(wire.AssignStripes{}), s.stripes(wire.AssignStripes{Failed: 3})
	s.expect("one set of 6+2", a.Set.Data == 6 && a.Set.Parity == 2 && a.Set.Set == b.Set.Set && a.FID != b.FID && strings.HasPrefix(a.FID, "1,"))
	s.get("/dir/lookup?volumeId=8").want(t, 200, `"first":1,"data":6,"parity":2`)
	s.get("/dir/lookup?volumeId=9").want(t, 404, "")
	s.get("/vol/status?limit=5").want(t, 200, `"State":"writable"`)
	s.wantMargin(2, "")
	for _, path := range []string{"/vol/mark?readonly=true&", "/vol/move?", "/vol/replicate?", "/vol/adopt?", "/vol/copies?replication=001&", "/vol/reclaim?server=a:1&"} {
		s.post(path+"volumeId=2").want(t, 409, "the volumes 1 to 8")
	}
	s.post("/vol/forget?volumeId=2").want(t, 409, "8 of the 8 disks")
	s.do("POST", wire.PathStripeAssign, "application/json", `{"count":-1}`).want(t, 406, "count")

	s.disks[0].edit(func(info *wire.VolumeInfo) { info.FileCount, info.SizeBytes = 1, 1<<40 })
	b = s.stripes(wire.AssignStripes{})
	s.expect("a closed set, and another", s.setOf(1).State == state.ReadOnly && s.disks[5].took(wire.StepClose) == 1 && b.Set.First == 9)
	s.expect("parity on other disks", !slices.Contains(b.Set.Columns[6:], a.Set.Columns[6]) && !slices.Contains(b.Set.Columns[6:], a.Set.Columns[7]))
	fid, _ := blob.ParseFileID(s.assign("?replication=000").FID)
	s.expect("an ordinary volume for an ordinary assign", fid.Volume > 16)
	s.post("/vol/erasure/set?collection=plain&policy=off").want(t, 200, "")
	s.expect("copies", s.stripes(wire.AssignStripes{Collection: "plain"}).Set == nil && s.stripes(wire.AssignStripes{Replication: "100"}).Set == nil)
	s.expect("no warning about these copies", s.overview().Unstriped == "")
}

func TestOnlyTheLeaderConfirmsAnOpenSet(t *testing.T) {
	const ordinary, onlyOpen = "/dir/lookup?volumeId=", "/dir/lookup?" + wire.ParamOpenSet + "=true&volumeId="
	s := startStriped(t, 1, 8)
	s.fill()
	s.get(onlyOpen+"1").want(t, 200, `"set":`)

	s.disks[0].edit(func(info *wire.VolumeInfo) { info.SizeBytes = 1 << 40 })
	s.expect("another set", s.stripes(wire.AssignStripes{Collection: "c"}).Set.First == 9)
	s.get(ordinary+"1").want(t, 200, `"set":`)
	var closed struct{ Set *wire.SetLocation }
	s.get(onlyOpen+"1").want(t, 200, "").into(t, &closed)
	s.expect("no closed set", closed.Set == nil)

	s.m.leadership.Latest().Term.Lease.Yield()
	s.get(ordinary+"9").want(t, 200, `"set":`)
	s.get(onlyOpen+"9").want(t, 503, "")
}

func TestSetOutlastsAFlappingDisk(t *testing.T) {
	s := startStriped(t, 1, 8)
	s.fill()
	s.disks[0].answers(wire.PathVolumeReport, 500)
	s.expect("a narrow set after a failed put", s.stripes(wire.AssignStripes{Collection: "c", Failed: 1}).Set.Data == 5)
	s.post("/vol/erasure/set?collection=c&policy=6%2B2").want(t, 200, "")
	for round := range 2 {
		s.pulses(stripedDelay+2, s.disks[1:]...)
		s.expect("no narrower set than the operator has named", s.stripes(wire.AssignStripes{Collection: "c"}).Set == nil && s.overview().Unstriped != "")
		s.wantMargin(1, wire.TroubleColumnMissing)
		s.get("/dir/lookup?volumeId=1").want(t, 200, `"set"`)
		s.get("/vol/status").want(t, 200, `"Away":[{"Id":1,`)
		s.post("/vol/replicate/all").want(t, 200, "Add or replace a disk")
		s.disks[0].answers(wire.PathVolumeReport, 0)
		s.disks[0].beat(true)
		s.pulses(1, s.disks...)
		s.wantMargin(2, "")
		s.expect("a comparison, and no warning", s.disks[0].took(wire.StepComplete) == round+1 && s.overview().Unstriped == "")
		s.expect("the same set", s.stripes(wire.AssignStripes{Collection: "c"}).Set.First == 1)
	}
}

func TestColumnsAreRebuilt(t *testing.T) {
	s := startStriped(t, 1, 9)
	s.fill()
	old, spare := s.disks[0], s.disks[8]
	s.pulses(stripedDelay-1, s.disks[1:]...)
	s.expect("no rebuild within the delay", spare.holds() == 0)
	s.disks[1].wipe()
	s.pulses(3, s.disks[1:]...)
	s.expect("both columns in new epochs", s.setOf(1).Columns[0].Epoch > 1 && s.setOf(1).Columns[1].Epoch > 1 && spare.holds() == 1)
	s.wantMargin(2, "")

	spare.locked(func() { spare.stuck = true })
	old.beat(true)
	s.pulses(2, s.disks...)
	s.expect("a former column that stays until it is covered", old.copies()[1].Column.Phase == wire.ColumnFormer)
	spare.locked(func() { spare.stuck = false })
	s.restart(false, s.disks...)
	s.pulses(3, s.disks...)
	s.expect("no former column, and no needless comparison", old.holds() == 0 && s.disks[4].took(wire.StepComplete) == 0)

	s.disks[2].edit(func(info *wire.VolumeInfo) { info.ReadOnly, info.ReadOnlyCauses = true, wire.ReadOnlyLostEnd })
	s.expect("a damaged column rebuilt in its place", s.disks[2].copies()[3].Column.Epoch == 2)
	s.post("/col/delete?collection=c").want(t, 200, "")
	s.get("/dir/lookup?volumeId=3").want(t, 404, "")
	s.expect("no column", s.columns() == 0)
}

func TestShorterColumnCountsAsMissing(t *testing.T) {
	s := startStriped(t, 1, 8)
	s.fill()
	s.pulses(1, s.disks...)
	s.restart(false, s.disks[1:]...)
	s.disks[0].answers(wire.PathColumn, 500)
	s.disks[0].edit(func(info *wire.VolumeInfo) { info.SizeBytes = 500 })
	s.pulses(4, s.disks...)
	s.wantMargin(1, wire.TroubleColumnMissing)
	s.disks[0].answers(wire.PathColumn, 0)
	s.pass(40*time.Second, s.disks...)
	s.wantMargin(2, "")
}

func TestDrainMovesColumns(t *testing.T) {
	s := startStriped(t, 3, 2)
	s.fill()
	s.expect("4+2 that survives a machine", s.setOf(1).Scheme.String() == "4+2" && len(s.survival().Machines) == 2)
	s.post("/vol/copies?replication=002").want(t, 409, "no scheme for the replication 002")
	s.post("/vol/copies?replication=002&from=000").want(t, 200, "")
	leaving := s.disks[0]
	s.addDisk(s.disks[slices.IndexFunc(s.disks, func(v *volumeServer) bool { return v.hb.Machine != leaving.hb.Machine })].hb.Machine)
	s.post("/server/drain/check?server="+leaving.url).want(t, 409, "need a narrower scheme") // these disks report no space
	fresh := s.addDisk(leaving.hb.Machine)
	s.post("/server/drain?server="+leaving.url).want(t, 200, `"left":1`)
	s.pulses(5, s.disks...)
	s.post("/server/drain?server="+leaving.url).want(t, 200, `"left":0`)
	s.expect("the column on the new disk", leaving.holds() == 0 && fresh.holds() == 1)
	s.wantMargin(2, "")
}

func TestUnfinishedAndEmptySetsAreDeleted(t *testing.T) {
	s := startStriped(t, 1, 8)
	s.disks[0].answers(wire.PathVolumeCreate, 500)
	for range 2 {
		s.expect("copies, and one attempt", s.stripes(wire.AssignStripes{}).Set == nil && s.m.node.Machine.LastVolumeID() == 8)
	}
	s.disks[0].answers(wire.PathVolumeCreate, 0)
	s.pulses(1, s.disks...)
	s.expect("no leftovers", s.columns() == 0 && s.setOf(1) == nil && s.stripes(wire.AssignStripes{}).Set.First == 9)
	s.disks[0].edit(func(info *wire.VolumeInfo) { info.SizeBytes = 1 << 40 })
	s.expect("no set that is only garbage", s.columns() == 0 && s.setOf(9) == nil)
}

func TestSetIsAdoptedAndGivenUp(t *testing.T) {
	s := startStriped(t, 1, 8)
	s.fill()
	holders := s.setOf(1).Holders()
	s.restart(true, s.disks[1:]...)
	s.get("/dir/lookup?volumeId=1").want(t, 200, `"columns":[{"url":"",`)
	s.disks[0].beat(true)
	s.pulses(4, s.disks...)
	s.expect("the same holders, and no volume", slices.Equal(s.setOf(1).Holders(), holders) && s.m.node.Machine.View().VolumeCount() == 0)
	s.wantMargin(2, "")

	s.pulses(7, s.disks[3:]...)
	s.wantMargin(-1, wire.TroubleStripesLost)
	for _, v := range s.disks[:3] {
		s.post("/vol/forget?volumeId=2").want(t, 409, v.url+" is down")
		v.wipe()
	}
	s.expect("nothing deleted or rebuilt", s.columns() == 5)
	s.post("/vol/forget?volumeId=2").want(t, 200, "")
	s.post("/vol/forget?volumeId=3").want(t, 404, "")
	s.expect("no column", s.columns() == 0)
}

func TestSetsLeaveSlotsForCopies(t *testing.T) {
	s := startStriped(t, 1, 8)
	for _, v := range s.disks {
		v.locked(func() { v.hb.Max = 4 })
		v.beat(true)
	}
	for i, name := range []string{"a", "b", "c"} {
		s.expect("two sets", (s.stripes(wire.AssignStripes{Collection: name}).Set != nil) == (i < 2))
	}
	s.expect("a warning", strings.Contains(s.overview().Unstriped, "free slots"))
	s.assign("?collection=c")
}

func TestColumnOnAFailedDiskIsNoOnlyCopy(t *testing.T) {
	s := startStriped(t, 1, 8)
	s.fill()
	for i, want := range []int{1, 2, 0} {
		v := s.disks[i]
		v.locked(func() { v.hb.Disks = []wire.Disk{{Dir: "/d", State: "failed", Volumes: 1}} })
		v.edit(func(info *wire.VolumeInfo) {
			info.ReadOnly, info.ReadOnlyCauses, info.SizeBytes = true, wire.ReadOnlyDisk, 9000
		})
		s.expect("columns that can be computed", strings.Count(s.get(wire.PathOverview).body, `"computable":1`) == want)
	}
	s.pulses(3, s.disks...)
	s.wantMargin(-1, wire.TroubleStripesLost)
	s.expect("sizes without the missed deletes", s.overview().Work[0].LeftBytes == 3000 && s.overview().Collections["c"].Bytes == 6000)
}

func TestPutsThatKeepFailingAreReported(t *testing.T) {
	s := startStriped(t, 1, 8)
	s.fill()
	for _, want := range []bool{false, false, true} {
		s.stripes(wire.AssignStripes{Collection: "c", Failed: 2})
		s.expect("a warning only for lasting failures", strings.Contains(s.overview().Unstriped, s.disks[1].url) == want)
		s.pass(15*time.Second, s.disks...)
	}
	s.pass(30*time.Second, s.disks...)
	s.expect("the end of the warning", s.overview().Unstriped == "")
}
