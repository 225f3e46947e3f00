package httpapi

import (
	"testing"

	"weed/internal/wire"
	"weed/master/state"
)

func TestUsableSpace(t *testing.T) {
	copies, coded := state.Scheme{Data: 1, Parity: 1}, state.Scheme{Data: 3, Parity: 2}
	for name, c := range map[string]struct {
		disks  []uint64
		scheme state.Scheme
		want   uint64
	}{
		"two copies":                 {[]uint64{100, 100, 100, 100}, copies, 200},
		"one disk is far too large":  {[]uint64{100, 1000, 100}, copies, 200},
		"shards":                     {[]uint64{100, 100, 100, 100, 100}, coded, 300},
		"each volume needs all five": {[]uint64{100, 100, 10, 100, 100}, coded, 30},
		"too few disks":              {[]uint64{100}, copies, 0},
	} {
		var o wire.Overview
		var raw uint64
		for _, size := range c.disks {
			o.Servers, raw = append(o.Servers, wire.ServerOverview{Disks: []wire.Disk{{TotalBytes: size + 5, SpareBytes: size}}}), raw+size+5
		}
		if got, want := spaceOf(&o, c.scheme), (wire.Space{Disks: len(c.disks), RawBytes: raw, UsableBytes: c.want}); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}
