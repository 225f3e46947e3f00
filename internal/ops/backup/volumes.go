package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/minio/crc64nvme"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/task/pace"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/storage/record"
)

const (
	// segmentBytes takes two chunks of the usual 4 MiB.
	segmentBytes = 8<<20 + 256<<10
	tailBytes    = 8 << 10
	// Frequent backups add short segments. When so many of them fit one segment, they are copied again as one.
	maxShortSegments = 32
	// maxCompactions is how often a volume may be compacted under a reader that the server does not wait for.
	maxCompactions = 10
)

// A volumeCopy extends the segments of one volume to the end of its log. They always end with a whole record.
type volumeCopy struct {
	job  *job
	crew *crew
	// volume replaces inDraft together with its segments. Another copy may save the draft after this copy has failed halfway.
	volume, inDraft *repo.Volume
	meter           *pace.Meter
	buffer          []byte

	log      *client.VolumeLog
	version  record.Version
	segments []repo.Segment // valid once edited is set
	edited   bool
	end      int64 // of the segments, in the log

	compactions int // that have made it start again
	wait        sourceWait
}

// run reports whether the point has to go without the volume.
func (c *volumeCopy) run(ctx context.Context) (gone bool, err error) {
	c.end = c.volume.Length()
	for progress := time.Now(); ; {
		before := c.end
		if err = c.try(ctx); c.end != before {
			progress = time.Now()
		}
		if errors.Is(err, client.ErrCompacted) {
			c.compactions, progress = c.compactions+1, time.Now()
		}
		switch {
		case err == nil:
			return false, cmp.Or(c.update(ctx), c.saveIfDue(ctx))
		case errors.Is(err, errVolumeGone):
			return true, nil
		case !errors.As(err, new(sourceError)):
			return false, err
		case remote.IsDenied(err) || c.compactions > maxCompactions || ctx.Err() != nil:
			return false, fmt.Errorf("volume %d can't be copied: %w", c.volume.ID, err)
		case !errors.Is(err, client.ErrCompacted) && !c.keepsWaiting(time.Since(progress), err):
			return c.giveUp(ctx)
		case !c.pause(ctx):
			return false, ctx.Err()
		}
	}
}

// await calls wait while the other copies go on. But a server keeps a compacted log only while the reads follow each other closely. So a
// copy that has lost its log twice no longer shares a slow target.
func (c *volumeCopy) await(wait func() error) error {
	if c.compactions < 2 {
		c.crew.mu.Unlock()
		defer c.crew.mu.Lock()
	}
	return wait()
}

func (c *volumeCopy) pause(ctx context.Context) bool {
	return c.await(func() error { pause.For(ctx, remote.RetryPause); return ctx.Err() }) == nil
}

func (c *volumeCopy) saveIfDue(ctx context.Context) error {
	return c.job.saveIfDue(ctx, func() error { return c.crew.update(ctx) })
}

var errVolumeGone = errors.New("the volume was deleted")

// sourceError is a failure of the cluster. It may pass when a volume has moved, or has a new primary.
type sourceError struct{ error }

func (e sourceError) Unwrap() error { return e.error }

func (c *volumeCopy) try(ctx context.Context) (err error) {
	err = c.await(func() (err error) {
		c.log, err = c.job.cluster.Client.OpenVolumeLog(ctx, c.volume.ID, c.volume.Collection)
		return err
	})
	switch {
	case errors.Is(err, client.ErrNotFound):
		return errVolumeGone
	case err != nil:
		return sourceError{err}
	case !c.log.IsCurrent():
		return sourceError{errors.New("its primary does not respond")}
	}
	c.log.Salvage = true
	if err := c.align(ctx); err != nil || c.end == c.log.Length {
		return err
	}
	if err := c.edit(ctx); err != nil {
		return err
	}
	c.joinShortSegments()
	c.log.Keep = true
	for held := 0; c.end < c.log.Length; {
		if held, err = c.step(ctx, held); err != nil {
			return err
		}
		if err := c.saveIfDue(ctx); err != nil {
			return err
		}
	}
	return nil
}

