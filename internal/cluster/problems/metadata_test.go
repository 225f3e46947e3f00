package problems

import (
	"strings"
	"testing"

	"weed/internal/wire"
)

func TestMetadataCountsOnceAsUsed(t *testing.T) {
	o := &wire.Overview{Collections: map[string]wire.Usage{"": {Bytes: 40}}, Metadata: []wire.MetadataCopy{{Bytes: 90}, {Bytes: 100}, {Bytes: 95}}}
	if space := SpaceOf(o); space.DataBytes != 40 || !strings.Contains(space.String(), "The stored 140 B (metadata: 100 B)") {
		t.Errorf("%#v: %s", space, space.String())
	}
}

func TestMetadataNeedsSpaceToDouble(t *testing.T) {
	for c, want := range map[wire.MetadataCopy]int{
		{Bytes: 1 << 30, FreeBytes: 1 << 30}:   0,
		{Bytes: 1 << 30, FreeBytes: 1<<30 - 1}: 1,
		{Bytes: 1 << 20, FreeBytes: 1 << 10}:   0,
	} {
		if got := ofMetadataSpace(&wire.Overview{Metadata: []wire.MetadataCopy{c}}); len(got) != want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
