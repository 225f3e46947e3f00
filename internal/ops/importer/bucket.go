package importer

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"

	"weed/filer/objects"
	"weed/s3/request"
)

// bucket is the import of one bucket.
type bucket struct {
	*Import
	name     string
	exists   bool     // in the cluster
	targets  []string // of events
	settings *settings
	stopped  bool // its versions could not be compared, so it stays read-only

	reported sync.Map    // the digests of the listed versions that the report names, and of their keys
	doubted  atomic.Bool // see pass.doubtDrives
	// bareComposites says that the last checksum of unknown type was composite. A wrong guess costs a second download.
	bareComposites atomic.Bool
}

func (b *bucket) String() string { return fmt.Sprintf("bucket %q", b.name) }

func (b *bucket) call(op objects.ImportOp) *objects.ImportCall {
	return &objects.ImportCall{Op: op, Source: b.Source.ID(), Bucket: b.name}
}

const (
	finishedText = "its import has finished, so it is left alone"
	deletedText  = "its import has finished, and it was left out, or deleted here since. To import it, name it with -bucket"
)

// look returns why the bucket can't be imported, or "".
func (b *bucket) look(ctx context.Context) (refusal string, _ error) {
	badName := request.CheckBucketName(b.name)
	here, err := b.Target.ask(ctx, b.call(objects.ImportDescribe))
	b.exists, b.targets = here.Bucket != nil, here.Targets
	switch {
	case err != nil:
		return "", err
	case !b.exists && here.Finished && len(b.Buckets) == 0:
		return deletedText, nil
	case badName != nil:
		return "weed does not accept this name: " + reason(badName), nil
	case !b.exists:
	case here.Finished && !here.Bucket.Importing && len(b.Buckets) == 0: // a client may have created it again
		return finishedText, nil
	case here.Bucket.ImportedFrom == "":
		return "a bucket of this name exists here, and the import has not created it", nil
	case here.Bucket.ImportedFrom != b.Source.ID():
		return "the bucket of this name here was imported from " + here.Bucket.ImportedFrom, nil
	case !here.Bucket.Importing:
		return finishedText, nil
	}
	if b.settings, err = b.readSettings(ctx); isRefusal(err) {
		return "the source does not show it, so nothing of it is changed here: " + reason(err), nil
	}
	if err == nil && b.exists && (here.Bucket.Versioning != objects.Unversioned && !b.settings.versioned() || here.Bucket.Locking.Enabled && !b.settings.record.Locking.Enabled) {
		return "it has lost its versioning or its object lock, so the source has deleted it and created it again. " +
			"Run the import with -abandon for this bucket, delete the bucket here, and import it again", nil
	}
	return "", err
}

// run brings the settings and the versions.
func (b *bucket) run(ctx context.Context) error {
	b.Tally.Buckets.Add(1)
	for _, text := range b.settings.differences {
		b.Report.Differs(b.String(), text)
	}
	for _, text := range b.settings.notes {
		b.Report.Note(b.String(), text)
	}
	if b.Mode != DryRun {
		call := b.call(objects.ImportConfigure)
		call.Settings = b.settings.record
		r, err := b.Target.ask(ctx, call)
		if b.exists, b.stopped = true, r.Refusal != ""; b.stopped {
			b.Report.Differs(b.String(), "it is not imported: "+r.Refusal)
		}
		if err != nil || b.stopped {
			return err
		}
		if b.settings.record.DropsSlash && !r.DropsSlash {
			b.Report.Note(b.String(), "it keeps the leading slash of a key, because not all servers are known to be upgraded: "+
				"run weed bucket slash -drop for it after the import")
		}
	}
	return b.walk(ctx, &pass{bucket: b, deep: b.Mode == Finish})
}

// compare reports everything that differs, and is not in the report yet.
func (b *bucket) compare(ctx context.Context) error {
	if b.stopped {
		return nil
	}
	now, err := b.readSettings(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", b, err)
	}
	if !reflect.DeepEqual(now, b.settings) {
		b.Report.changed("the settings of " + b.String())
	}
	return b.walk(ctx, &pass{bucket: b, compares: true})
}

// walk runs a pass. A listing that the source refuses ends only this bucket.
func (b *bucket) walk(ctx context.Context, p *pass) error {
	err := p.run(ctx)
	if isRefusal(err) {
		b.stopped = true
		b.Report.Differs(b.String(), "the source does not list it, so it stays read-only: "+reason(err))
	} else if err != nil {
		return fmt.Errorf("%s: %w", b, err)
	}
	return nil
}

func (b *bucket) open(ctx context.Context) error {
	if b.stopped {
		return nil
	}
	call := b.call(objects.ImportOpen)
	call.Settings, call.Events = b.settings.record, b.settings.events
	if err := b.Target.insist(ctx, call); err != nil {
		return fmt.Errorf("%s: %w", b, err)
	}
	b.Tally.Opened.Add(1)
	return nil
}
