package stores

import (
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/term"
)

// dropTime is how long skipped keys may wait for the pending deletions of a store. A busy store always has some.
const dropTime = 30 * time.Second

// skippedKeys are the keys that a column could not compute. All columns may be up and complete while such a stripe of an object is lost.
type skippedKeys struct {
	token uint64    // changes with the keys; 0 without any
	since time.Time // of the first change that not all stores have judged, or zero
}

// skippedToken depends only on what the recorded columns report, so a new leader accepts the verifications that were made for the last one.
func (c *Controller) skippedToken() (token uint64, _ map[term.ColumnName]bool) {
	view, columns := c.term.Machine.View(), map[term.ColumnName]bool{}
	c.term.Tree.WalkColumns(func(v *wire.VolumeInfo) {
		if v.Gaps.Skipped == 0 {
			return
		}
		if id, set := blob.VolumeID(v.ID), view.SetOf(blob.VolumeID(v.ID)); set != nil && set.ID == v.Column.Set && set.Columns[id-set.First].Epoch == v.Column.Epoch {
			hash := fnv.New64a()
			fmt.Fprint(hash, set.ID, v.ID, v.Column.Epoch, v.Gaps.Skipped, v.Gaps.SkippedSum)
			token += hash.Sum64()
			columns[term.ColumnName{Set: set.ID, Epoch: v.Column.Epoch, ID: v.ID}] = true
		}
	})
	return token, columns
}

// reviewSkipped notes the token, and tells the planner when no store misses anything after that token. The verdict outlasts later tokens:
// it concerns the keys that a rebuild has skipped, and those only get fewer within an epoch.
func (c *Controller) reviewSkipped(all []wire.StoreStatus) {
	token, columns := c.skippedToken()
	c.skipped.note(token, c.term.Now())
	anyJudged, allJudged := false, len(c.unknownOwners(all)) == 0 && !slices.ContainsFunc(all, func(s wire.StoreStatus) bool { return len(s.UsedBy) == 0 })
	for _, u := range c.uses {
		if u.LostFiles > 0 || u.Unchecked || u.Restoring {
			c.term.Needless.Replace(nil)
			return
		}
		isEmptied := u.Empty && indexOf(c.book.known(), u.ID) >= 0
		anyJudged, allJudged = anyJudged || u.Stripes != nil || isEmptied, allJudged && c.skipped.isJudgedBy(&u.StoreReport)
	}
	if anyJudged && allJudged {
		c.term.Needless.Replace(columns)
	}
}

func (k *skippedKeys) note(token uint64, now time.Time) {
	if token != k.token && k.since.IsZero() {
		k.since = now
	}
	k.token = token
}

func (k *skippedKeys) isJudgedBy(r *wire.StoreReport) bool {
	return k.token == 0 || r.Stripes == nil || r.Stripes.Judged == k.token
}

// order returns wire.StoreVerdict.Skipped. Most skipped keys belong to stripes that are half deleted, and go away with the pending deletions.
func (k *skippedKeys) order(r *wire.StoreReport, now time.Time) uint64 {
	if k.isJudgedBy(r) || r.Stripes.Drops && now.Sub(k.since) < dropTime {
		return 0
	}
	return k.token
}

// unverified returns the known stores that owe a verification. A store without a running server owes one, too.
func (c *Controller) unverified(all []wire.StoreStatus) (owing []wire.StoreStatus) {
	now, allJudged := c.term.Now(), true
	for _, s := range all {
		owes := c.skipped.token != 0 && len(s.UsedBy) == 0
		for _, server := range s.UsedBy {
			r := c.uses[user{s.ID, server}].StoreReport
			owes, allJudged = owes || c.skipped.order(&r, now) != 0, allJudged && c.skipped.isJudgedBy(&r)
		}
		if owes && s.Known {
			owing = append(owing, s)
		}
	}
	if allJudged && len(owing) == 0 {
		c.skipped.since = time.Time{}
	}
	return owing
}

// leaked returns how many of the fragments with skipped keys no store needs. A store does not know the uploads and deletions of another
// store, so the lowest count is taken.
func (c *Controller) leaked() uint64 {
	var counts []uint64
	for _, u := range c.uses {
		if u.Stripes != nil {
			counts = append(counts, u.Stripes.Leaked)
		}
	}
	if c.skipped.token == 0 || counts == nil {
		return 0
	}
	return slices.Min(counts)
}
