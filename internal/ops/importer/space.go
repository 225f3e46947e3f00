package importer

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"time"

	"weed/client"
	"weed/internal/cluster/capacity"
	"weed/internal/ops/remote"
	"weed/internal/text/amount"
)

// rowBytes is the size up to which a content may be stored in the metadata. Those contents need not take any space in volumes.
const rowBytes = 4 << 10

// checkSpace refuses buckets that can't fit. It lists both sides for that, except for a bucket that a run with the mode Finish only completes:
// the source's writers are waiting then.
func (im *Import) checkSpace(ctx context.Context, buckets []*bucket) error {
	if im.Usable == nil || im.Mode == DryRun {
		return nil
	}
	var there, here uint64
	meter := im.Pace.Begin("measuring the source", -1)
	for _, b := range buckets {
		if im.Mode == Finish && b.exists {
			continue
		}
		listed, err := sumOf(b.listed(ctx, ""), meter.Skip)
		if isRefusal(err) { // the pass reports that
			continue
		} else if err != nil {
			return fmt.Errorf("%s: %w", b, err)
		}
		stored, err := sumOf(b.stored(ctx, ""), func(int64) {})
		if err != nil {
			return fmt.Errorf("%s: %w", b, err)
		}
		there, here = there+listed, here+stored
	}
	if there <= here {
		return nil
	}
	im.toCopy = there - here
	// What earlier runs have copied counts on both sides, so that the tolerance of the estimate does not shrink from run to run.
	d := capacity.Demand{NeedBytes: there}
	for try, began := 1, im.Source.now(); ; try++ {
		usable, err := im.Usable(ctx)
		switch d.UsableBytes = here + usable; {
		case err != nil:
			return err
		case !d.IsDoubtful():
			return nil
		case !d.IsHopeless():
			im.Report.Note("the cluster", fmt.Sprintf("the buckets may not fit: %s. The import goes on while there is space", d))
			return nil
		case im.Source.now().Sub(began) > remote.StartTime: // the disks of a new cluster report one by one
			return fmt.Errorf("the buckets do not fit into the cluster: %s. Add disks, or choose fewer buckets with -bucket", d)
		case !im.Source.backOff(ctx, try):
			return ctx.Err()
		}
	}
}

// sumOf returns the bytes that the versions of a listing take in volumes.
func sumOf(pages iter.Seq2[[]version, error], count func(bytes int64)) (sum uint64, _ error) {
	for page, err := range ahead(pages) {
		if err != nil {
			return 0, err
		}
		var bytes int64
		for i := range page {
			if v := &page[i]; v.Size > rowBytes && v.unreadable == "" {
				bytes += v.Size
			}
		}
		count(bytes)
		sum += uint64(bytes)
	}
	return sum, nil
}

// A spaceError says that the cluster has no space for a version now. It hides its cause, so that nobody repeats the call without a pause.
type spaceError struct {
	text    string
	freeing bool // space is being freed
}

func (e *spaceError) Error() string { return e.text }

// asSpaceError returns a *spaceError for the cluster's refusals for lack of space, and other errors as they are.
func asSpaceError(err error) error {
	freeing := errors.Is(err, client.ErrSlowDown)
	if freeing || remote.StatusOf(err) == http.StatusInsufficientStorage {
		return &spaceError{err.Error(), freeing}
	}
	return err
}

// freeingTime bounds the wait of one version while the cluster frees space. That is enough to encode several of the largest volumes.
const freeingTime = 2 * time.Hour

// withSpace repeats work while the cluster frees space. A cluster that only says that it is full gets some time too, because it says so for
// a moment between two encodings.
func (im *Import) withSpace(ctx context.Context, work func() error) error {
	var first, fullSince time.Time
	for try := 1; ; try++ {
		err := work()
		lack, ok := errors.AsType[*spaceError](err)
		if !ok {
			return err
		}
		now := im.Source.now()
		if try == 1 {
			first = now
		}
		if try == 1 || lack.freeing {
			fullSince = now
		}
		if now.Sub(fullSince) > remote.Patience || now.Sub(first) > freeingTime {
			return fmt.Errorf("the cluster is full%s (%w). Add disks, and repeat the command", im.describeRest(), err)
		}
		if lack.freeing && now.Sub(first) > remote.Patience {
			im.Report.Note("the cluster", "its disks are nearly full, so the import waits while erasure coding frees space")
		}
		if !im.Source.backOff(ctx, try) {
			return ctx.Err()
		}
	}
}

// describeRest names the missing bytes, if this run has measured them.
func (im *Import) describeRest() string {
	copied := uint64(im.Tally.Bytes.Load())
	if im.toCopy <= copied {
		return ""
	}
	return fmt.Sprintf(", and about %s are missing", amount.Bytes(im.toCopy-copied))
}
