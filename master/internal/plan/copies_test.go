package plan

import (
	"slices"
	"testing"

	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

func stepOf(t *testing.T, f *Facts, action Action) *Step {
	t.Helper()
	steps := Decide(f).Steps
	i := slices.IndexFunc(steps, func(s Step) bool { return s.Action == action })
	if i < 0 {
		t.Fatalf("action %d is not among %+v", action, steps)
	}
	return &steps[i]
}

func TestStarvedCopyIsReplacedAtOnce(t *testing.T) {
	f := withOrphan()
	dropMember(f)
	f.LackingSince, f.Servers[2].Disks, f.Members[0].CompactFloor = f.Now, []wire.Disk{{ShortBytes: 1}}, 100
	f.Memory.edit("s2", func(n *Note) { n.starved = f.Now })
	deletion := stepOf(t, f, DeleteCopy)
	f.Orphans = nil // the heartbeat is quicker than the response
	f.Tidy(false)
	f.Memory.NoteCopies(deletion, nil, f.Now)
	stepOf(t, f, Begin)
}

func TestDrainOfAVolumeThatLacksACopy(t *testing.T) {
	for places, want := range map[string]Purpose{"a1d a2g a1 a2": ForRepair, "a1d a2g a1": ForDrain} {
		f := factsOf(places, "010", "off")
		dropMember(f)
		if f.LackingSince = f.Now; stepOf(t, f, Begin).Transfer.Why != want {
			t.Errorf("%s: %+v", places, stepOf(t, f, Begin).Transfer)
		}
	}
}

func TestMoveDoesNotHideAnOlderCopy(t *testing.T) {
	f := factsOf("a1d a1", "000", "off")
	f.Older, f.Servers[1].Up = true, true
	if _, err := f.MoveCopy("s0", "s1"); err != errOlder || Decide(f).LeaveStuck != errOlder {
		t.Errorf("%v, %+v", err, Decide(f))
	}
}

func TestDrainAvoidsAServerThatDamagedItsCopy(t *testing.T) {
	f := factsOf("a1d a1 a1", "001", "off")
	f.Volume.Placement.Servers, f.Members[1].ReadOnlyCauses = 0, wire.ReadOnlyDamaged
	f.Memory.Transfer = Transfer{From: "s0", To: "s1", Why: ForDrain, Moved: f.Now}
	f.Memory.NoteCopies(stepOf(t, f, End), nil, f.Now)
	f.Memory.Transfer = Transfer{}
	if from := stepOf(t, f, Begin).Transfer.From; from != "s1" {
		t.Fatalf("the sound copy on %s is removed", from)
	}
	if dropMember(f); stepOf(t, f, Begin).Server != "s2" {
		t.Error("the same server is tried again")
	}
}

func TestDrainDoesNotWaitForTheEndOfAChange(t *testing.T) {
	f := factsOf("a1 a1d a1", "001", "off") // no member has written the placement
	f.Volume.Change, f.Servers[0].Up, f.Servers[1].Up = state.Change{Wanted: f.Volume.Placement, Since: 1}, true, true
	stepOf(t, f, TellPlacement)
	stepOf(t, f, Begin)
}

// An open transfer blocks the repair of its volume, so it must not wait for its stall timeout.
func TestTransferToADeadServerMakesWayForTheRepair(t *testing.T) {
	for name, c := range map[string]struct {
		transfer    Transfer
		target      place.Presence
		lacks, ends bool
	}{
		"a repair, to a server that restarts":       {Transfer{Why: ForRepair}, place.Away, true, false},
		"a repair, to a server that is gone":        {Transfer{Why: ForRepair}, place.Gone, true, true},
		"a drain, to a server that restarts":        {Transfer{Why: ForDrain, From: "s1"}, place.Away, false, false},
		"a drain, to a server that is gone":         {Transfer{Why: ForDrain, From: "s1"}, place.Gone, false, true},
		"a drain whose old member has left already": {Transfer{Why: ForDrain, From: "s1"}, place.Away, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := factsOf("a1 a1d a1 a1", "001", "off")
			if c.lacks {
				dropMember(f)
			}
			c.transfer.To, c.transfer.Moved = "s2", f.Now
			f.Memory.Transfer, f.Servers[0].Up, f.Servers[2].Up, f.Servers[2].Presence = c.transfer, true, false, c.target
			if !c.ends {
				if o := Decide(f); len(o.Steps) > 0 || o.TransferWaits == "" {
					t.Fatalf("it does not wait: %+v", o)
				}
				return
			}
			f.Memory.NoteCopies(stepOf(t, f, Withdraw), nil, f.Now)
			if stepOf(t, f, End).Failure == nil {
				t.Error("the transfer counts as done")
			}
			if f.Memory.Transfer = (Transfer{}); stepOf(t, f, Begin).Server != "s3" {
				t.Error("the same server is tried again")
			}
		})
	}
}

func TestRepairAvoidsTheServerOfTheFormerColumn(t *testing.T) {
	for former, want := range map[string]state.ServerID{"s2": "s3", "s3": "s2"} {
		f := factsOf("a1 a1g a1 a1", "001", "off")
		dropMember(f)
		f.Formers = []string{former}
		if got := stepOf(t, f, Begin).Server; got != want {
			t.Errorf("with the column on %s, the copy goes to %s", former, got)
		}
	}
}
