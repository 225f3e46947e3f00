// Package importer copies the buckets of another S3 server into a cluster, with the identity of every version. It only reads the source.
//
// A run keeps no state. It lists the source and the cluster side by side, and removes the differences, so it may be killed and repeated.
// What it can't take over becomes a line of the report. docs/design/import.md gives the reasons.
package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"weed/filer/objects"
	"weed/internal/minio"
	"weed/internal/task/pace"
)

// Mode is what a run does.
type Mode int

// The modes.
const (
	Copy   Mode = iota // takes over what the listings show to have changed
	DryRun             // changes nothing
	Finish             // asks the source about every version, compares both sides again, and opens the buckets
)

// Import is one run.
type Import struct {
	Source *Source
	Target Target
	Report *Report
	Mode   Mode
	// Buckets are the names of the buckets, or none for all.
	Buckets []string
	// Unlisted has the keys of each bucket that the source does not list.
	Unlisted map[string][]string
	// Drives are directories of a MinIO, on which the import finds such keys itself.
	Drives  minio.Drives
	Workers int
	// SkipETagCheck is for a source whose ETags are no digests of the contents.
	SkipETagCheck bool
	Pace          pace.Pace
	// Users, unless nil, brings the users of a MinIO, or only reports on them. It returns the number of records that it has changed, or would change.
	Users func(ctx context.Context, dryRun bool) (changes int, err error)
	// Usable, unless nil, returns how much more data the cluster takes.
	Usable func(context.Context) (bytes uint64, err error)

	Tally    Tally
	refused  []string // the buckets that the report names as left out
	toCopy   uint64   // about the bytes of this run; 0 if they were not measured
	meter    *pace.Meter
	throttle *throttle
}

// Tally counts what a run has done, or would do.
type Tally struct {
	Skipped                        atomic.Int64 // buckets whose import had finished before
	Buckets, Opened                atomic.Int64
	Copied, Changed, Removed, Same atomic.Int64 // versions and delete markers
	Bytes                          atomic.Int64 // of the copied versions
	LengthOnly                     atomic.Int64 // copied versions that no digest could verify
	Compliance                     atomic.Int64 // copied versions that nobody can delete before their retention ends
	Outrun                         atomic.Int64 // versions that the source has replaced or deleted after it had listed them
}

// ErrNotFinished says that a run with the mode Finish has opened no bucket.
var ErrNotFinished = errors.New("the import is not finished, and no bucket was opened")

// Run returns nil even if the report has differences, except in the mode Finish.
func (im *Import) Run(ctx context.Context) error {
	buckets, err := im.choose(ctx)
	if err != nil {
		return err
	}
	if err := im.dropFinishedUsers(ctx, len(buckets) == 0 && im.Tally.Skipped.Load() > 0); err != nil {
		return err
	}
	if im.Source.isMinIO && len(buckets) > 0 && im.Unlisted == nil && im.Drives == nil {
		im.Report.Note("the source", `MinIO does not list the keys below another key, such as "r/s" beside "r", even if "r" has only a delete marker. `+
			"They come only if you name MinIO's directory with -drives")
	}
	if im.Source.isMinIO && len(buckets) > 0 {
		im.Report.Note("the source", `MinIO takes the key "/a.jpg" for "a.jpg", and so do the imported buckets. Other buckets need weed bucket slash -drop, `+
			"or a gateway with -s3.dropSlash")
		im.Report.Note("the source", "MinIO lets web pages of every origin use a bucket, unless MINIO_API_CORS_ALLOW_ORIGIN is set. "+
			"weed needs CORS rules for that, or a gateway with -s3.allowedOrigins")
	}
	if err := im.checkSpace(ctx, buckets); err != nil {
		return err
	}
	im.meter, im.throttle = im.Pace.Begin("contents", -1), newThrottle(im.Workers, im.Source.now)
	for _, b := range buckets {
		if err := b.run(ctx); err != nil {
			return err
		}
	}
	if im.Users != nil {
		if _, err := im.Users(ctx, im.Mode == DryRun); err != nil {
			return err
		}
	}
	if im.Mode == Finish {
		return im.finish(ctx, buckets)
	}
	if n := im.Report.Failures(); n > 0 {
		return fmt.Errorf("the source has failed to deliver what the report marks as failed (%d): run the import again", n)
	}
	return nil
}

// dropFinishedUsers leaves the users alone once the cluster has taken the source's place. The operator manages them here from then on.
func (im *Import) dropFinishedUsers(ctx context.Context, allFinished bool) error {
	if im.Users == nil {
		return nil
	}
	r, err := im.Target.ask(ctx, &objects.ImportCall{Op: objects.ImportUnfinished, Source: im.Source.ID()})
	if r.Finished || allFinished {
		im.Users = nil
		im.Report.Note("users", "the import has finished before, so they are left alone. weed user import takes over later changes")
	}
	return err
}

