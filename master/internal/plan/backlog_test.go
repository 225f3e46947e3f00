package plan

import (
	"strings"
	"testing"

	"weed/internal/wire"
	"weed/master/internal/place"
)

func TestStuckWork(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Facts)
		kind   wire.WorkKind
		stuck  string
	}{
		"whole":              {func(*Facts) {}, "", ""},
		"a shard is rebuilt": {func(f *Facts) { f.Shards, f.Servers[2].Presence = f.Shards[:2], place.Gone }, wire.WorkRepair, ""},
		"no place for a shard": {func(f *Facts) {
			f.Shards, f.Servers[2].Presence, f.Servers[3].Presence = f.Shards[:2], place.Gone, place.Gone
		},
			wire.WorkRepair, "Start another volume server"},
		"too few shards":       {func(f *Facts) { f.Shards = f.Shards[:1] }, wire.WorkRepair, "bring back the missing disks"},
		"no place for a drain": {func(f *Facts) { f.Servers[2].Draining, f.Servers[3].Presence = true, place.Gone }, wire.WorkDrain, "can take shard 2"},
		"no space for more parity": {func(f *Facts) {
			third := f.Members[0]
			third.Name, f.Volume.Placement.Servers, f.Servers[0].Free.Work = "s2", 2, 0
			f.Alone, f.Servers[3].Free.Work = true, 0
			f.Members, f.Volume.Members = append(f.Members, third), append(f.Volume.Members, third.Name)
		}, wire.WorkEncoding, "it needs more parity shards, but a member has too little free space"},
	} {
		f := codedFacts()
		c.change(f)
		got := append(Decide(f).Backlog, Backlog{})[0]
		if got.Kind != c.kind || !strings.Contains(got.Stuck, c.stuck) || c.stuck == "" && got.Stuck != "" {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
