package fsck

import (
	"cmp"
	"context"

	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/erasure/columnclient"
	"weed/internal/wire"
)

// A disk that returns as an older snapshot brings the fragments of deleted stripes back, and the other columns skip their keys. A run that
// uses only indexes finds no leaks. So it counts these fragments here, and status asks for a fix. Nothing is deleted on this count.

const leakedSetting = "skipped/leaked"

// LeakedFragments returns wire.StripeReport.Leaked.
func LeakedFragments(ctx context.Context, s store.Store) (uint64, error) {
	count, _, err := readNumber(ctx, s, leakedSetting)
	return count, err
}

// countLeakedFragments counts the fragments of incomplete stripes that no upload and no pending deletion explains.
func (v *Run) countLeakedFragments(ctx context.Context) (count uint64, _ error) {
	if v.lostFiles > 0 { // they may be what is left of these objects
		return 0, nil
	}
	found, size := needleSet{parts: 1, anyCookie: true, volumes: map[blob.VolumeID][]needle{}}, 0
	v.eachIncomplete(ctx, func(id blob.VolumeID, key blob.Key) {
		if size++; size <= maxCandidates {
			found.volumes[id] = append(found.volumes[id], needle{key: uint64(key)})
		}
	})
	if size == 0 {
		return 0, ctx.Err()
	}
	for _, list := range found.volumes {
		sortNeedles(list)
	}
	if err := cmp.Or(v.markClaims(ctx, &found), v.markDrops(ctx, &found)); err != nil {
		return 0, err
	}
	v.eachIncomplete(ctx, func(id blob.VolumeID, key blob.Key) { // an upload or a deletion may have ended meanwhile
		if n := found.find(id, key); n != nil && !n.is(claimed) {
			count++
		}
	})
	return count, ctx.Err()
}

// eachIncomplete visits the fragments whose keys a column has skipped, and fewer than k columns have. It leaves out a set with a column
// that does not respond, because that column may complete the stripes.
func (v *Run) eachIncomplete(ctx context.Context, visit func(blob.VolumeID, blob.Key)) {
	sets := map[blob.VolumeID]wire.Column{}
	for _, s := range v.volumes {
		if s.volume != nil && s.volume.Gaps.Skipped > 0 {
			sets[blob.VolumeID(s.volume.Column.First)] = s.volume.Column
		}
	}
	for first, column := range sets {
		set, err := v.checker.Client.Columns().Relocate(ctx, first)
		if err != nil || set == nil {
			continue
		}
		survey, err := v.listColumns(ctx, column, columnclient.Sources(set)...)
		if err != nil {
			continue
		}
		for listed := range survey.All {
			if listed.Skipped == 0 || survey.IsWhole(listed.Key) {
				continue
			}
			for position := range listed.Have.All() {
				visit(first+blob.VolumeID(position), listed.Key)
			}
		}
	}
}

// rememberJudged follows a complete run that has begun with a token.
func (v *Run) rememberJudged(ctx context.Context, token uint64) error {
	leaked, err := v.countLeakedFragments(ctx)
	if err == nil {
		err = writeNumber(ctx, v.checker.Store, leakedSetting, leaked)
	}
	if err != nil {
		return err
	}
	return writeNumber(ctx, v.checker.Store, judgedSetting, token)
}
