package shell

import (
	"context"
	"fmt"
	"strings"

	"weed/client/filer"
	"weed/internal/blob"
	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

// This file finds the files and objects that have lost data.

// maxNamedBlobs is how many damaged blobs a filer of 0.5.0 can look up. It takes them only in the URL.
const maxNamedBlobs = 250

// naming is the search for the names. Each round reads all metadata, and looks up one batch of damaged blobs.
type naming struct {
	report *storeReport
	bar    progressBar
	verify func(unreadable string, hear func(*filer.VerifyEvent) error) (filer.VerifyResult, error)
	rounds int
	heard  bool // the filer has begun a round
	failed bool // further rounds would fail, too
}

// checkNames is fs.verify, if the store has files or objects.
func (c *storeCheck) checkNames(ctx context.Context, e *Env, s *survey) {
	n := naming{report: &c.report, bar: c.bar, verify: func(unreadable string, hear func(*filer.VerifyEvent) error) (filer.VerifyResult, error) {
		return verifyNames(ctx, e, s, filer.VerifyOptions{Unreadable: unreadable, Indexes: !c.deep && len(c.report.LostVolumes) == 0}, hear)
	}}
	n.run(wire.MaxUnreadable)
}

func (n *naming) run(atOnce int) {
	var batch []string
	err := n.report.lostBlobs.each(func(fid string) {
		if batch = append(batch, fid); len(batch) == atOnce {
			n.name(batch)
			batch = batch[:0]
		}
	})
	if len(batch) > 0 || n.rounds == 0 {
		n.name(batch)
	}
	if err != nil {
		addFind(&n.report.Unchecked, problems.Sentence(err.Error()))
	}
}

// name lists the files and objects of some damaged blobs, and then the blobs for which it has found none.
func (n *naming) name(fids []string) {
	r, unnamed := n.report, make(map[blob.FileID]bool, len(fids))
	for _, fid := range fids {
		unnamed[withoutCookie(fid)] = true
	}
	if !n.failed {
		err := n.round(fids, unnamed)
		n.failed = err != nil
		// An older filer refuses a long list, or closes the connection while the list is being sent.
		if refusal := err; refusal != nil && !n.heard && len(fids) > maxNamedBlobs {
			if err = n.round(fids[:maxNamedBlobs], unnamed); err == nil {
				addFind(&r.Unchecked, fmt.Sprintf("Only %d damaged blobs were looked up by name. The filer may run an older release: %v.",
					maxNamedBlobs, explain(refusal)))
			}
		}
		if err != nil {
			addFind(&r.Unchecked, "The files and objects were not checked: "+explain(err).Error()+".")
		}
	}
	n.rounds++
	for _, fid := range fids {
		if id := withoutCookie(fid); unnamed[id] && !r.columns[id.Volume] {
			r.lostLines.add("the blob " + fid)
		}
	}
}

// round sets the blobs in unnamed to false for which the filer names a file.
func (n *naming) round(fids []string, unnamed map[blob.FileID]bool) error {
	r, first := n.report, n.rounds == 0
	result, err := n.verify(strings.Join(fids, " "), func(event *filer.VerifyEvent) error {
		n.heard = true
		switch d := event.Dangling; {
		case event.Progress != nil:
			n.bar.showVerify(event.Progress)
		case event.Failure != "":
			addFind(&r.Unchecked, problems.Sentence(event.Failure))
		case d != nil && !d.Aside: // an administrator has moved the others to /lost+found
			_, isDamaged := unnamed[withoutCookie(d.FID)]
			if isDamaged {
				unnamed[withoutCookie(d.FID)] = false
			}
			if first || isDamaged { // every round reports the files whose chunks are gone
				if !d.Further {
					r.LostCount++
				}
				addFind(&r.Lost, *d)
				r.lostLines.add(danglingText(d))
			}
		}
		return nil
	})
	if first {
		r.Files, r.LeakBytes, r.Indexed = result.Files, result.LeakBytes, result.Indexed
		if result.Unused > max(result.Blobs/20, 1000) { // fewer may have been deleted since the last heartbeat
			r.UnusedBlobs = result.Unused
		}
		if result.Repairable > 0 {
			addFind(&r.Faults, repairableText(result.Repairable))
		}
	}
	return err
}
