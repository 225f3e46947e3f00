package upkeep

import (
	"errors"

	"weed/internal/disk/vfs"
	"weed/storage"
	"weed/storage/record"
)

// checkHoles returns x.noRoom unless holes in deleted blobs would free enough for the copy. Holes that do not let a compaction end
// would only leave a log that can't be copied.
func (x *compaction) checkHoles() error {
	if !x.from.Chained {
		return x.noRoom
	}
	lacking := x.noRoom.NeedBytes - x.noRoom.RoomBytes
	// A hole frees nothing where a reflink copy or a snapshot has the same blocks.
	shared, _ := vfs.SharedBytes(x.from.Dat.Name())
	lacking += shared
	if int64(x.v.Status().DeletedBytes) < lacking {
		return x.noRoom
	}
	// Deleted blobs get no new readers. So whatever a socket holds of them later is either being read now, or is pinned after this.
	x.beingRead = x.v.BeingRead()
	if err := x.checkHolesFree(lacking); err != nil {
		return err
	}
	// The search for pinned pages evicts the log from the page cache, so it runs only if holes can help.
	err := x.exclusive((*storage.Log).Sync)
	if err == nil {
		x.pinned, err = vfs.FindPinned(x.from.Dat)
	}
	if err == nil && x.pinned.Any() {
		err = x.checkHolesFree(lacking)
	}
	if err == nil && !x.present.IsZero() {
		err = x.copyLive() // it writes nothing yet, and finds the blobs that would stop the copy
	}
	return err
}

// checkHolesFree returns x.noRoom if the holes would free less than the lacking bytes.
func (x *compaction) checkHolesFree(lacking int64) error {
	err := x.eachHole(func(_, length int64) error {
		lacking -= length
		return nil
	})
	if err == nil && lacking > 0 {
		return x.noRoom
	}
	return err
}

// punchHoles frees the data of the blobs that the copy leaves out.
func (x *compaction) punchHoles() error {
	err := x.exclusive(func(l *storage.Log) error { return l.Hollow(x.from, x.read) })
	if errors.Is(err, errors.ErrUnsupported) {
		return x.noRoom
	} else if err != nil {
		return err
	}
	if err := x.eachHole(x.from.Punch); err != nil {
		return err
	}
	x.v.Config().Logger.Info("the disk was too full for a compaction: the space of deleted blobs was freed first", "volume", x.v.ID())
	return nil
}

// eachHole calls do with the whole blocks in the data of each blob that is deleted or replaced at the floor, and that nobody reads any
// more. Headers and tombstones stay, so the log can still be walked. So do the blocks whose removal would change bytes in a socket.
func (x *compaction) eachHole(do func(offset, length int64) error) error {
	live, err := x.liveAtFloor()
	if err != nil {
		return err
	}
	rows := x.from.Read(0)
	for rows.Next() && rows.Row.At() < x.read {
		e := rows.Row.Entry
		atFloor, _ := live.Get(e.Key)
		served, _ := x.from.Index.Get(e.Key) // a second witness: a hole can't be undone
		if e.Size < vfs.HoleBytes || atFloor.Offset == e.Offset || served.Offset == e.Offset {
			continue
		}
		h, err := record.ReadHeader(x.from.Dat, e.At())
		if err != nil || !e.Matches(h) {
			continue // damage in a deleted blob does not stop a compaction
		}
		l, err := record.ReadLayout(x.from.Dat, x.from.Super.Version, e.At(), h)
		if err != nil || x.beingRead[l.DataOffset] {
			continue
		}
		from := (l.DataOffset + vfs.HoleBytes - 1) / vfs.HoleBytes * vfs.HoleBytes
		to := (l.DataOffset + l.DataLength) / vfs.HoleBytes * vfs.HoleBytes
		if from, to = x.pinned.Shrink(from, to); to > from {
			if err := do(from, to-from); err != nil {
				return err
			}
		}
	}
	return rows.Err
}
