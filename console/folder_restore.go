package console

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"weed/internal/ops/gateway"
	"weed/internal/text/amount"
)

const (
	// deletionPause separates two deletions. Clients delete a folder key by key, so its markers have different times.
	deletionPause = time.Minute
	// maxRestoredVersions bounds the versions and markers that are read to find a deletion.
	maxRestoredVersions = 200_000
	rewindTime          = "2006-01-02 15:04:05.000"
)

var errMalformedTime = errors.New("malformed time")

func (p *place) restoreButton(folder string) button {
	return button{Text: "Restore folder", Name: "restore", Target: link("objects", "bucket", p.bucket, "prefix", folder, "deleted", "yes")}
}

// restoreFolder rewinds a folder to the time before its last deletion. The rewind is signed with the visitor's key.
func restoreFolder(p *place) error {
	if p.folder() == "" {
		return badInput("The request names no folder.")
	}
	release, err := p.reserveSelection()
	if err != nil {
		return err
	}
	defer release()
	ctx, cancel := context.WithTimeout(p.ctx, copyTimeout)
	defer cancel()
	to, err := p.timeToRestore(ctx)
	if errors.Is(err, errMalformedTime) {
		p.showRestoreForm(p.param("time"), panel{Title: "Restore this folder?", Button: "Preview", Problem: "Give a time such as 2026-03-01 14:30:00."})
		return nil
	} else if err != nil {
		return err
	}
	// A rewind also undoes later writes. So it runs only if it still does the same to the same versions as in the preview.
	at := to.UTC().Format(rewindTime)
	sum, err := p.rewind(ctx, to, true)
	dryRun := err != nil || string(p.form().Peek("previewed")) != sum.digest
	if !dryRun {
		sum, err = p.rewind(ctx, to, false)
	}
	switch {
	case gateway.HasCode(err, "InvalidBucketState"):
		return &refusal{http.StatusConflict, "A restore needs versioning. Enable it under Settings first."}
	case gateway.HasCode(err, "AccessDenied") && sum.began.IsZero():
		return &refusal{http.StatusForbidden, "Your key may not restore this folder. That needs the right Admin for the bucket, and no policy may deny it."}
	case err != nil && dryRun:
		return err
	case err != nil:
		r := refusalOf(err)
		return &refusal{r.status, r.text + " Some objects may be restored. To go on, restore the folder again, and enter the time " + at + "."}
	case dryRun:
		p.askToRestore(at, &sum)
		return nil
	}
	text := "Restored " + amount.Of(sum.keys["restore"], "object") + "."
	if n := sum.keys["delete"]; n > 0 {
		text += " Hid " + amount.Of(n, "newer object") + "."
	}
	text += " To undo this, restore the folder again, and enter the time " + sum.began.UTC().Format(rewindTime) + "."
	if n := sum.keys["gone"] + sum.keys["changed"]; n > 0 {
		return &refusal{http.StatusConflict, amount.Of(n, "object") + " could not go back, because the version is gone or a client has just written. " + text}
	}
	return p.done(folderLink(p.bucket, p.folder()), notice{Text: text})
}

func (p *place) askToRestore(at string, sum *rewindSum) {
	box := panel{Title: "Restore " + amount.Of(sum.keys["restore"], "object") + "?", Button: "Restore",
		Help: "The whole folder will look as it did at this time, so later changes are undone, too. All versions stay. " +
			"The restored copies take " + size(sum.bytes).Text + ".",
		Fields: []field{{Name: "previewed", Value: sum.digest}}}
	if p.form().Has("previewed") {
		box.Problem = "Nothing was restored yet, because the time or the folder has changed since the last preview. "
		box.Help += " If clients keep writing to the folder, stop them, or use weed bucket rewind."
	}
	if n := sum.keys["delete"]; n > 0 {
		box.Problem += "This hides " + amount.Of(n, "object") + " that did not exist at that time. "
	}
	if n := sum.keys["gone"]; n > 0 {
		box.Problem += amount.Of(n, "object") + " can't go back, because the version of that time is gone."
	}
	p.Text = strings.Join(sum.first, "\n")
	p.showRestoreForm(at, box)
}

func (p *place) showRestoreForm(at string, box panel) {
	p.showPath(p.folder())
	box.Name, box.Fields = "restore", append(box.Fields, field{Name: "time", Label: "Time, in UTC", Value: at, Required: true})
	p.Panels = []panel{box}
	p.Links = []cell{{Text: "Cancel", Link: link("objects", "bucket", p.bucket, "prefix", p.folder(), "deleted", "yes")}}
}

