package sites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/wire"
)

// restorer carries out one restore of what is set aside, or its preview.
type restorer struct {
	*admin
	from   *bucket
	to     *objects.Bucket
	dryRun bool
	sum    wire.SiteRestored
}

func (a *admin) restore(ctx context.Context) error {
	b, _ := a.bucket(a.Bucket) // Do has seen that the store has buckets
	in, err := b.read(ctx)
	if err != nil {
		return err
	}
	if in.Site.Role == "" {
		return fmt.Errorf("%s has never had a link, so nothing is set aside. s3.bucket.rewind goes back by its versions", b.name)
	}
	r := &restorer{admin: a, from: b, dryRun: a.SiteOrder.Do == wire.SitePreviewRestore}
	if r.to, err = b.all.Bucket(ctx, cmp.Or(a.To, a.Bucket)); err != nil {
		return err
	}
	if r.to.Site.IsReadOnly() {
		return fmt.Errorf("%s has to stay equal to its home: name another bucket with -to, or promote it first", r.to.Name)
	}
	if a.IsAboutATime() {
		err = r.recover(ctx)
	} else if err = r.copySelected(ctx); err == nil && r.sum.Objects+r.sum.Failed == 0 {
		err = errors.New("nothing that can be restored matches: site.aside lists what is set aside")
	}
	if a.result.Restored, a.result.Count = &r.sum, r.sum.Objects; err == nil && !r.dryRun && r.sum.Gone+r.sum.Failed > 0 {
		err = fmt.Errorf("%d were restored, and %d were not", r.sum.Objects, r.sum.Gone+r.sum.Failed)
	}
	return err
}

// count adds the outcome for one key. Its first examples and failures are named.
func (r *restorer) count(key string, action objects.RewindAction, bytes int64, failure error) {
	switch key = shortKey(key); {
	case failure != nil:
		r.sum.Failed++
	case action == objects.RewindChanged:
		r.sum.Failed, failure = r.sum.Failed+1, errors.New("a client has changed it meanwhile")
	case action == objects.RewindGone:
		r.sum.Gone, failure = r.sum.Gone+1, errors.New("its version of that time has never arrived here, or was deleted")
	case action == objects.RewindDelete:
		r.sum.Deleted++
	default:
		r.sum.Objects, r.sum.Bytes = r.sum.Objects+1, r.sum.Bytes+bytes
	}
	if failure != nil && r.sum.Failed+r.sum.Gone <= namedKeys {
		r.say("%q was not restored: %v", key, failure)
	}
	if action != "" && len(r.sum.Examples) < namedKeys {
		r.sum.Examples = append(r.sum.Examples, fmt.Sprintf("%-10s  %s", action, key))
	}
}

// recover gives each key its state at the time Since.
func (r *restorer) recover(ctx context.Context) error {
	// Without the versions that have expired, an overwritten key would look like a new key, and would be deleted.
	if oldest := r.Clock.Trusted(r.Now()).AddDate(0, 0, -r.r.keepDays()); r.Since.Before(oldest) {
		return fmt.Errorf("this site keeps what is set aside for %d days, so it can't go back beyond %s. -restore without -since copies all that is left",
			r.r.keepDays(), oldest.UTC().Format(time.RFC3339))
	}
	recovery := objects.Recovery{From: r.from.Link, To: r.to, Time: r.Since, Prefix: r.Prefix, DryRun: r.dryRun}
	return recovery.Run(ctx, func(k *objects.Rewound, err error) { r.count(k.Key, k.Action, k.Size, err) })
}

// copySelected brings back what the order selects. Of several states of one version it takes the oldest.
func (r *restorer) copySelected(ctx context.Context) error {
	var ofKey []*objects.Kept
	flush := func() {
		slices.SortStableFunc(ofKey, func(x, y *objects.Kept) int { return x.Modified.Compare(y.Modified) }) // the newest becomes the latest
		for _, k := range ofKey {
			var err error
			if !r.dryRun {
				err = r.from.Restore(ctx, k, r.to)
			}
			r.count(k.Key, objects.RewindRestore, k.Size, err)
		}
		ofKey = ofKey[:0]
	}
	for k, err := range r.from.Aside(ctx, r.Prefix, store.Name{}) {
		if err != nil {
			return err
		}
		if len(ofKey) > 0 && ofKey[0].Key != k.Key {
			flush()
		}
		if !r.selects(k) || k.DeleteMarker || k.Kind == objects.KeptSettings && r.ID == "" {
			continue
		}
		// A description comes before the removal of its version. Then the version is restored, with the older description.
		switch i := slices.IndexFunc(ofKey, func(other *objects.Kept) bool { return other.Version() == k.Version() }); {
		case i < 0:
			ofKey = append(ofKey, k)
		case ofKey[i].Kind == objects.KeptDescription && k.Kind == objects.KeptVersion:
			k.Headers, k.Metadata, k.Tags, k.ACL = ofKey[i].Headers, ofKey[i].Metadata, ofKey[i].Tags, ofKey[i].ACL
			ofKey[i] = k
		}
	}
	flush()
	return nil
}
