package chunks

import (
	"cmp"
	"context"
	"slices"
	"time"

	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/task/pause"
)

const (
	// maxBacklog is how many pending deletions are put in order together. They take about 30 MB.
	maxBacklog = 256 * dropBatch
	// A mass deletion adds at least massDrops in each dropDelay. Its drops are gathered for up to gatherTime.
	massDrops, gatherTime = 100, time.Minute
	// dropRun is how many chunks of one volume follow each other. So a batch keeps several volumes and their disks busy.
	dropRun = dropBatch / 4
)

// A doomed chunk is a pending deletion with its parsed file id.
type doomed struct {
	store.Drop
	id        blob.FileID
	malformed bool        // the drop has no file id
	lead      blob.FileID // id, or the first of the stripe's fragments that are in the backlog
	turn      int32       // the number of its run within its volume
}

// A backlog is consecutive drops of the store.
type backlog struct {
	chunks []doomed
	last   string // the ID of the last drop that was read
	held   int    // drops that were read, and that a backup still needs
}

// gather reads the drops that follow an ID. During a mass deletion it waits for more: the more chunks are put in order together, the closer
// they are on the disk.
func (d *dropper) gather(ctx context.Context, after string) (backlog, error) {
	b := backlog{last: after}
	for began := time.Now(); ; {
		before := len(b.chunks)
		if err := d.extend(ctx, &b); err != nil {
			return b, err
		}
		// Writers that are paced wait for this space.
		if countKeys(b.chunks[before:]) < massDrops || d.owner.claims.pace.bytesPerSecond.Load() > 0 ||
			len(b.chunks) >= maxBacklog || b.held > 0 || time.Since(began) >= gatherTime {
			return b, nil
		}
		if !pause.For(ctx, dropDelay) {
			return b, ctx.Err()
		}
	}
}

// countKeys counts the fragments of a stripe once, because they are on different disks.
func countKeys(list []doomed) (n int) {
	for i := range list {
		if i == 0 || list[i].id.Key != list[i-1].id.Key || list[i].id.Volume == list[i-1].id.Volume {
			n++
		}
	}
	return n
}

// extend adds drops to a backlog until it is full, or the store has no more that may be deleted.
func (d *dropper) extend(ctx context.Context, b *backlog) error {
	for len(b.chunks) < maxBacklog {
		list, err := d.owner.cfg.Store.Drops(ctx, b.last, dropBatch)
		if err != nil || len(list) == 0 {
			return err
		}
		free, err := d.notHeld(ctx, list)
		if err != nil {
			return err
		}
		b.last, b.held = list[len(list)-1].ID, len(list)-len(free)
		for _, drop := range free {
			id, err := blob.ParseFileID(drop.FID)
			if err != nil {
				d.owner.cfg.Log.Error("a pending deletion has no fid and is skipped", "fid", drop.FID)
			}
			b.chunks = append(b.chunks, doomed{Drop: drop, id: id, malformed: err != nil})
		}
		if len(free) < dropBatch {
			break
		}
	}
	return nil
}

// compareFIDs orders chunks as they are stored. Keys are assigned in ascending order, so their order is close to that of the offsets.
func compareFIDs(a, b blob.FileID) int {
	return cmp.Or(cmp.Compare(a.Volume, b.Volume), cmp.Compare(a.Key, b.Key))
}

// sortForDisks orders pending deletions so that each volume is passed once, from its beginning to its end. A deletion reads the header of its
// blob, and in the order of names each of these reads would be a seek. The volumes take turns.
func sortForDisks(list []doomed) {
	findStripes(list)
	byLead := func(a, b doomed) int {
		return cmp.Or(compareFIDs(a.lead, b.lead), cmp.Compare(a.id.Volume, b.id.Volume))
	}
	slices.SortFunc(list, byLead)
	first := 0 // of the current volume
	for i := range list {
		if list[i].lead.Volume != list[first].lead.Volume {
			first = i
		}
		if list[i].turn = int32((i - first) / dropRun); i > 0 && list[i].lead == list[i-1].lead {
			list[i].turn = list[i-1].turn
		}
	}
	slices.SortFunc(list, func(a, b doomed) int { return cmp.Or(cmp.Compare(a.turn, b.turn), byLead(a, b)) })
}

// findStripes sets the lead of each drop. The masters assign a key only once, so blobs with the same key and cookie are fragments of one stripe.
func findStripes(list []doomed) {
	slices.SortFunc(list, func(a, b doomed) int {
		return cmp.Or(cmp.Compare(a.id.Key, b.id.Key), cmp.Compare(a.id.Volume, b.id.Volume))
	})
	for i := range list {
		d := &list[i]
		if d.lead = d.id; i > 0 && d.id.Key == list[i-1].id.Key && d.id.Cookie == list[i-1].id.Cookie {
			d.lead = list[i-1].lead
		}
	}
}

// cutBatch returns the first batch of a sorted list, and the rest. The fragments of a stripe stay together.
func cutBatch(list []doomed) (batch, rest []doomed) {
	n := min(dropBatch, len(list))
	for n < len(list) && n > dropBatch-erasure.MaxShards && list[n].lead == list[n-1].lead {
		n--
	}
	return list[:n], list[n:]
}
