package fsck

import (
	"context"
	"hash/maphash"
	"slices"

	"weed/client"
	"weed/filer/internal/buckets"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/wire"
)

// A sieve finds the few keys on which the volumes and the metadata disagree, in fixed memory. Without it, a run would read all metadata
// once for each group of volumes, and its time would grow with the square of the store.
//
// Each key belongs to a cell. The hash of each listed chunk is added to its cell, and the hash of each reference is subtracted. So a cell ends
// at zero if all its chunks are there, and each has one reference. Anything else, such as a leak or a concurrent write, leaves
// a remainder, and the run then compares the keys of that cell one by one. A nil sieve settles nothing.
type sieve struct {
	places, values maphash.Seed
	cells          []uint64
	unlisted       map[blob.VolumeID]bool // their listing has failed, so the cells say nothing about their leaks
}

func newSieve(cells int64) *sieve {
	return &sieve{places: maphash.MakeSeed(), values: maphash.MakeSeed(), cells: make([]uint64, cells), unlisted: map[blob.VolumeID]bool{}}
}

// cell ignores the cookie, so that a reference with a wrong cookie meets its blob.
func (s *sieve) cell(id blob.VolumeID, key blob.Key) *uint64 {
	return &s.cells[maphash.Comparable(s.places, [2]uint64{uint64(id), uint64(key)})%uint64(len(s.cells))]
}

func (s *sieve) addChunk(fid blob.FileID) {
	*s.cell(fid.Volume, fid.Key) += maphash.Comparable(s.values, fid)
}

// unsettle makes the run look at a key, whatever refers to it.
func (s *sieve) unsettle(fid blob.FileID) { *s.cell(fid.Volume, fid.Key)++ }

func (s *sieve) isSettled(id blob.VolumeID, key blob.Key) bool {
	return s != nil && *s.cell(id, key) == 0 && !s.unlisted[id]
}

// groups splits volumes into groups that have about limit keys which are not settled.
func (s *sieve) groups(volumes []client.Volume, limit int64) []group {
	var listed, unlisted []client.Volume
	for _, v := range volumes {
		if s.unlisted[blob.VolumeID(v.ID)] {
			unlisted = append(unlisted, v)
		} else {
			listed = append(listed, v)
		}
	}
	groups := groupVolumes(listed, int64(float64(limit)/s.openShare()))
	if len(unlisted) > 0 {
		groups = append(groups, groupVolumes(unlisted, limit)...)
	}
	return groups
}

// openShare returns about which part of all keys is not settled. It is above 0.
func (s *sieve) openShare() float64 {
	open := 0
	for _, cell := range s.cells {
		if cell != 0 {
			open++
		}
	}
	return float64(max(open, 1)) / float64(len(s.cells))
}

// sift lists all volumes, and reads all metadata, once.
func (v *Run) sift(ctx context.Context, volumes []client.Volume, cells int64) (*sieve, error) {
	s := newSieve(cells)
	v.phase.Store("list")
	for i := range volumes {
		if !v.siftVolume(ctx, s, &volumes[i]) {
			s.unlisted[blob.VolumeID(volumes[i].ID)] = true
		}
		v.listed.Add(1)
	}
	v.phase.Store("tree")
	err := v.readTree(ctx, "/", func(_ context.Context, _ store.Path, e *tree.Entry) error { return v.subtractReferences(ctx, s, e) })
	if err == nil {
		err = v.readBuckets(ctx, func(_ context.Context, _ buckets.RowRef, e *tree.Entry) error { return v.subtractReferences(ctx, s, e) })
	}
	v.listed.Store(0)
	v.blobs.Store(0)
	return s, err
}

func (v *Run) subtractReferences(ctx context.Context, s *sieve, e *tree.Entry) error {
	for i := range e.Chunks {
		if c := &e.Chunks[i]; !c.IsGap() && !v.indexes.covers(c.FID.Volume) && (!c.IsParity() || !v.isDissolved(ctx, c)) {
			*s.cell(c.FID.Volume, c.FID.Key) -= maphash.Comparable(s.values, c.FID)
		}
	}
	return nil
}

// siftVolume asks one copy, once, and reports whether that has worked. The later listing tries all copies, and reports a failure.
func (v *Run) siftVolume(ctx context.Context, s *sieve, volume *client.Volume) bool {
	at := slices.IndexFunc(volume.Copies, func(c client.VolumeCopy) bool { return !c.Stray })
	if at < 0 {
		return false
	}
	err := v.checker.Client.ListNeedles(ctx, volume.Copies[at].Server, volume.ID, client.ListOptions{Pair: wire.ChunkOwnerPair}, func(n *client.Needle) error {
		fid, err := blob.ParseFileID(n.FID)
		switch v.blobs.Add(1); {
		case err != nil:
		case n.Damage != "":
			s.unsettle(fid)
		case v.marks.Owns(n.Pair):
			s.addChunk(fid)
		}
		return err
	})
	return err == nil
}
