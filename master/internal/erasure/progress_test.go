package erasure

import (
	"strings"
	"testing"

	"weed/internal/wire"
)

func TestStuckWork(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*facts)
		kind   wire.WorkKind
		stuck  string
	}{
		"whole":              {func(*facts) {}, "", ""},
		"a shard is rebuilt": {func(f *facts) { f.shards, f.servers[2].presence = f.shards[:2], gone }, wire.WorkRepair, ""},
		"no place for a shard": {func(f *facts) { f.shards, f.servers[2].presence, f.servers[3].presence = f.shards[:2], gone, gone },
			wire.WorkRepair, "Start another volume server"},
		"too few shards":       {func(f *facts) { f.shards = f.shards[:1] }, wire.WorkRepair, "bring back the missing disks"},
		"no place for a drain": {func(f *facts) { f.servers[2].draining, f.servers[3].presence = true, gone }, wire.WorkDrain, "can take shard 2"},
		"no space for more parity": {func(f *facts) {
			third := f.members[0]
			third.name, f.volume.Placement.Servers, f.servers[0].free.Work = "s2", 2, 0
			f.alone, f.servers[3].free.Work = true, 0
			f.members, f.volume.Members = append(f.members, third), append(f.volume.Members, third.name)
		}, wire.WorkEncoding, "it needs more parity shards, but a member has too little free space"},
	} {
		f := codedFacts()
		c.change(f)
		got := backlogOf(f, new(decide(f)))
		if got.kind != c.kind || !strings.Contains(got.stuck, c.stuck) || c.stuck == "" && got.stuck != "" {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
