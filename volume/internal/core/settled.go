package core

import (
	"time"

	"weed/internal/blob"
	"weed/replica"
	"weed/storage"
)

// ReadPatience bounds how long a read waits for a copy to know that it is current: a lease, plus the time to exclude a dead server.
const ReadPatience = 5 * time.Second

// settleStep is how often AwaitSettled looks.
const settleStep = 5 * time.Millisecond

// Current waits until a lookup of the key will find every write that was acknowledged before. The copy must be in touch with the other
// copies, and writes that it does not know to be committed must be settled. The order of the two checks matters. The error is
// storage.ErrWait.
func (n *Node) Current(r *replica.Member, v *replica.Volume, key blob.Key) error {
	switch {
	case r == nil:
		return nil
	case !r.Readable() && !r.Await(ReadPatience):
		return storage.ErrWait
	}
	return v.Settled(key, ReadPatience)
}

// SureOf returns the volume of a blob if it is here and may be read at once.
func (n *Node) SureOf(id blob.FileID) (*replica.Volume, bool) {
	v, ok := n.Store.Volume(id.Volume)
	if ok && v.Member() != nil {
		ok = v.Member().Readable() && v.Settled(id.Key, 0) == nil
	}
	return v, ok
}

// SettledEnd returns up to where a volume's log is known to be the same on all copies. ErrUnsettled: this copy does not
// know.
//
// A copy that was damaged when it was opened takes no part in its group, and does not learn what is committed. Its whole log
// may still be compared with the other copies. What they have committed at an offset belongs at that offset here, too. What
// was never committed is truncated before the copy serves again.
func (n *Node) SettledEnd(v *replica.Volume) (int64, error) {
	r := n.Store.Member(v.ID())
	if r == nil {
		length, _ := ExtentOf(v)
		return length, nil
	}
	switch status := r.Look(); {
	case status.InSync:
		return min(CommittedIn(status), v.SizeBytes()), nil
	case status.Failed && v.DamagedWhenOpened():
		return v.SizeBytes(), nil
	}
	return 0, ErrUnsettled
}

// AwaitSettled is like SettledEnd, but first waits briefly for bytes that are here and about to be committed. A follower learns of a commit
// a little later than the primary.
func (n *Node) AwaitSettled(v *replica.Volume, offset int64) (int64, error) {
	look := time.NewTicker(settleStep)
	defer look.Stop()
	for deadline := time.Now().Add(ReadPatience); ; <-look.C {
		end, err := n.SettledEnd(v)
		r := n.Store.Member(v.ID())
		if err != nil || end >= offset || r == nil || LengthIn(r.Look()) < offset || time.Now().After(deadline) {
			return end, err
		}
	}
}
