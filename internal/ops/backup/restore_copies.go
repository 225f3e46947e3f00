package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/wire"
	"weed/storage/record"
)

// askTime bounds a short request to a volume server, whose disk may hang.
const askTime = 5 * time.Second

// condition says whether a restored volume can be read.
type condition uint8

const (
	readable condition = iota
	unready            // a disk that works has a whole copy, but does not serve it
	lost               // no disk that works has a whole copy
)

// restoredCopies looks at the copies on the volume servers themselves. The masters hear of a failure late, and they still list the last copy
// of a volume when its disk is dead.
type restoredCopies struct{ *Cluster }

// listed returns what the masters know of a volume, which may be nothing.
func (c restoredCopies) listed(ctx context.Context, id uint32) (client.Volume, error) {
	all, err := c.Client.VolumesOf(ctx, id)
	if i := slices.IndexFunc(all, func(v client.Volume) bool { return v.ID == id }); i >= 0 {
		return all[i], err
	}
	if errors.Is(err, client.ErrNotFound) {
		err = nil
	}
	return client.Volume{}, err
}

func (c restoredCopies) probe(ctx context.Context, v *repo.Volume, sentTo string) (condition, error) {
	now, err := c.listed(ctx, v.ID)
	if err != nil {
		return unready, err
	}
	if sentTo != "" && !slices.ContainsFunc(now.Copies, func(at client.VolumeCopy) bool { return at.Server == sentTo }) {
		now.Copies = append(now.Copies, client.VolumeCopy{Server: sentTo, Stray: true}) // it has not reported the volume yet
	}
	found := lost
	for _, at := range now.Copies {
		// Any other orphan replica is a copy that the masters have begun, or that they will not adopt by themselves.
		if at.Stray && at.Server != sentTo && now.Reason != "" || at.BrokenDisk {
			continue
		}
		switch whole, err := c.isWholeOn(ctx, at.Server, v); {
		case remote.IsDenied(err):
			return unready, err
		case err != nil, !whole:
		case !at.Stray && c.serves(ctx, at.Server, v.ID):
			return readable, nil
		default:
			found = unready
		}
	}
	return found, ctx.Err()
}

func (c restoredCopies) isWholeOn(ctx context.Context, server string, v *repo.Volume) (bool, error) {
	length, err := c.lengthOn(ctx, server, v.ID)
	if !errors.Is(err, client.ErrNotFound) {
		return !isShort(v, length), err
	}
	// Servers up to 0.4.0 do not know that request, so any copy there counts.
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	return true, c.Client.GetJSON(ctx, server, fmt.Sprint(wire.PathReplicationStatus, "?volumeId=", v.ID), new(wire.ReplicationStatus))
}

// isShort reports whether a log lacks records of a saved volume. A server may truncate a damaged record at the end of a log.
func isShort(v *repo.Volume, length int64) bool { return length < cmp.Or(v.Damage, v.Length()) }

// lengthOn returns how many bytes were ever written to a copy. Its size does not show that, because an encoding or a vacuum compacts it.
func (c *Cluster) lengthOn(ctx context.Context, server string, id uint32) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	var log wire.OrphanLog
	err := c.Client.GetJSON(ctx, server, fmt.Sprint(wire.PathOrphan, "?volumeId=", id), &log)
	return log.Length, err
}

// serves reports whether a copy is in sync, and can be read. A checksum comes from the disk, and not from the page cache.
func (c restoredCopies) serves(ctx context.Context, server string, id uint32) bool {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	var status wire.ReplicationStatus
	if c.Client.GetJSON(ctx, server, fmt.Sprint(wire.PathReplicationStatus, "?volumeId=", id), &status) != nil || !status.InSync {
		return false
	}
	path := fmt.Sprint(wire.PathVolumeChecksum, "?volumeId=", id, "&offset=0&length=", record.SuperblockSize)
	return c.Client.GetJSON(ctx, server, path, new(wire.LogChecksum)) == nil
}

func (c restoredCopies) discard(ctx context.Context, v *repo.Volume) (gone bool, _ error) {
	now, err := c.listed(ctx, v.ID)
	if err != nil {
		return false, err
	}
	isNewer := func(at client.VolumeCopy) bool {
		length, _ := c.lengthOn(ctx, at.Server, v.ID) // the last report has to do for a server that does not respond
		return max(length, int64(at.SizeBytes)) > v.Length()
	}
	if slices.ContainsFunc(now.Copies, isNewer) {
		return false, fmt.Errorf("volume %d can't be read, and is not sent again, because it has writes that are newer than the point: %s", v.ID, repeatAdvice)
	}
	for _, at := range now.Copies {
		c.delete(ctx, at.Server, v)
	}
	return len(now.Copies) == 0, nil
}

// delete ignores errors. A server can't remove files from a broken disk, but it stops reporting the copy, and only that counts.
func (c restoredCopies) delete(ctx context.Context, server string, v *repo.Volume) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	var who wire.ServerIdentity
	if c.Client.GetJSON(ctx, server, wire.PathIdentity, &who) == nil {
		path := wire.CommandPath(wire.PathVolumeDelete, who.Name, who.Cluster)
		_ = c.Client.PostJSON(ctx, server, path, wire.DeleteVolume{ID: v.ID, Collection: v.Collection}, nil)
	}
}

func (c restoredCopies) recorded(ctx context.Context, v *repo.Volume) (p blob.Placement, ok bool, _ error) {
	now, err := c.listed(ctx, v.ID)
	if err != nil || now.ID == 0 {
		return p, false, err
	}
	p, err = blob.ParsePlacement(now.Replication)
	return p, true, err
}
