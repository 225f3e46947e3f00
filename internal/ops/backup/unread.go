package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/ops/remote"
)

// One volume that can't be read must not keep all others out of the backup. This file gives such a volume up, and records that in the point.

const unreadAdvice = "Bring back the missing disks or servers, and run the backup again. weed check says what to do if they are lost"

// keepsWaiting reports whether a volume that has failed for some time gets another try.
func (c *volumeCopy) keepsWaiting(waited time.Duration, why error) bool {
	return !c.job.awaited[c.volume.ID] && c.wait.goesOn(c.job.Options, fmt.Sprint("volume ", c.volume.ID), waited, why)
}

// A sourceWait is the wait for one volume or set that can't be read.
type sourceWait struct{ isAnnounced bool }

// goesOn reports whether the time is not up yet, and tells the operator once what the backup waits for.
func (w *sourceWait) goesOn(opts *Options, what string, waited time.Duration, why error) bool {
	patience := cmp.Or(opts.patience, remote.Patience)
	if waited > patience/20 && !w.isAnnounced && opts.Warn != nil { // a change of the primary is not worth a warning
		w.isAnnounced = true
		opts.Warn(fmt.Sprintf("the backup waits up to %.0f seconds for %s, and then goes on without it (%v)", patience.Seconds(), what, why))
	}
	return waited <= patience
}

// giveUp leaves in the draft what the target has of the volume, and reports whether that is nothing.
func (c *volumeCopy) giveUp(ctx context.Context) (gone bool, err error) {
	if err := c.job.noteAwaited(ctx, c.volume.ID); err != nil {
		return false, fmt.Errorf("volume %d can't be copied: %w", c.volume.ID, err)
	}
	c.job.noteUnread(c.volume.ID)
	if c.end > c.inDraft.Length() { // otherwise the copy has started again, and the earlier log has more
		err = c.update(ctx)
	}
	return c.inDraft.Log.Bytes == 0, cmp.Or(err, c.saveIfDue(ctx))
}

func (j *job) noteUnread(id uint32) {
	p := &j.run.Draft
	at, _ := slices.BinarySearch(p.Unread, id)
	p.Unread = slices.Insert(p.Unread, at, id)
}

// noteAwaited lets the wait for one volume count for all volumes that are degraded now, or are on the same server.
// The other volumes still get the time for a restart of their server.
func (j *job) noteAwaited(ctx context.Context, id uint32) error {
	if j.awaited[id] {
		return nil
	}
	all, err := j.cluster.Client.VolumeList(ctx)
	server := ""
	if i := slices.IndexFunc(all, func(v client.Volume) bool { return v.ID == id }); i >= 0 && len(all[i].Copies) > 0 {
		server = all[i].Copies[0].Server
	}
	for i := range all {
		if v := &all[i]; len(v.Copies) == 0 || v.Reason != "" || v.Copies[0].Server == server {
			j.awaited[v.ID] = true
		}
	}
	return err
}

// describeUnread returns "" for no volumes.
func describeUnread(ids []uint32) string {
	if len(ids) == 0 {
		return ""
	}
	what, names := "volume", strings.ReplaceAll(strings.Trim(fmt.Sprint(ids[:min(len(ids), namedLosses)]), "[]"), " ", ", ")
	if len(ids) > 1 {
		what = "the volumes"
	}
	if more := len(ids) - namedLosses; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("its backup could not read %s %s, whose blobs may be missing or outdated", what, names)
}
