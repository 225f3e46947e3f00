package keyring

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weed/internal/wire"
)

// following is the plan that makes the records of a site equal to what it shares.
type following struct {
	*Records
	have    map[string]*Key
	local   map[string]bool // names that local users and keys have
	refused map[string]bool // records
	owns    func(*Key) bool
	site    string
	yields  bool
	ours    traces
	theirs  traces   // empty if the site has not sent them
	names   []string // of the users and keys that this site has afterwards
	puts    []Key
	outcome wire.SiteOffer
}

// Follow makes the records of another site equal to the result of its Share. A record is skipped if this site has its name. With yields,
// what this site would share counts as the other site's. A key or a user that an administrator here has disabled or deleted stays disabled.
func (r *Ring) Follow(ctx context.Context, site string, shared []wire.S3Key, yields, dryRun bool) (wire.SiteOffer, error) {
	records := r.Records().ForImport()
	if records.Secret == nil {
		return wire.SiteOffer{}, errNoSecret
	}
	if err := checkShared(shared); err != nil {
		return wire.SiteOffer{}, err
	}
	shared, theirs := cutTraces(shared)
	list, ours, err := records.openAll(ctx)
	if err != nil {
		return wire.SiteOffer{}, err
	}
	f := &following{Records: records, have: map[string]*Key{}, local: map[string]bool{}, refused: map[string]bool{},
		site: site, yields: yields, ours: ours, theirs: theirs,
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
		wanted[i].Locked = false // only this site locks
	}
	slices.SortStableFunc(wanted, func(a, b Key) int { return cmp.Compare(a.rank(), b.rank()) })
	kept := map[string]bool{}
	for i := range wanted {
		kept[wanted[i].AccessKey] = f.plan(&wanted[i], r.view().isOwn(&wanted[i]))
	}
	gone := slices.DeleteFunc(slices.Clone(list), func(k Key) bool { return !f.isGone(&k, kept) })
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

// checkShared bounds the work and the memory for the records of another site.
func checkShared(shared []wire.S3Key) error {
	const maxActions = 2048 // a record has 4 KiB
	retired := 0
	for i := range shared {
		if wire.IsRetired(shared[i].AccessKey) {
			retired++
		}
		if len(shared[i].Actions) > maxActions || retired > retiredRecords {
			return errors.New("the other site has sent a malformed record")
		}
	}
	if len(shared)-retired > maxMirrored {
		return fmt.Errorf("at most %d records are mirrored", maxMirrored)
	}
	return nil
}

func (r *Records) openAll(ctx context.Context) ([]Key, traces, error) {
	now, err := r.Masters.S3Keys(ctx, wire.S3Keys{})
	list := make([]Key, len(now.Keys))
	for i := range now.Keys {
		list[i] = r.open(&now.Keys[i])
	}
	return list, readTraces(&now), err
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
	sent := *k
	k = new(f.withRevocations(sent, old, f.ours))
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
	}
	if rank >= userRank {
		f.names = append(f.names, k.Identity)
	}
	if k.Locked && !sent.isDisabled() {
		f.count(&f.outcome.Locked, "keeps disabled ", k)
	}
	switch {
	case old == nil:
		f.count(&f.outcome.Added, "adds ", k)
	case !isEqual:
		f.count(&f.outcome.Changed, "changes ", k)
	case old.site() == k.site() && old.Created.Equal(k.Created) && old.Locked == k.Locked:
		return true
	}
	f.puts = append(f.puts, sent)
	return true
}

// withRevocations returns a shared record as this site stores it. old is the stored record, or nil.
func (f *following) withRevocations(k Key, old *Key, ours traces) Key {
	if k.rank() < userRank {
		return k
	}
	if old == nil {
		if ours.wasDeleted(f.site, k.AccessKey) || f.yields && ours.wasDeleted("", k.AccessKey) {
			return k.locked()
		}
		return k
	}
	if !f.owns(old) {
		return k
	}
	// A former home may have disabled the record after its last message, so its own disabled records stay disabled, too.
	if old.Locked || !old.IsMirrored() && old.isDisabled() && !k.isDisabled() {
		k = k.locked()
	}
	// The time of creation never goes back, and moves on with each disabling. Otherwise ended sessions would work again.
	earliest := old.Created
	if k.isDisabled() && !old.isDisabled() {
		earliest = earliest.Add(time.Second)
	}
	if k.Created.Before(earliest) {
		k.Created = earliest
	}
	return k
}

// isGone reports whether a stored record has to be removed. kept says which shared records this site has afterwards.
func (f *following) isGone(k *Key, kept map[string]bool) bool {
	if f.owns(k) {
		return !kept[k.AccessKey]
	}
	// A key that was created here for a mirrored user ends with that user. The home may also have replaced the user since its last message.
	user := f.have[User.record(k.Identity)]
	if k.rank() != keyRank || k.IsMirrored() || user == nil || !f.owns(user) {
		return false
	}
	isRewritten := slices.ContainsFunc(f.puts, func(put Key) bool { return put.AccessKey == user.AccessKey && put.Created.After(user.Created) })
	return !kept[user.AccessKey] || len(f.theirs) > 0 && f.theirs.id(k.Identity) != f.ours.id(k.Identity) && isRewritten
}

func (f *following) isEqual(a, b *Key) bool {
	x, err1 := f.plain(*a)
	y, err2 := f.plain(*b)
	return errors.Join(a.Err, err1, err2) == nil && x.Identity == y.Identity && x.Disabled == y.Disabled && slices.Equal(x.Actions, y.Actions) && bytes.Equal(x.Secret, y.Secret)
}

// carryOut revokes first. A record that can't be written stops no other record.
func (f *following) carryOut(ctx context.Context, gone []Key) (failure error) {
	isPlanned := func(k *Key) bool {
		return slices.ContainsFunc(gone, func(g Key) bool { return g.AccessKey == k.AccessKey && g.Created.Equal(k.Created) })
	}
	change := func(name string, do func(now *wire.S3Keys, old *wire.S3Key) error) {
		failure = cmp.Or(failure, f.change(ctx, func(now *wire.S3Keys) error {
			record, missing := find(now, name)
			if missing != nil {
				return do(now, nil)
			}
			if old := f.open(&record); !f.owns(&old) && !isPlanned(&old) { // it was created here just now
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
	var idFailure error
	if len(f.theirs) > 0 {
		idFailure = f.takeIDs(ctx, f.theirs, f.names)
	}
	for _, k := range f.puts {
		if idFailure != nil && k.rank() >= userRank && f.have[k.AccessKey] == nil { // a new user might get the id of somebody else
			continue
		}
		change(k.AccessKey, func(now *wire.S3Keys, stored *wire.S3Key) error {
			var old *Key // as it is now: an administrator may have disabled the record since the plan
			if stored != nil {
				old = new(f.open(stored))
			}
			ours := f.ours
			if old == nil && f.have[k.AccessKey] != nil { // or has deleted it
				ours = readTraces(now)
			}
			return f.put(ctx, now, f.withRevocations(k, old, ours))
		})
	}
	return cmp.Or(failure, idFailure)
}
