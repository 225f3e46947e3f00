package stores

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/state"
)

const (
	// maxLocks bounds the pairs of a bucket and a collection in one record, which masters exchange in one request.
	maxLocks = 2048
	// askedAtOnce is how many buckets a server looks for after each report.
	askedAtOnce = 8
)

// Protect records that the collections of some volumes hold locked versions of a bucket. They can't be deleted until the bucket is.
// Masters know nothing of single locks, and a legal hold has no end. Errors: node.ErrRefused.
func (c *Controller) Protect(locked *wire.LockedVolumes) error {
	c.deleting.Lock()
	defer c.deleting.Unlock()
	var locks []wire.LockedCollection
	for _, id := range locked.Volumes {
		// The default collection can't be deleted. Nothing is left to protect of a volume that is gone.
		if v, ok := c.term.VolumeOrColumn(blob.VolumeID(id)); ok && v.Collection != "" && v.State != state.Deleting {
			locks = append(locks, wire.LockedCollection{Collection: v.Collection, Bucket: locked.Bucket})
		}
	}
	if len(locks) == 0 {
		return nil
	}
	c.exchangeOnce()
	changed, err := c.addLocks(locked.Store, locks)
	if changed {
		c.exchange() // the other masters have the record before the lock is acknowledged
	}
	return err
}

// exchangeOnce makes sure that this term has asked the other masters for their records.
func (c *Controller) exchangeOnce() {
	c.mu.Lock()
	exchanged := c.exchanged
	c.mu.Unlock()
	if !exchanged {
		c.exchange()
	}
}

func (c *Controller) addLocks(store string, locks []wire.LockedCollection) (changed bool, err error) {
	c.mu.Lock()
	defer c.unlockAndSave()
	known, r := c.book.known(), wire.StoreRecord{ID: store, Location: "not reported yet"}
	if i := indexOf(known, store); i >= 0 {
		r = known[i]
	}
	for _, lock := range locks {
		if !slices.Contains(r.Locks, lock) {
			r.Locks, changed = append(slices.Clip(r.Locks), lock), true
		}
	}
	if len(r.Locks) > maxLocks {
		return false, fmt.Errorf("%w: more than %d buckets have locked data in collections: put such buckets into the default collection", node.ErrRefused, maxLocks)
	}
	if changed {
		c.put(r)
	}
	return changed, nil
}

// release ends the protection for the buckets that a report calls deleted. It returns some of the remaining buckets. c.mu is held.
func (c *Controller) release(report *wire.StoreReport) (ask []wire.LockedBucket) {
	known := c.book.known()
	i := indexOf(known, report.ID)
	if i < 0 || len(known[i].Locks) == 0 {
		return nil
	}
	r := known[i]
	r.Locks = slices.DeleteFunc(slices.Clone(r.Locks), func(l wire.LockedCollection) bool { return slices.Contains(report.Deleted, l.Bucket) })
	if len(r.Locks) < len(known[i].Locks) {
		c.put(r)
	}
	for _, i := range rand.Perm(len(r.Locks))[:min(len(r.Locks), askedAtOnce)] {
		ask = append(ask, r.Locks[i].Bucket)
	}
	return ask
}

// UnlessLocked calls remove unless a collection holds locked data. No lock is added meanwhile. Errors: node.ErrRefused, and those of remove.
func (c *Controller) UnlessLocked(collection string, remove func() error) error {
	c.deleting.Lock()
	defer c.deleting.Unlock()
	c.exchangeOnce()
	for _, r := range c.book.known() {
		if i := slices.IndexFunc(r.Locks, func(l wire.LockedCollection) bool { return l.Collection == collection }); i >= 0 {
			return fmt.Errorf("%w: the collection %s holds versions of the bucket %s, which has object lock. Delete that bucket first",
				node.ErrRefused, collection, r.Locks[i].Bucket.Name)
		}
	}
	return remove()
}
