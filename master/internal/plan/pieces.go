package plan

import (
	"slices"

	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/place"
	"weed/master/state"
)

// A layer is pieces that protect each other. A volume is a layer of copies, of which it needs one. A coded volume has a second layer, its shards.
type layer struct {
	need   int // pieces without which some blobs can't be read
	pieces []piece
}

// A piece is a copy or a shard.
type piece struct {
	code   uint64 // 0 for a copy
	number int    // of a shard
	on     *place.Server
	bytes  int64
	state  condition
}

// layers returns the pieces that a unit should have, each as it stands now. It uses the memory of buffer, which may be nil.
func (f *Facts) layers(buffer []piece) (copies, shards layer) {
	all := buffer[:0]
	for i := range f.Members {
		m := &f.Members[i]
		if all = append(all, f.copyOn(m.Name)); !f.current(m) {
			all[i].state = unlisted
		}
	}
	for len(all) < f.Volume.Copies() {
		all = append(all, piece{on: nowhere, bytes: f.CopyBytes(), state: lost})
	}
	copies = layer{need: 1, pieces: all}
	if e := f.Volume.Erasure; e != nil && e.Code.ID != 0 {
		bytes := int64(f.shardBytes(&e.Code))
		for n, holder := range e.Code.Holders {
			on := f.Server(holder)
			all = append(all, piece{e.Code.ID, n, on, bytes, f.standing(on, &e.Code, n)})
		}
		shards = layer{need: e.Code.Scheme.Data, pieces: all[len(copies.pieces):]}
	}
	return copies, shards
}

// nowhere is the server of a copy that is missing.
var nowhere = &place.Server{}

func (f *Facts) copyOn(name state.ServerID) piece {
	return piece{on: f.Server(name), bytes: f.CopyBytes()}
}

// placesFor returns the servers that may get a piece which is missing or leaves its server, the best first. Otherwise it says why there is none.
func (f *Facts) placesFor(p piece) ([]*place.Server, error) {
	if p.code != 0 {
		return f.placesForShard(&f.Volume.Erasure.Code, p.number)
	}
	if w, ok := f.outside(f.Memory.leftRack); ok && (p.state == lost || p.on.Site() == f.Memory.leftRack) {
		return f.placesForCopy(w)
	}
	return f.placesForCopy(f.replacing(p.on.Name))
}

// assume changes the facts and their cluster as if a piece had gone to a server. It is for a rehearsal, which owns both.
func (f *Facts) assume(p piece, to *place.Server) {
	v, bytes := *f.Volume, p.bytes
	if f.Volume = &v; p.code == 0 {
		if f.OrphanOn(to.Name) == nil {
			to.FreeSlots--
		}
		bytes = f.missingOn(to)
		if i := slices.Index(v.Members, p.on.Name); i >= 0 {
			v.Members = slices.Clone(v.Members)
			v.Members[i], f.Members[i].Name = to.Name, to.Name
		} else {
			v.Members, f.Members = append(slices.Clip(v.Members), to.Name), append(f.Members, Member{Name: to.Name})
		}
	} else {
		v.Erasure = new(*v.Erasure)
		v.Erasure.Code.Holders = slices.Clone(v.Erasure.Code.Holders)
		v.Erasure.Code.Holders[p.number] = to.Name
		if f.shardBytesOn(to) > 0 { // it has been built already
			bytes = 0
		}
		f.Shards = append(f.Shards, Shard{to.Name, wire.Shard{Code: p.code, Number: p.number}})
	}
	to.Free = to.Free.With(space.Claim{Takes: bytes})
}
