package fsck

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"weed/client"
	"weed/filer/internal/tree"
	"weed/internal/blob"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// State bits of a needle.
const (
	ours     uint8 = 1 << iota // it carries the filer's namespace
	old                        // it is older than the grace time
	referred                   // a record refers to it
	claimed                    // a claim or a drop refers to it
	lost                       // too few shards can be read, and its cookie is unknown
)

// needle is a blob that was listed.
type needle struct {
	key    uint64
	cookie uint32
	state  uint8
}

func (n *needle) is(state uint8) bool { return n.state&state != 0 }

// needleSet holds the needles of some volumes, or a part of them.
type needleSet struct {
	part, parts uint64
	anyCookie   bool                       // the needles come from indexes, which have no cookies
	sieve       *sieve                     // its settled keys are left out
	volumes     map[blob.VolumeID][]needle // each list is sorted by key
}

// holds reports whether a key belongs to the set's volumes and part, whether or not its needle exists.
func (s *needleSet) holds(id blob.VolumeID, key blob.Key) bool {
	_, ok := s.volumes[id]
	return ok && uint64(key)%s.parts == s.part && !s.sieve.isSettled(id, key)
}

// find returns the needle of a key, nil if there is none.
func (s *needleSet) find(id blob.VolumeID, key blob.Key) *needle {
	list := s.volumes[id]
	i, ok := slices.BinarySearchFunc(list, uint64(key), func(n needle, key uint64) int { return cmp.Compare(n.key, key) })
	if !ok {
		return nil
	}
	return &list[i]
}

// isLost reports whether a blob was listed as one whose shards can't be read.
func (s *needleSet) isLost(fid blob.FileID) bool {
	n := s.find(fid.Volume, fid.Key)
	return n != nil && n.is(lost)
}

// mark adds state bits to a blob, if the blob is in the set.
func (s *needleSet) mark(fid blob.FileID, state uint8) {
	if n := s.find(fid.Volume, fid.Key); n != nil && (s.anyCookie || n.cookie == uint32(fid.Cookie)) {
		n.state |= state
	}
}

// markAll notes that an entry refers to its chunks.
func (s *needleSet) markAll(e *tree.Entry) {
	for i := range e.Chunks {
		s.mark(e.Chunks[i].FID, referred)
	}
}

func sortNeedles(list []needle) {
	byKey := func(a, b needle) int { return cmp.Compare(a.key, b.key) }
	if !slices.IsSortedFunc(list, byKey) {
		slices.SortFunc(list, byKey)
	}
}

// group is a list of volumes whose keys fit into memory together, or one part of a volume that is too large.
type group struct {
	volumes     []*client.Volume
	part, parts uint64
}

// filesOf returns the last reported number of blobs in a volume.
func filesOf(v *client.Volume) (n int64) {
	for i := range v.Copies {
		if !v.Copies[i].Stray {
			n = max(n, int64(v.Copies[i].FileCount))
		}
	}
	return n
}

// groupVolumes splits volumes into groups of about limit keys. It returns at least one group.
func groupVolumes(volumes []client.Volume, limit int64) []group {
	var groups, large []group
	now, left := group{parts: 1}, limit
	for i := range volumes {
		v := &volumes[i]
		keys := filesOf(v)
		if keys > limit {
			parts := uint64((keys + limit - 1) / limit)
			for part := range parts {
				large = append(large, group{[]*client.Volume{v}, part, parts})
			}
			continue
		}
		if keys > left && len(now.volumes) > 0 {
			groups = append(groups, now)
			now, left = group{parts: 1}, limit
		}
		now.volumes = append(now.volumes, v)
		left -= keys
	}
	return append(append(groups, now), large...)
}

