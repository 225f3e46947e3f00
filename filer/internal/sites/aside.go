package sites

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/wire"
)

const (
	listedAtOnce    = 1000
	discardedAtOnce = 100
	maxKeepDays     = 36_500
)

var kindNames = map[objects.KeptKind]string{objects.KeptVersion: "version", objects.KeptDescription: "description", objects.KeptSettings: "settings",
	objects.KeptNote: "deletion"}

// selects reports whether the order is about something that is set aside.
func (a *admin) selects(k *objects.Kept) bool {
	return !k.At.Before(a.Since) && (k.Unsent || !a.Unsent) && (a.ID == "" || a.ID == hex.EncodeToString([]byte(k.ID)))
}

func (a *admin) keep(ctx context.Context) error {
	if a.Days < 1 || a.Days > maxKeepDays {
		return fmt.Errorf("give 1 to %d days", maxKeepDays)
	}
	return a.changeRegistry(ctx, func(r *registry) error { r.KeepDays = a.Days; return nil })
}

func (a *admin) listAside(ctx context.Context) error {
	b, _ := a.bucket(a.Bucket) // Do has seen that the store has buckets
	from, _ := store.ParseName(string(a.After))
	a.result.KeepDays = a.r.keepDays()
	for k, err := range b.Aside(ctx, a.Prefix, from) {
		if err != nil {
			return err
		}
		if len(a.result.Aside) == listedAtOnce {
			a.result.Next = []byte(store.Name{Key: k.Key, ID: k.ID}.Text())
			break
		}
		if !a.selects(k) {
			continue
		}
		one := wire.SetAside{ID: hex.EncodeToString([]byte(k.ID)), Key: k.Key, Kind: kindNames[k.Kind], Version: k.VersionID, Size: k.Size, At: k.At, Unsent: k.Unsent}
		if k.Kind == objects.KeptVersion && k.DeleteMarker {
			one.Kind = "marker"
		}
		a.result.Aside = append(a.result.Aside, one)
	}
	return nil
}

// discard deletes what selects chooses, and returns how much that was.
func (b *bucket) discard(ctx context.Context, prefix string, selects func(*objects.Kept) bool) (count int64, _ error) {
	var due []*objects.Kept
	flush := func() error {
		n, err := b.Discard(ctx, due)
		count, due = count+int64(n), due[:0]
		return err
	}
	for k, err := range b.Aside(ctx, prefix, store.Name{}) {
		if err == nil && selects(k) {
			if due = append(due, k); len(due) == discardedAtOnce {
				err = flush()
			}
		}
		if err != nil {
			return count, err
		}
	}
	err := flush()
	return count, err
}

func (a *admin) discardAside(ctx context.Context) (err error) {
	b, _ := a.bucket(a.Bucket)
	var chosen int64
	a.result.Count, err = b.discard(ctx, a.Prefix, func(k *objects.Kept) bool {
		if !a.selects(k) {
			return false
		}
		chosen++
		return true
	})
	if err == nil && chosen > a.result.Count {
		a.say("Versions that are retained in compliance mode stay: %d.", chosen-a.result.Count)
	}
	return errors.Join(err, b.ReviewUnsent(ctx))
}

// restore brings back what the order selects. Of several states of one version it takes the oldest, which is the state at the time Since.
func (a *admin) restore(ctx context.Context) error {
	b, _ := a.bucket(a.Bucket)
	to, err := b.all.Bucket(ctx, cmp.Or(a.To, a.Bucket))
	if err != nil {
		return err
	}
	if to.Site.IsReadOnly() {
		return fmt.Errorf("%s has to stay equal to its home: name another bucket with -to, or promote it first", to.Name)
	}
	var ofKey []*objects.Kept
	var failed int64
	flush := func() {
		slices.SortStableFunc(ofKey, func(x, y *objects.Kept) int { return x.Modified.Compare(y.Modified) }) // the newest becomes the latest
		for _, k := range ofKey {
			if err := b.Restore(ctx, k, to); err == nil {
				a.result.Count++
			} else if failed++; failed <= namedKeys {
				a.say("%q was not restored: %v", k.Key, err)
			}
		}
		ofKey = ofKey[:0]
	}
	for k, err := range b.Aside(ctx, a.Prefix, store.Name{}) {
		if err != nil {
			return err
		}
		if len(ofKey) > 0 && ofKey[0].Key != k.Key {
			flush()
		}
		if !a.selects(k) || k.DeleteMarker || k.Kind == objects.KeptSettings && a.ID == "" {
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
	if flush(); failed > 0 {
		return fmt.Errorf("%d were restored, and %d were not", a.result.Count, failed)
	}
	if a.result.Count == 0 {
		return errors.New("nothing that can be restored matches: site.aside lists what is set aside")
	}
	return nil
}
