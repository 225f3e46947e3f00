package kvstore

import (
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
)

// An Outline describes a store that is not open.
type Outline struct {
	ID         string // "" if no server has used the store
	IsFenced   bool
	HasBuckets bool
}

// OutlineOf reads the outline from the rows of a store.
func OutlineOf(r kv.Reader) Outline {
	o := Outline{IsFenced: r.Get(kv.Settings, fenceKey) != nil}
	if row := r.Get(kv.Settings, raw.SettingID); len(row) > 8 { // after its version
		o.ID = string(row[8:])
	}
	for range r.Scan(kv.Buckets, "", "") {
		o.HasBuckets = true
		break
	}
	return o
}
