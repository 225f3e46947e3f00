package plan

import (
	"errors"
	"slices"
	"testing"

	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/topology"
)

func TestDrainNeedsSpaceForAColumnUnlessItsMoveRuns(t *testing.T) {
	runs := func(f *SetFacts) { f.Rebuilding = []int{3} }
	ended := func(f *SetFacts) {
		f.Reports = append(f.Reports, topology.Column{Server: "4", VolumeInfo: wire.VolumeInfo{ID: 4, Column: node.ColumnOf(f.Set, 3, wire.ColumnClosed)}})
	}
	for name, c := range map[string]struct {
		change func(*SetFacts)
		begun  bool
		want   error
	}{
		"the move runs":         {runs, true, nil},
		"the move has ended":    {ended, true, nil},
		"the move has failed":   {func(*SetFacts) {}, true, node.ErrNoSpace},
		"the target is drained": {func(f *SetFacts) { runs(f); f.Server("4").Draining = true }, true, node.ErrNoSpace},
		"the drain is new":      {runs, false, node.ErrNoSpace},
	} {
		f := drainedSet(6)
		f.Server("5").Free = space.Free{}
		f.Set.Columns[3].Target, f.Set.Columns[3].Promised, f.Server("4").Free = "4", 3, space.Free{}
		c.change(f)
		if _, err := f.CheckDrain(nil, []*SetFacts{f}, slices.Values([]*Facts{}), c.begun); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The drafts of a running drain fill the disks for a while, and that is no reason to pause.
func TestOnlyANewDrainNeedsAVolumeThatCanBegin(t *testing.T) {
	for begun, want := range map[bool]error{false: node.ErrNoSpace, true: nil} {
		f := codedFacts()
		code := &f.Volume.Erasure.Code
		code.Scheme.Data, code.Holders = 3, append(code.Holders, "s3")
		f.Shards, f.Server("s3").Draining, f.Server("s2").Free = nil, true, space.Free{}
		for n, on := range code.Holders {
			f.Shards = append(f.Shards, Shard{on, wire.Shard{ID: 7, Code: code.ID, Number: n, Data: 3, Parity: 1, Bytes: 1 << 20 / 3}})
		}
		if _, err := f.CheckDrain([]*Facts{f}, nil, slices.Values([]*Facts{}), begun); !errors.Is(err, want) {
			t.Errorf("the drain has begun: %t. It gets %v", begun, err)
		}
	}
}
