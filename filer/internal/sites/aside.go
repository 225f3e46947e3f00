package sites

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"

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
		one := wire.SetAside{ID: hex.EncodeToString([]byte(k.ID)), Key: k.Key, Kind: kindNames[k.Kind], Version: k.VersionID, Size: k.Size, At: k.At,
			Unsent: k.Unsent, RetainedUntil: k.RetainedUntil(a.Clock.Cutoff(a.Now()))}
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
		a.say("Versions that are retained in compliance mode stay: %d. -acknowledge ends their report.", chosen-a.result.Count)
	}
	if list, failure := a.allBuckets(ctx); failure == nil && a.result.Count > 0 { // a link that waits for space goes on at once
		_ = a.measureAside(ctx, list, a.overview(ctx)) // or else after the next round of the patrol
	}
	return errors.Join(err, b.ReviewUnsent(ctx))
}

// acknowledge ends the report of unsent changes. They stay.
func (a *admin) acknowledge(ctx context.Context) error {
	b, _ := a.bucket(a.Bucket)
	rows, err := b.Notes(ctx)
	note, found := rows[objects.NoteUnsent]
	if !found {
		return cmp.Or(err, fmt.Errorf("%s reports no unsent changes", b.name))
	}
	if err = b.Acknowledge(ctx, note); errors.Is(err, store.ErrConflict) {
		return errors.New("more unsent changes were set aside just now: look at them, and repeat the command")
	}
	return err
}
