package keyring

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weed/internal/wire"
	"weed/s3/access"
)

// maxMirrored leaves space for the records of this site.
const maxMirrored = 7000

// site returns the other site from which a record is mirrored, or "".
func (k *Key) site() string {
	for _, field := range k.fields {
		if name, found := strings.CutPrefix(field, siteField); found {
			return cmp.Or(name, "?")
		}
	}
	return ""
}

// IsMirrored reports whether a record belongs to another site. Such a key only reads mirrors, whatever its actions say.
func (k *Key) IsMirrored() bool { return k.site() != "" }

func (k Key) from(site string) Key {
	k.fields = slices.DeleteFunc(slices.Clone(k.fields), func(field string) bool { return strings.HasPrefix(field, siteField) })
	if site != "" {
		k.fields = append(k.fields, siteField+site)
	}
	return k
}

// Confine says which buckets are mirrors of a site. The users of that site have rights only there. Without it they have none.
func (r *Ring) Confine(mirrors func(site, bucket string) bool) { r.mirrors.Store(&mirrors) }

func (r *Ring) isMirror(site, bucket string) bool {
	mirrors := r.mirrors.Load()
	return mirrors != nil && (*mirrors)(site, bucket)
}

func (d *directory) confine(who *access.Identity, site string) *access.Identity {
	return who.Confined(func(bucket string) bool { return d.mirrors(site, bucket) })
}

// isOwn reports whether the gateway's own configuration has the access key or the name of a record.
func (r *Ring) isOwn(k *Key) bool {
	own := cmp.Or(r.cfg.Own, noIdentities)
	_, hasKey := own.Secret(k.AccessKey)
	return hasKey || k.rank() >= userRank && own.HasAccount(k.Identity)
}

// A record refers only to records of lower or equal rank.
const (
	localRank = iota // of what no site shares
	policyRank
	groupRank
	userRank
	keyRank
)

func (k *Key) rank() int {
	kind, name, isEntry := strings.Cut(k.AccessKey, "/")
	rank := map[Kind]int{Policy: policyRank, Group: groupRank, User: userRank}[Kind(kind)]
	switch {
	case !isEntry:
		rank = keyRank
	case name != k.Identity:
		return localRank
	}
	if rank >= userRank && (k.Identity == access.Root || k.Identity == access.Anonymous) {
		return localRank
	}
	return rank
}

func (k *Key) isOfAWS() bool {
	e := entryOf(k)
	return k.rank() == policyRank && e.IsOfAWS() && len(k.Actions) == 0
}

// plain returns a record without its seal, and without the site that it is from.
func (r *Records) plain(k Key) (wire.S3Key, error) {
	record, err := r.seal(k.from(""))
	if err == nil {
		record.Secret, err = r.Secret.Open(purpose, record.Secret, about(&record))
	}
	return record, err
}

// Share returns the users, groups, policies and keys of this site, with their secrets in the clear. It leaves out root, anonymous, identity
// providers, and what is mirrored from another site.
func (r *Ring) Share(ctx context.Context) (shared []wire.S3Key, _ error) {
	if err := r.refresh(ctx); err != nil {
		return nil, err
	}
	now, records := r.now.Load(), r.Records()
	for i := range now.records.Keys {
		k := records.open(&now.records.Keys[i])
		if k.rank() == localRank || k.site() != "" || k.Err != nil { // a record that is refused here must not work there
			continue
		}
		record, err := records.plain(k)
		if err != nil {
			return nil, err
		}
		shared = append(shared, record)
	}
	return shared, nil
}

// following is the plan that makes the records of a site equal to what it shares.
type following struct {
	*Records
	have    map[string]*Key
	local   map[string]bool // names that local users and keys have
	refused map[string]bool // records
	owns    func(*Key) bool
	puts    []Key
	outcome wire.SiteOffer
}

// Follow makes the records of another site equal to the result of its Share. A record is skipped if this site has its name. With yields,
// what this site would share counts as the other site's.
func (r *Ring) Follow(ctx context.Context, site string, shared []wire.S3Key, yields, dryRun bool) (wire.SiteOffer, error) {
	records := r.Records().Batch()
	if records.Secret == nil || len(shared) > maxMirrored {
		return wire.SiteOffer{}, fmt.Errorf("users need the secret of the cluster, and at most %d records are mirrored", maxMirrored)
	}
	list, err := records.openAll(ctx)
	if err != nil {
		return wire.SiteOffer{}, err
	}
	f := &following{Records: records, have: map[string]*Key{}, local: map[string]bool{}, refused: map[string]bool{},
		owns: func(k *Key) bool {
			return k.site() == site || yields && k.site() == "" && k.rank() != localRank && !k.isOfAWS()
		}}
	for i := range list {
		k := &list[i]
		if f.have[k.AccessKey] = k; !f.owns(k) && k.rank() >= userRank {
			f.local[k.Identity] = true
		}
	}
	wanted := make([]Key, len(shared))
	for i, record := range shared {
		record.Secret = records.Secret.Seal(purpose, record.Secret, about(&record))
		wanted[i] = records.open(&record).from(site)
	}
	slices.SortStableFunc(wanted, func(a, b Key) int { return cmp.Compare(a.rank(), b.rank()) })
	kept := map[string]bool{}
	for i := range wanted {
		kept[wanted[i].AccessKey] = f.plan(&wanted[i], r.isOwn(&wanted[i]))
	}
	gone := slices.DeleteFunc(slices.Clone(list), func(k Key) bool { return !f.owns(&k) || kept[k.AccessKey] })
	slices.SortStableFunc(gone, func(a, b Key) int { return cmp.Compare(b.rank(), a.rank()) })
	for i := range gone {
		f.count(&f.outcome.Removed, "removes ", &gone[i])
	}
	if !dryRun {
		err = f.carryOut(ctx, gone)
		r.Refresh(ctx)
	}
	return f.outcome, err
}

