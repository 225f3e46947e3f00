package plan

import (
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

// PlaceRestore says which data columns of a saved set a restore has to send, and where. It owns the facts and their cluster.
func PlaceRestore(f *SetFacts, asked *wire.SetRestore) wire.RestoredSet {
	switch {
	case f.Set == nil && len(f.Reports) > 0:
		return wire.RestoredSet{Begun: true}
	case f.Set == nil:
		return wire.RestoredSet{Send: placeSaved(f, asked)}
	}
	r := wire.RestoredSet{Begun: true, Readable: f.count(f.mayBeRead) >= f.Set.Scheme.Data, Sound: f.count(f.isSound)}
	// With k columns the masters compute all others. Until then, a column that is lost has to come from the backup again.
	for position := 0; position < f.Set.Scheme.Data && !r.Readable; position++ {
		if !f.mayBeRead(position) && f.rehearse(position) {
			c := f.Set.Columns[position]
			r.Send = append(r.Send, wire.ColumnPlace{Position: position, Server: f.Server(c.Target).Address, Epoch: c.Promised + 1})
		}
	}
	return r
}

// placeSaved returns nil unless the parity has a place, too.
func placeSaved(f *SetFacts, asked *wire.SetRestore) (places []wire.ColumnPlace) {
	r := f.Rule(blob.PlacementFromByte(asked.Column.Replication)).Request("", nil)
	scheme := state.Scheme{Data: int(asked.Column.Data), Parity: int(asked.Column.Parity)}
	if policy, _ := f.PolicyIn(asked.Collection); policy.Mode == state.Copies || r.Outgrown(scheme) {
		return nil
	}
	holders := r.SpreadAnywhere(scheme, func(s *place.Server) bool {
		return takesColumn(s) && s.FreeSlots >= asked.Slots && f.free(s).Takes(asked.Bytes)
	})
	if holders == nil {
		return nil
	}
	// Reads leave parity alone, so the random id of the set chooses its disks.
	slices.Sort(holders)
	turn := int(asked.Column.Set % uint64(len(holders)))
	for position := range scheme.Data {
		places = append(places, wire.ColumnPlace{Position: position, Server: f.Server(holders[(turn+position)%len(holders)]).Address, Epoch: 1})
	}
	return places
}
