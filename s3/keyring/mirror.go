package keyring

import (
	"cmp"
	"context"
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

func (k *Key) mirroredError() error {
	return fmt.Errorf("%s is mirrored from the site %s, %w", strings.Replace(k.AccessKey, "/", " ", 1), k.site(), ErrMirrored)
}

// sameRights reports whether two records of an entry differ at most in whether they are disabled.
func sameRights(a, b *Key) bool {
	rights := func(k *Key) []string {
		return slices.Sorted(slices.Values(slices.DeleteFunc(slices.Clone(k.Actions), func(action string) bool { return action == disabledMark })))
	}
	return a.Secret == b.Secret && slices.Equal(rights(a), rights(b))
}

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
func (o *opened) isOwn(k *Key) bool {
	_, hasKey := o.own.Secret(k.AccessKey)
	return hasKey || k.rank() >= userRank && o.own.HasAccount(k.Identity)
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

// plain returns a record without its seal, and without what counts only at this site.
func (r *Records) plain(k Key) (wire.S3Key, error) {
	k.Locked = false
	record, err := r.seal(k.from(""))
	if err == nil {
		record.Secret, err = r.Secret.Open(purpose, record.Secret, about(&record))
	}
	return record, err
}

// Share returns the users, groups, policies and keys of this site, with their secrets in the clear, and then the records of deletions. It
// leaves out root, anonymous, identity providers, and what is mirrored from another site.
func (r *Ring) Share(ctx context.Context) (shared []wire.S3Key, _ error) {
	if err := r.refresh(ctx); err != nil {
		return nil, err
	}
	now, records := r.view(), r.Records()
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
	return append(shared, sharedTraces(now.all.traces)...), nil
}

// Adopt makes the records of another site local, so that they have their full rights.
func (r *Ring) Adopt(ctx context.Context, site string) error {
	records := r.Records()
	list, _, err := records.openAll(ctx)
	for i := 0; i < len(list) && err == nil; i++ {
		if list[i].site() != site {
			continue
		}
		err = records.change(ctx, func(now *wire.S3Keys) error {
			record, _ := find(now, list[i].AccessKey) // a missing record can't be opened
			if k := records.open(&record); k.Err == nil && k.site() == site {
				k = k.from("")
				k.Locked = k.Locked && k.isRewritten()
				return records.put(ctx, now, k)
			}
			return nil
		})
	}
	r.Refresh(ctx)
	return err
}