// choose returns the buckets that this run may write. It changes nothing, and fails if the operator has named a bucket that can't be imported.
func (im *Import) choose(ctx context.Context) (chosen []*bucket, err error) {
	names, named := slices.Compact(slices.Sorted(slices.Values(im.Buckets))), len(im.Buckets) > 0
	if !named {
		if names, err = im.Source.buckets(ctx); err != nil {
			return nil, err
		}
	}
	for name := range im.Unlisted {
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("the file of keys names the bucket %q, which is not among the buckets of this run", name)
		}
	}
	for _, name := range names {
		b := &bucket{Import: im, name: name}
		switch refusal, err := b.look(ctx); {
		case err != nil:
			return nil, err
		case refusal == "":
			if err := b.checkDrives(); err != nil {
				return nil, err
			}
			chosen = append(chosen, b)
		case refusal == finishedText, refusal == deletedText:
			im.Tally.Skipped.Add(1)
			im.Report.Note(b.String(), refusal)
		case named:
			return nil, fmt.Errorf("%s: %s", b, refusal)
		default:
			im.refused = append(im.refused, name)
			im.Report.Differs(b.String(), refusal)
		}
	}
	if !named {
		err = im.reportMissing(ctx, names)
	}
	return chosen, err
}

// Unfinished returns the buckets of the source that are read-only here.
func (im *Import) Unfinished(ctx context.Context) ([]string, error) {
	r, err := im.Target.ask(ctx, &objects.ImportCall{Op: objects.ImportUnfinished, Source: im.Source.ID()})
	return r.Unfinished, err
}

// reportMissing names the unfinished buckets that the source no longer lists.
func (im *Import) reportMissing(ctx context.Context, listed []string) error {
	unfinished, err := im.Unfinished(ctx)
	for _, name := range unfinished {
		if !slices.Contains(listed, name) {
			im.Report.Differs(fmt.Sprintf("bucket %q", name), "the source no longer lists it, so it stays here as it is, and read-only until weed import -abandon")
		}
	}
	return err
}

// finish compares both sides once more, and opens the buckets if nothing stands against that.
func (im *Import) finish(ctx context.Context, buckets []*bucket) error {
	if err := im.Report.obstacle(); err != nil {
		return err
	}
	for _, b := range buckets {
		if err := b.compare(ctx); err != nil {
			return err
		}
	}
	if err := im.compareRest(ctx); err != nil {
		return err
	}
	if err := im.Report.obstacle(); err != nil {
		return err
	}
	for _, b := range buckets {
		if err := b.open(ctx); err != nil {
			return fmt.Errorf("%w. Run the same command again: it leaves the buckets alone that it has opened", err)
		}
	}
	// The operator has agreed to go without these buckets, so no later run asks again.
	ended := im.refused
	if im.Users != nil && len(im.Buckets) == 0 { // otherwise the clients of the other buckets still use the source
		ended = append(ended, "")
	}
	for _, name := range ended { // the refusal of a server of 0.7.0 is no error
		if _, err := im.Target.ask(ctx, &objects.ImportCall{Op: objects.ImportFinish, Source: im.Source.ID(), Bucket: name}); err != nil {
			return err
		}
	}
	return nil
}

// compareRest looks for buckets and users that are new at the source.
func (im *Import) compareRest(ctx context.Context) error {
	if len(im.Buckets) == 0 {
		before := im.Source.listed
		now, err := im.Source.buckets(ctx)
		if err != nil {
			return err
		}
		if !slices.Equal(before, now) {
			im.Report.changed("the list of buckets")
		}
	}
	if im.Users == nil {
		return nil
	}
	changes, err := im.Users(ctx, true)
	if changes > 0 {
		im.Report.changed("users, keys or policies")
	}
	return err
}

// Abandon lets clients write the unfinished buckets of a source as they are, and returns their names. It does not ask the source.
// only has the names of buckets, or none for all.
func Abandon(ctx context.Context, target Target, sourceID string, only []string) (opened []string, err error) {
	r, err := target.ask(ctx, &objects.ImportCall{Op: objects.ImportUnfinished, Source: sourceID})
	for _, name := range only {
		if err == nil && !slices.Contains(r.Unfinished, name) {
			err = fmt.Errorf("the bucket %q has no unfinished import from %s", name, sourceID)
		}
	}
	if err != nil || len(r.Unfinished) == 0 {
		return nil, cmp.Or(err, fmt.Errorf("no bucket has an unfinished import from %s", sourceID))
	}
	for _, name := range r.Unfinished {
		if len(only) > 0 && !slices.Contains(only, name) {
			continue
		}
		call := objects.ImportCall{Op: objects.ImportDescribe, Source: sourceID, Bucket: name}
		there, err := target.ask(ctx, &call)
		if err == nil && there.Bucket != nil {
			call.Op, call.Settings, call.Abandons = objects.ImportOpen, *there.Bucket, true
			err = target.insist(ctx, &call)
		}
		if err != nil {
			return opened, err
		}
		opened = append(opened, name)
	}
	return opened, nil
}