// read fills p from an offset of the log.
func (c *volumeCopy) read(ctx context.Context, p []byte, offset int64) error {
	return c.await(func() error {
		for piece := range slices.Chunk(p, wire.MaxLogBytes) {
			if err := c.log.Read(ctx, piece, offset); err != nil {
				return sourceError{err}
			}
			if err := c.meter.Add(ctx, int64(len(piece))); err != nil {
				return err
			}
			offset += int64(len(piece))
		}
		return nil
	})
}

// align drops the segments that the server's log no longer begins with.
func (c *volumeCopy) align(ctx context.Context) error {
	head := make([]byte, record.SuperblockSize)
	if err := c.read(ctx, head, 0); err != nil {
		return err
	}
	super, err := record.ParseSuperblock(head)
	if err != nil {
		return fmt.Errorf("volume %d: %w", c.volume.ID, err)
	}
	head = slices.Concat(head, make([]byte, super.ExtraLength))
	if err := c.read(ctx, head[record.SuperblockSize:], record.SuperblockSize); err != nil {
		return err
	}
	v := c.volume
	same := v.Generation == c.log.Generation() && len(v.Head) == len(head) && c.end <= c.log.Length
	if same && v.TailBytes == 0 && c.end > int64(len(head)) {
		if err := c.recallTail(ctx); err != nil {
			return err
		}
	}
	if same {
		tail := c.buffer[:min(v.TailBytes, tailBytes)]
		if err := c.read(ctx, tail, c.end-int64(len(tail))); err != nil {
			return err
		}
		same = crc64nvme.Checksum(tail) == v.Tail
	}
	if v.Head, v.Generation, c.version = head, c.log.Generation(), super.Version; !same {
		c.edited = true
		c.truncate(0)
	}
	return c.lookAtDamage(ctx)
}

// recallTail reads the tail of segments that were truncated. The length alone proves nothing, because a store that has returned to a
// snapshot writes other records at the same offsets.
func (c *volumeCopy) recallTail(ctx context.Context) error {
	if err := cmp.Or(c.job.run.Flush(), c.edit(ctx)); err != nil || len(c.segments) == 0 {
		return err
	}
	last, err := c.job.repo.ReadChecked(ctx, c.segments[len(c.segments)-1])
	if errors.Is(err, repo.ErrDamaged) {
		c.job.noteDamage(err)
		c.truncate(0)
		return nil
	}
	c.extend(nil, last)
	return err
}

// lookAtDamage drops the segments from a damaged record on, if that record was repaired since.
func (c *volumeCopy) lookAtDamage(ctx context.Context) error {
	at := c.volume.Damage
	if at == 0 {
		return nil
	}
	_, sound, err := c.checkRecord(ctx, at, func([]byte) error { return nil })
	if err == nil && sound {
		err = c.edit(ctx)
		c.truncate(at)
	}
	return err
}

// edit reads the list of segments. If the list is damaged, the volume is copied again.
func (c *volumeCopy) edit(ctx context.Context) (err error) {
	if c.edited {
		return nil
	}
	c.segments, err = c.job.repo.Segments(ctx, c.volume.Log)
	if c.edited = true; errors.Is(err, repo.ErrDamaged) {
		c.truncate(0)
		return nil
	}
	return err
}

// truncate drops the segments that end after an offset, which is 0 or the beginning of a segment with a whole record.
func (c *volumeCopy) truncate(offset int64) {
	v, kept := c.volume, 0
	for c.end = int64(len(v.Head)); kept < len(c.segments) && c.end < offset; kept++ {
		c.end += c.segments[kept].Bytes
	}
	if c.segments, v.Tail, v.TailBytes = c.segments[:kept], 0, 0; v.Damage >= c.end {
		v.Damage = 0
	}
}

