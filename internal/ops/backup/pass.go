package backup

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"weed/client"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/task/pace"
)

// copyVolumes brings the draft's volumes up to date with all that was acknowledged before the call. named is nil until the names are saved.
func (j *job) copyVolumes(ctx context.Context, step string, named *namedChunks) error {
	var all []client.Volume
	err := remote.Persist(ctx, remote.Patience, func() (err error) {
		all, err = j.cluster.Client.VolumeList(ctx)
		return err
	})
	if err != nil {
		return err
	}
	p := &j.run.Draft
	p.Unread = nil // only the last pass counts
	sets, total := j.draftVolumes(all)
	m := j.Begin(step, total)
	// The sets come first, because a column may have become an ordinary volume since the list.
	if err := j.copySets(ctx, sets, named, m); err != nil {
		return err
	}
	gone, err := j.copyLogs(ctx, all, m)
	if err != nil {
		return err
	}
	filled := map[uint64]bool{}
	for i := range p.Volumes {
		if c := &p.Volumes[i].Column; c.Bytes > 0 {
			filled[c.Set] = true
		}
	}
	p.Volumes = slices.DeleteFunc(p.Volumes, func(v repo.Volume) bool { return gone[v.ID] || v.IsColumn() && !filled[v.Column.Set] })
	return nil
}

// draftVolumes gives the draft the listed volumes, without parity. It returns one column of each set, in ascending order, and about how many
// bytes the draft lacks.
func (j *job) draftVolumes(all []client.Volume) (sets []*client.Volume, total int64) {
	p := &j.run.Draft
	had, now, bySet := map[uint32]repo.Volume{}, map[uint32]repo.Volume{}, map[uint32]*client.Volume{}
	for _, v := range p.Volumes {
		had[v.ID] = v
	}
	liveBytes := func(v *client.Volume) int64 { return int64(v.Size()) - garbageOf(v) }
	for i := range all {
		if c, first := &all[i], all[i].Column.First; c.Column.Set != 0 && (bySet[first] == nil || liveBytes(c) > liveBytes(bySet[first])) {
			bySet[first] = c
		}
	}
	for _, first := range slices.Sorted(maps.Keys(bySet)) {
		sets = append(sets, bySet[first])
		for _, v := range columnsOf(bySet[first], had) {
			now[v.ID], total = v, total+max(liveBytes(bySet[first])-v.Length(), 0)
		}
	}
	for i := range all {
		listed := &all[i]
		if listed.Column.Set != 0 {
			continue
		}
		v := had[listed.ID]
		asOrdinary(&v)
		v.ID, v.Collection, v.Garbage = listed.ID, listed.Collection, garbageOf(listed)
		if now[v.ID] = v; listed.HasUnknownWrites() {
			j.run.Draft.UnknownWrites = v.ID
		}
		if size := int64(listed.Size()); size >= v.Length() {
			total += size - v.Length()
		} else {
			total += size // it was compacted
		}
	}
	p.Volumes = slices.SortedFunc(maps.Values(now), func(a, b repo.Volume) int { return cmp.Compare(a.ID, b.ID) })
	return sets, total
}

func garbageOf(v *client.Volume) int64 {
	if len(v.Copies) == 0 {
		return 0
	}
	return int64(v.Copies[0].DeletedByteCount)
}

func (j *job) copySets(ctx context.Context, sets []*client.Volume, named *namedChunks, m *pace.Meter) (err error) {
	p := &j.run.Draft
	for _, listed := range sets {
		i, _ := p.Find(listed.Column.First)
		c := &setCopy{job: j, listed: listed, volumes: p.Volumes[i:][:listed.Column.Data], meter: m}
		if named != nil {
			if c.named, err = named.stripesIn(listed.Column.First); err != nil {
				return err
			}
		}
		lacking, err := c.run(ctx)
		if err != nil {
			return err
		}
		j.lacksStripes = j.lacksStripes || lacking > 0
	}
	return nil
}
