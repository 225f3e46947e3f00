package shell

import (
	"testing"

	"weed/client"
	"weed/internal/wire"
)

func TestColumnsInLists(t *testing.T) {
	volumes := []client.Volume{{ID: 1, Copies: []client.VolumeCopy{{SizeBytes: 1}}}}
	for id := uint32(5); id < 8; id++ {
		volumes = append(volumes, client.Volume{ID: id, Column: wire.Column{Set: 1, First: 5, Data: 2, Parity: 1},
			Copies: []client.VolumeCopy{{SizeBytes: 20, DeletedByteCount: 2}}})
	}
	if got := collections(volumes)[0]; got.SizeBytes != 41 || got.DeletedByteCount != 4 || got.DiskBytes != 61 {
		t.Errorf("%+v", got)
	}
	for i, kind := range []string{"volume", "column"} {
		if list := (volumeList{kind: kind}); list.Check(nil) != nil || !list.selects(&volumes[i]) || list.selects(&volumes[1-i]) {
			t.Errorf("-kind=%s selects the wrong volumes", kind)
		}
	}
	if list := (volumeList{kind: "columns"}); list.Check(nil) == nil {
		t.Error("an unknown kind is accepted")
	}
}
