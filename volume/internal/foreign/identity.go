package foreign

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/storage"
	"weed/volume/internal/core"
)

// This file decides whether two logs with one volume id belong to one volume.

func (ps *Preparations) isOfOtherStore(cluster string) bool {
	theirs := clusterid.LineOf(cluster)
	return theirs.Differs(clusterid.LineOf(ps.node.Cluster())) && theirs != ps.node.Guard.Store().Line()
}

// beginsOtherwise reports whether two files of one generation are certainly the logs of two volumes. Masters on older records give out a
// volume's id and its epochs again, but not its random cookies. A damaged copy has to be repaired, so damage must not count: it leaves
// zeros, a few flipped bits, or a read error.
func beginsOtherwise(v *replica.Volume, other *otherCopy, end int64) bool {
	var own, theirs [4]byte // a record begins with its cookie
	if same, err := sameBefore(v, other, end); same || err != nil {
		return false
	}
	_, ownErr := v.ReadFile(replication.LogStart, own[:])
	_, err := other.ReadAt(theirs[:], replication.LogStart)
	return ownErr == nil && err == nil && differ(binary.BigEndian.Uint32(own[:]), binary.BigEndian.Uint32(theirs[:]))
}

// sameBefore reports whether two files of one generation have the same bytes just before an offset. Those include the time of an append.
func sameBefore(v *replica.Volume, other *otherCopy, offset int64) (bool, error) {
	from := max(offset-sampleBytes, replication.LogStart)
	if from >= offset {
		return true, nil
	}
	own, theirs := make([]byte, offset-from), make([]byte, offset-from)
	_, ownErr := v.ReadFile(from, own)
	_, err := other.ReadAt(theirs, from)
	return bytes.Equal(own, theirs), errors.Join(ownErr, err)
}

// differ reports whether two cookies are known, and are further apart than a few flipped bits explain.
func differ(a, b uint32) bool { return a != 0 && b != 0 && bits.OnesCount32(a^b) > 2 }

// Identify adds to the description of a copy what isOtherVolume asks for.
func Identify(v *replica.Volume, key blob.Key, log *wire.OrphanLog) {
	log.Blobs, log.FirstCookie = v.Status().Live, uint32(v.FirstCookie())
	if cookie, live, err := v.CookieOf(key); live && err == nil {
		log.Cookie = uint32(cookie)
	}
}

// isOtherVolume is beginsOtherwise for a copy of another generation, whose bytes can't be compared. A copy that is not ahead would be
// overwritten, so it needs a proof that it belongs to this volume. A copy that is ahead is kept anyway, and may have deleted that proof.
func (ps *Preparations) isOtherVolume(v *replica.Volume, address, path string, isAhead bool) (bool, error) {
	// A compaction keeps the order. So an older copy has the volume's oldest blob, or no blob that the volume still has.
	var oldest storage.Latest
	_ = v.Latest(0, func(l storage.Latest) bool { // damage only takes this proof away
		oldest = l
		return l.Deleted
	})
	ctx, cancel := context.WithTimeout(ps.ctx, core.FetchTimeout)
	defer cancel()
	var theirs wire.OrphanLog
	if err := ps.node.Client.GetJSON(ctx, address, fmt.Sprint(path, "&key=", uint64(oldest.Key)), &theirs); err != nil {
		return false, err
	}
	switch first := uint32(v.FirstCookie()); {
	case theirs.Blobs == 0, theirs.Cookie != 0 && theirs.Cookie == uint32(oldest.Cookie):
		return false, nil
	case theirs.Length < theirs.Origin.Floor: // an unfinished copy has nothing of its own
		return false, nil
	case first != 0 && theirs.FirstCookie != 0:
		return differ(first, theirs.FirstCookie), nil
	}
	// All histories begin alike, but a later era begins at an offset that only this volume's blobs lead to.
	sharesEra := slices.ContainsFunc(Describe(v).History, func(era wire.Era) bool {
		return era.Start > replication.LogStart && (slices.Contains(theirs.History, era) || era.Start == theirs.Length)
	})
	return !sharesEra && !isAhead, nil
}