func (r *Records) openAll(ctx context.Context) ([]Key, error) {
	now, err := r.Masters.S3Keys(ctx, wire.S3Keys{})
	list := make([]Key, len(now.Keys))
	for i := range now.Keys {
		list[i] = r.open(&now.Keys[i])
	}
	return list, err
}

func (f *following) count(n *int64, verb string, k *Key) {
	const examples = 7
	if *n++; *n <= examples {
		f.outcome.Examples = append(f.outcome.Examples, verb+k.AccessKey)
	}
}

// plan decides on a shared record, and reports whether this site has it afterwards.
func (f *following) plan(k *Key, isOwn bool) bool {
	old, rank := f.have[k.AccessKey], k.rank()
	isEqual := old != nil && f.isEqual(old, k)
	user := f.have[User.record(k.Identity)]
	_, hasNameOfAWS := AWSPolicies[k.Identity]
	switch {
	case k.isOfAWS() && k.Err == nil && (old == nil || old.isOfAWS()): // it is the same everywhere, so local users may have it
		if old == nil {
			f.puts = append(f.puts, Key{AccessKey: k.AccessKey, Identity: k.Identity, Secret: k.Secret, Created: k.Created})
		}
		return true
	case k.Err != nil, rank == localRank, isOwn, old != nil && !f.owns(old), rank == policyRank && hasNameOfAWS && !k.isOfAWS(),
		rank >= userRank && (CheckName(k.Identity) != nil || f.local[k.Identity] && (user == nil || !f.owns(user))),
		rank == keyRank && f.refused[User.record(k.Identity)],
		slices.ContainsFunc(k.Actions, func(action string) bool { return f.refused[action] }):
		// A local policy or group with the same content serves as well.
		if f.refused[k.AccessKey] = !isEqual || rank >= userRank; f.refused[k.AccessKey] {
			f.count(&f.outcome.Skipped, "skips ", k)
		}
		return false
	case old == nil:
		f.count(&f.outcome.Added, "adds ", k)
	case !isEqual:
		f.count(&f.outcome.Changed, "changes ", k)
	case old.site() == k.site() && old.Created.Equal(k.Created):
		return true
	}
	f.puts = append(f.puts, *k)
	return true
}

func (f *following) isEqual(a, b *Key) bool {
	x, err1 := f.plain(*a)
	y, err2 := f.plain(*b)
	return errors.Join(a.Err, err1, err2) == nil && x.Identity == y.Identity && x.Disabled == y.Disabled && slices.Equal(x.Actions, y.Actions) && bytes.Equal(x.Secret, y.Secret)
}

// carryOut revokes first. A record that can't be written stops no other record.
func (f *following) carryOut(ctx context.Context, gone []Key) (failure error) {
	change := func(name string, do func(now *wire.S3Keys, old *wire.S3Key) error) {
		failure = cmp.Or(failure, f.change(ctx, func(now *wire.S3Keys) error {
			record, missing := find(now, name)
			if missing != nil {
				return do(now, nil)
			}
			if old := f.open(&record); !f.owns(&old) { // it was created here just now
				return nil
			}
			return do(now, &record)
		}))
	}
	for i := range gone {
		change(gone[i].AccessKey, func(now *wire.S3Keys, old *wire.S3Key) error {
			if old == nil {
				return nil
			}
			return f.remove(ctx, now, *old)
		})
	}
	for _, k := range f.puts {
		change(k.AccessKey, func(now *wire.S3Keys, _ *wire.S3Key) error { return f.put(ctx, now, k) })
	}
	return failure
}

// Adopt makes the records of another site local, so that they have their full rights.
func (r *Ring) Adopt(ctx context.Context, site string) error {
	records := r.Records().Batch()
	list, err := records.openAll(ctx)
	for i := 0; i < len(list) && err == nil; i++ {
		if list[i].site() != site {
			continue
		}
		err = records.change(ctx, func(now *wire.S3Keys) error {
			record, _ := find(now, list[i].AccessKey) // a missing record can't be opened
			if k := records.open(&record); k.Err == nil && k.site() == site {
				return records.put(ctx, now, k.from(""))
			}
			return nil
		})
	}
	r.Refresh(ctx)
	return err
}
