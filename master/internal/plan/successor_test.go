package plan

import (
	"testing"

	"weed/internal/cluster/space"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
)

// replaceDisk puts a new server at the address of an old server. Only the new server's reserve is free.
func replaceDisk(old, fresh *place.Server, reserve int64) {
	old.Up, old.Presence, old.Loss, old.Address, fresh.Address = false, place.Gone, node.Emptied, "bay:1", "bay:1"
	fresh.FreeSlots, fresh.Free = 0, space.Free{Spare: -1, Work: reserve, Volume: 2 * reserve}
}

// A new disk has a new name, and must still become as full as the disk that it replaces.
func TestNewDiskTakesTheLastPiecesOfTheOldDisk(t *testing.T) {
	f := codedFacts()
	f.Shards = f.Shards[:2]
	if replaceDisk(f.Servers[2], f.Servers[3], 1<<20); !hasStep(f, Send) {
		t.Error("the shard is not rebuilt:", Decide(f).Waits)
	}
	if f.Servers[3].Address = "other:1"; hasStep(f, Send) {
		t.Error("another disk gives its whole reserve for the shard")
	}
	wantGuards(t, RebuildColumn, func() *SetFacts {
		f := closedSet(5)
		f.Reports = f.Reports[1:]
		replaceDisk(f.Servers[0], f.Servers[4], f.ColumnBytes())
		return f
	}, setChanges{"it is another disk": func(f *SetFacts) { f.Servers[4].Address = "other:1" }})
}

// provisionalFacts returns a volume that is about to be compacted for a wider scheme.
func provisionalFacts(t *testing.T) *Facts {
	f := codedFacts()
	f.Flag.Mode, f.Volume.Erasure.Code.ID, f.Members[0].Code, f.Members[1].Code = state.Auto, 8, 8, 8
	for i := range f.Shards {
		f.Shards[i].Code = 8
	}
	if !hasStep(f, Compact) {
		t.Fatal("the provisional code stays")
	}
	return f
}

// claimOtherDisks lets another volume claim space on the servers without a shard.
func claimOtherDisks(f *Facts, claim func(space.Free) space.Claim) {
	var ledger space.Ledger
	claims := space.Claims{}
	for _, s := range f.Servers[3:] {
		claims.Add(string(s.Name), claim(s.Free))
	}
	ledger.Set(space.Coding, f.ID+1, claims)
	f.Others = ledger.Beside(f.ID)
}

func TestBetterSchemeLeavesANewDiskToItsRepair(t *testing.T) {
	f := provisionalFacts(t)
	if claimOtherDisks(f, func(free space.Free) space.Claim { return space.Claim{Owed: free.Spare} }); hasStep(f, Compact) {
		t.Error("the better scheme takes space that the pieces of a replaced disk need")
	}
}

// If that space does not come, the volume gets its old scheme again, and would then begin another attempt.
func TestBetterSchemeDoesNotCountOnSpaceThatIsTaken(t *testing.T) {
	f := provisionalFacts(t)
	if claimOtherDisks(f, func(free space.Free) space.Claim { return space.Claim{Takes: free.Work} }); hasStep(f, Compact) {
		t.Error("the volume gives its shards up")
	}
}

func TestOnlyAPossibleRepairReservesSpace(t *testing.T) {
	for _, beyond := range []int{0, 1} {
		f := codedFacts()
		f.Shards = f.Shards[f.Volume.Coding().Code.Scheme.Parity+beyond:]
		if owed := Decide(f).Owed; (len(owed) == 0) != (beyond > 0) {
			t.Errorf("with %d shards, %v is owed", len(f.Shards), owed)
		}
		set := closedSet(5)
		set.Reports = set.Reports[set.Set.Scheme.Parity+beyond:]
		if owed := DecideSet(set).Owed; (len(owed) == 0) != (beyond > 0) {
			t.Errorf("with %d columns, %v is owed", len(set.Reports), owed)
		}
	}
}

func TestShardBorrowsNoSpaceFromARepair(t *testing.T) {
	f := provisionalFacts(t)
	wider, _ := f.betterScheme(&f.Volume.Erasure.Code)
	for _, s := range f.Servers[3:] {
		s.Free.Spare = 0
	}
	for left, fits := range map[int64]bool{0: false, f.nextShardBytes(wider): true} {
		claimOtherDisks(f, func(free space.Free) space.Claim { return space.Claim{Owed: free.Work - left} })
		if _, err := f.holdersFor(wider, true); mayFit(err) != fits {
			t.Errorf("with %d bytes beside the repair: %v", left, err)
		}
	}
}