// listVolume adds a volume's needles to the set.
func (v *Run) listVolume(ctx context.Context, volume *client.Volume) error {
	id := blob.VolumeID(volume.ID)
	var size, settled int64
	v.set.volumes[id] = nil
	if v.sieve == nil { // a sieve leaves few keys
		v.set.volumes[id] = make([]needle, 0, uint64(filesOf(volume))/v.set.parts+1)
	}
	err := v.list(ctx, id, func() {
		v.blobs.Add(-size)
		v.set.volumes[id], size, settled = v.set.volumes[id][:0], 0, 0
	}, func(fid blob.FileID, n *client.Needle) {
		if v.set.part == 0 {
			v.blobs.Add(1)
			size++
		}
		if n.Damage != "" && !n.Lost || uint64(fid.Key)%v.set.parts != v.set.part {
			return // skip other parts, and damaged needles, whose fields can't be trusted
		}
		one := needle{key: uint64(fid.Key), cookie: uint32(fid.Cookie)}
		if n.Lost {
			one.state = lost
		} else if v.marks.Owns(n.Pair) {
			one.state = ours
			if n.AppendedAt != 0 && v.cutoff.Sub(time.Unix(0, n.AppendedAt)) >= v.opts.Grace {
				one.state |= old
			}
		}
		if n.Lost || !v.sieve.isSettled(id, fid.Key) {
			v.set.volumes[id] = append(v.set.volumes[id], one)
		} else if one.is(ours) {
			settled++
		}
	})
	if err != nil || v.volumes[id].unreachable && !v.volumes[id].noCopy {
		delete(v.set.volumes, id)
		return err
	}
	v.result.Chunks += settled
	sortNeedles(v.set.volumes[id])
	// The shards may come back. As after any failure, nothing is fixed or moved aside.
	if state := v.volumes[id]; !state.lacksShards && slices.ContainsFunc(v.set.volumes[id], func(n needle) bool { return n.is(lost) }) {
		state.lacksShards = true
		v.fail("volume %d has too few shards for some of its blobs: erasure.status shows where they are missing", id)
	}
	if v.set.part == 0 && !v.volumes[id].noCopy {
		v.listed.Add(1)
	}
	return nil
}

const (
	listRounds    = 4  // tries of all servers of a volume
	listCompacted = 20 // retries for a volume whose listing is interrupted by compaction
)

// list passes the needles of a volume to add, from any replica that is not an orphan. begin is called before the first needle, and whenever the
// listing restarts. A volume that can't be listed is reported and marked as unreachable.
func (v *Run) list(ctx context.Context, id blob.VolumeID, begin func(), add func(blob.FileID, *client.Needle)) error {
	state := v.volumes[id]
	var last error
	for round, compacted := 0, 0; round < listRounds; {
		// The other columns stand in for a column that is away. Its stripes show whether that is enough.
		if isColumnAway(state.volume) {
			begin()
			state.unreachable, state.noCopy = true, true
			return nil
		}
		restart := false
		for i := range state.volume.Copies {
			at := &state.volume.Copies[i]
			if at.Stray || restart {
				continue
			}
			begin()
			last = v.checker.Client.ListNeedles(ctx, at.Server, uint32(id), client.ListOptions{Pair: wire.ChunkOwnerPair}, func(n *client.Needle) error {
				fid, err := blob.ParseFileID(n.FID)
				if err == nil {
					add(fid, n)
				}
				return err
			})
			switch {
			case ctx.Err() != nil:
				return ctx.Err()
			case last == nil:
				return nil
			case errors.Is(last, client.ErrCompacted) && compacted < listCompacted:
				compacted++
				restart = true
			}
		}
		if restart {
			continue
		}
		if round++; round < listRounds && !pause.For(ctx, v.pauseAfter(round, last == nil)) {
			return ctx.Err()
		}
		if err := v.refresh(ctx, id); err != nil {
			return err
		}
		if state.gone {
			begin()
			return nil
		}
	}
	begin()
	state.unreachable = true
	if state.noCopy = last == nil; state.noCopy {
		last = errors.New("no server that is up is a member of it: volume.list shows what to do")
	}
	v.fail("volume %d was not listed: %v", id, last)
	return nil
}

func isColumnAway(v *client.Volume) bool {
	return v.Column.Set != 0 && !slices.ContainsFunc(v.Copies, func(at client.VolumeCopy) bool { return !at.Stray })
}

// pauseAfter returns the time between a round of attempts and the next one. A volume that has no copy to ask had none when the run began.
// So all such volumes share one wait, and a lost disk with hundreds of them does not take hours.
func (v *Run) pauseAfter(round int, hasNoCopy bool) time.Duration {
	first := cmp.Or(v.checker.RetryPause, time.Second)
	if hasNoCopy {
		return max(first<<round-first-time.Since(v.began), 0)
	}
	return first << (round - 1)
}

// refresh asks the masters for the current replicas of a volume.
func (v *Run) refresh(ctx context.Context, id blob.VolumeID) error {
	volumes, err := v.checker.Client.VolumeList(ctx)
	if err != nil {
		return err
	}
	state := v.volumes[id]
	for i := range volumes {
		if volumes[i].ID == uint32(id) {
			state.volume = &volumes[i]
			return nil
		}
	}
	if _, err = v.checker.Client.Lookup(ctx, uint32(id)); errors.Is(err, client.ErrNotFound) {
		state.gone, err = true, nil // it was deleted, or has expired
	}
	return err
}