func (c *volumeCopy) joinShortSegments() {
	from := c.end
	for i, s := range slices.Backward(c.segments) {
		if from -= s.Bytes; c.end-from > segmentBytes {
			return
		}
		if len(c.segments)-i >= maxShortSegments && !s.Continues {
			c.truncate(from)
			return
		}
	}
}

// update puts the segments so far into the draft.
func (c *volumeCopy) update(ctx context.Context) (err error) {
	if c.edited {
		c.volume.Log, err = c.job.run.Chain(ctx, c.segments)
	}
	if err == nil {
		*c.inDraft = *c.volume
	}
	return err
}

// step copies the next records. The buffer begins with held bytes of them, and step returns how many it holds afterwards.
func (c *volumeCopy) step(ctx context.Context, held int) (int, error) {
	b := c.buffer[:min(int64(len(c.buffer)), c.log.Length-c.end)]
	if err := c.read(ctx, b[held:], c.end+int64(held)); err != nil {
		return 0, err
	}
	var keys keyRange
	whole := eachRecord(c.version, b, func(n *record.Needle) { keys.add(n.Key) })
	if whole == 0 {
		return 0, c.copyOneRecord(ctx)
	}
	s, err := c.job.run.Put(ctx, b[:whole])
	s.MinKey, s.MaxKey = uint64(keys.min), uint64(keys.max)
	c.extend([]repo.Segment{s}, b[:whole])
	return copy(b, b[whole:]), err
}

// extend adds segments. last is the content of the last one.
func (c *volumeCopy) extend(segments []repo.Segment, last []byte) {
	for _, s := range segments {
		c.segments, c.end = append(c.segments, s), c.end+s.Bytes
	}
	tail := last[max(0, len(last)-tailBytes):]
	c.volume.Tail, c.volume.TailBytes = crc64nvme.Checksum(tail), int64(len(tail))
}

// copyOneRecord copies a record that is longer than a segment, or is damaged on the first server. If all servers have damage there,
// it copies the damage. One bad blob must not keep all others out of the backup.
func (c *volumeCopy) copyOneRecord(ctx context.Context) error {
	for left := len(c.log.Servers()); ; c.log.Avoid() {
		var segments []repo.Segment
		var last []byte
		key, sound, err := c.checkRecord(ctx, c.end, func(piece []byte) error {
			s, err := c.job.run.Put(ctx, piece)
			s.Continues = len(segments) > 0
			segments, last = append(segments, s), piece
			return cmp.Or(err, c.saveIfDue(ctx))
		})
		if err != nil {
			return err
		}
		if left--; !sound && left > 0 {
			continue
		}
		if segments[0].MinKey, segments[0].MaxKey = uint64(key), uint64(key); !sound && c.volume.Damage == 0 {
			c.volume.Damage = c.end
		}
		c.extend(segments, last)
		return nil
	}
}

// checkRecord passes the record at an offset to use, in pieces. If the record's length is unknown, that is the rest of the log.
func (c *volumeCopy) checkRecord(ctx context.Context, at int64, use func(piece []byte) error) (key blob.Key, sound bool, err error) {
	start := c.buffer[:min(longRecordHead, c.log.Length-at)]
	if err := c.read(ctx, start, at); err != nil {
		return 0, false, err
	}
	check := newLongRecord(c.version, start, c.log.Length-at)
	for done := int64(0); done < check.length; {
		piece := c.buffer[:min(int64(len(c.buffer)), check.length-done)]
		if err := c.read(ctx, piece, at+done); err != nil {
			return 0, false, err
		}
		check.add(piece, done)
		if done += int64(len(piece)); done == int64(len(piece)) && done == check.length { // a short record gets all checks
			check.unknown = eachRecord(c.version, piece, func(*record.Needle) {}) != len(piece)
		}
		if err := use(piece); err != nil {
			return 0, false, err
		}
	}
	return check.key, check.isSound(), nil
}