// A rewindSum sums up the finished steps of a rewind.
type rewindSum struct {
	began  time.Time
	keys   map[string]int // by action
	bytes  uint64
	first  []string // lines about the first keys
	digest string   // of the time and of all actions
}

func (p *place) rewind(ctx context.Context, to time.Time, dryRun bool) (rewindSum, error) {
	const shown = 10
	sum, digest := rewindSum{keys: map[string]int{}}, sha256.New()
	fmt.Fprintln(digest, to.UnixMilli())
	for from, more := "", true; more; more = from != "" {
		step, err := p.s3.Rewind(ctx, p.bucket, p.folder(), to, dryRun, from)
		if err != nil {
			return sum, err
		}
		sum.began, from = cmp.Or(sum.began, step.Began), step.Next
		for _, e := range step.Entries {
			fmt.Fprintf(digest, "%s %q %q %q\n", e.Action, e.Key, e.ID, e.Replaces)
			sum.keys[e.Action]++
			sum.bytes += e.Size
			if len(sum.first) < shown {
				sum.first = append(sum.first, e.Action+" "+e.Key)
			} else if len(sum.first) == shown {
				sum.first = append(sum.first, "…")
			}
		}
	}
	sum.digest = hex.EncodeToString(digest.Sum(nil))
	return sum, nil
}

// timeToRestore returns the time of the form, or else the time before the folder's last deletion.
func (p *place) timeToRestore(ctx context.Context) (time.Time, error) {
	if text := strings.TrimSpace(p.param("time")); text != "" {
		to, err := time.Parse(time.DateTime, strings.TrimSuffix(text, " UTC"))
		if err != nil {
			return to, errMalformedTime
		}
		return to, nil
	}
	deleted, changed, err := p.deletedObjects(ctx)
	switch {
	case err != nil:
		return time.Time{}, err
	case changed.IsZero():
		return time.Time{}, &refusal{http.StatusNotFound, "This folder has no versions."}
	case len(deleted) == 0: // this time changes nothing, and the visitor can choose another time
		return changed, nil
	}
	return beforeLastDeletion(deleted), nil
}

// A lifetime says when the last version of a deleted object was written and deleted, in Unix milliseconds.
type lifetime struct{ written, deleted int64 }

// deletedObjects also returns when the folder was last changed.
func (p *place) deletedObjects(ctx context.Context) (all []lifetime, changed time.Time, err error) {
	q := gateway.VersionQuery{Prefix: p.folder(), Limit: 1000}
	var deleted int64 // is not 0 while a key has shown only markers
	for range maxRestoredVersions / q.Limit {
		page, err := p.s3.Versions(ctx, p.bucket, q)
		if err != nil {
			return nil, changed, err
		}
		for i := range page.Versions {
			v := &page.Versions[i]
			if v.LastModified.After(changed) {
				changed = v.LastModified
			}
			switch {
			case v.IsMarker() && (v.IsLatest || deleted != 0):
				deleted = v.LastModified.UnixMilli()
			case !v.IsLatest && deleted != 0:
				all, deleted = append(all, lifetime{v.LastModified.UnixMilli(), deleted}), 0
			default:
				deleted = 0
			}
		}
		if q.AfterKey, q.AfterVersion = page.NextKey, page.NextVersion; !page.IsTruncated {
			return all, changed, nil
		}
	}
	return nil, changed, badInput("This folder has more than " + amount.Of(maxRestoredVersions, "version") + ". Restore it with weed bucket rewind.")
}

// beforeLastDeletion goes back from the newest marker. It stops at a pause, so that objects which were deleted earlier stay deleted.
// It also stops before it would lose an object that it has passed.
func beforeLastDeletion(all []lifetime) time.Time {
	slices.SortFunc(all, func(a, b lifetime) int { return cmp.Compare(b.deleted, a.deleted) })
	common := all[0] // the time in which all objects of the deletion existed
	for _, l := range all[1:] {
		if common.deleted-l.deleted > deletionPause.Milliseconds() || l.deleted <= common.written {
			break
		}
		common = lifetime{max(common.written, l.written), l.deleted}
	}
	return time.UnixMilli(common.deleted - 1)
}
