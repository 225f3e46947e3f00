package minio

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"weed/internal/meta/format"
	"weed/s3/keyring"
)

// Options of an Import.
type Options struct {
	DryRun              bool // only report
	RootServiceAccounts bool // bring the service accounts of MinIO's root user, as keys of an administrator
	Overwrite           bool // also bring back what was changed, disabled or deleted here
	// Upgraded says that store.upgrade has raised the format. Release 0.3.0 refuses imported users, so only a dry run works before.
	Upgraded bool
}

// A Finding is something that the operator should know. It holds no secret, and is the same in each run while its cause lasts.
type Finding struct {
	Subject string `json:"subject"` // such as "user bob", with the name in MinIO
	Text    string `json:"text"`
	// Differs says that something is missing, disabled or renamed here, or allows less.
	Differs bool `json:"differs"`
}

// A Report says what an import has done, or would do.
type Report struct {
	Findings []Finding `json:"findings"`
	// What the cluster has of the source afterwards. Keys counts the keys of users and the service accounts.
	Users    int `json:"users"`
	Groups   int `json:"groups"`
	Policies int `json:"policies"`
	Keys     int `json:"keys"`
	// The records that this run has written, and removed.
	Written int `json:"written"`
	Removed int `json:"removed"`
}

func (r *Report) find(differs bool, noun, name, text string, args ...any) {
	if strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) }) { // a report has one line for each finding
		name = strconv.Quote(name)
	}
	text = strings.Join(strings.FieldsFunc(fmt.Sprintf(text, args...), unicode.IsControl), " ")
	r.Findings = append(r.Findings, Finding{noun + " " + name, text, differs})
}

func (r *Report) differs(noun, name, text string, args ...any) {
	r.find(true, noun, name, text, args...)
}

// errRace says that a record is no longer the one that the plan has seen.
var errRace = errors.New("it was changed here during the import: run the import again")

// Import makes the cluster's imported users equal to the identities. It may be repeated, also after a failure.
//
// A later run takes over changes and removals. It leaves alone what was created, changed or deleted here. But a key that
// MinIO has revoked always stops working. The records need the cluster's secret. Errors: format.ErrOld.
func Import(ctx context.Context, records keyring.Records, ids *Identities, opts Options) (*Report, error) {
	if records.Secret == nil {
		return nil, errors.New("importing users needs the secret of the cluster: give -secretFile")
	}
	if !opts.Upgraded && !opts.DryRun {
		return nil, format.ErrOld
	}
	r := &run{records: records.ForImport(), dry: opts.DryRun}
	here, err := r.records.Snapshot(ctx)
	if err != nil {
		return nil, err
	}
	// With another secret, all records would look changed, and the gateways would refuse the new ones.
	if keys := here.Keys(); len(keys) > 0 && !slices.ContainsFunc(keys, func(k *keyring.Key) bool { return k.Err == nil }) {
		return nil, fmt.Errorf("the keys of the cluster can't be opened with this secret: %w", keys[0].Err)
	}
	r.plan = newPlan(ids, here, opts)
	if err := here.CheckSpace(r.newRecords()); err != nil {
		return nil, err
	}
	r.Users, r.Groups, r.Policies, r.Keys = len(r.users), len(ids.groups), len(r.translated), len(r.keys)
	// Revocations come first, so that a failure further on leaves no revoked key. Everything else follows what it refers to.
	for _, step := range []func(context.Context) error{r.updateKeys, r.putPolicies, r.putEntries, r.putKeys, r.removeEntries} {
		if err := step(ctx); err != nil {
			return r.Report, err
		}
	}
	return r.Report, nil
}

// A run carries out a plan.
type run struct {
	*plan
	records *keyring.Records
	dry     bool
}

// do makes one change, unless this is a dry run.
func (r *run) do(count *int, noun, name string, change func() error) error {
	if !r.dry {
		if err := change(); err != nil {
			return fmt.Errorf("%s %s: %w", noun, name, err)
		}
	}
	*count++
	return nil
}

// updateKeys changes or removes the keys of earlier runs, and leaves the other keys in the plan.
func (r *run) updateKeys(ctx context.Context) error {
	// An operator may have changed a user here, which the import then leaves alone. If MinIO disables that user, its keys are disabled.
	locked := map[string]bool{}
	for original, e := range r.users {
		old := r.here.Entry(keyring.User, e.Name)
		locked[e.Name] = old != nil && !old.Disabled && !isIntact(old.Origin, entryDigest(old)) && e.Disabled && r.ids.refuses(original)
	}
	wanted := map[string]*keyring.Key{}
	for _, k := range r.keys {
		wanted[k.AccessKey], k.Disabled = k, k.Disabled || locked[k.Identity]
	}
	for _, old := range r.here.Keys() {
		var err error
		switch k := wanted[old.AccessKey]; {
		case !r.own.wrote(old.Origin):
		case k == nil:
			err = r.do(&r.Removed, "key", old.AccessKey, func() error { return r.records.Delete(ctx, old.AccessKey) })
		case k.Identity == old.Identity: // the user exists, so a new secret, expiry or status takes effect at once
			err = r.putKey(ctx, k)
			delete(wanted, k.AccessKey)
		}
		if err != nil {
			return err
		}
	}
	r.keys = slices.DeleteFunc(r.keys, func(k *keyring.Key) bool { return wanted[k.AccessKey] == nil })
	return nil
}

// isDue reports whether an entry must be written, and gives it its origin.
func (r *run) isDue(e *keyring.Entry) bool {
	e.Origin = r.own.origin(entryDigest(e))
	old := r.here.Entry(e.Kind, e.Name)
	if old == nil {
		return true
	}
	now := entryDigest(old)
	switch isChanged := !isIntact(old.Origin, now) || old.Locked; {
	case r.overwrite || !isChanged:
	case now != entryDigest(e):
		r.differs(string(e.Kind), e.Name, "was changed here after its import, and is left as it is. user.import -overwrite replaces it")
		return false
	case old.Disabled: // with a new origin, the user would be enabled when MinIO enables it
		return false
	}
	return old.Origin != e.Origin || now != entryDigest(e)
}

// isAsPlanned refuses to replace an entry that has changed since the plan was made.
func (r *run) isAsPlanned(kind keyring.Kind, name string, now *keyring.Entry) error {
	seen := r.here.Entry(kind, name)
	if (seen == nil) != (now == nil) || now != nil && (now.Origin != seen.Origin || entryDigest(now) != entryDigest(seen) || now.Locked != seen.Locked) {
		return errRace
	}
	return nil
}

func (r *run) putPolicies(ctx context.Context) error {
	for _, c := range r.policies {
		e := c.Entry()
		if !r.isDue(&e) {
			continue
		}
		c.Origin = e.Origin
		err := r.do(&r.Written, "policy", c.Name, func() error {
			return r.records.PutCompound(ctx, c, func(old *keyring.Entry) error { return r.isAsPlanned(keyring.Policy, c.Name, old) })
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *run) putEntries(ctx context.Context) error {
	for _, e := range r.entries {
		if !r.isDue(e) {
			continue
		}
		if err := r.putEntry(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) putEntry(ctx context.Context, e *keyring.Entry) error {
	return r.do(&r.Written, string(e.Kind), e.Name, func() error {
		_, err := r.records.Update(ctx, e.Kind, e.Name, func(now *keyring.Entry, exists bool) error {
			old := *now
			if *now = *e; !exists {
				return r.isAsPlanned(e.Kind, e.Name, nil)
			}
			return r.isAsPlanned(e.Kind, e.Name, &old)
		})
		return err
	})
}

func (r *run) putKeys(ctx context.Context) error {
	for _, k := range r.keys {
		if err := r.putKey(ctx, k); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) putKey(ctx context.Context, k *keyring.Key) error {
	seen := r.here.Key(k.AccessKey)
	k.Origin = r.own.origin(keyDigest(k))
	if seen != nil && !r.overwrite && r.own.wrote(seen.Origin) && isEdited(seen) && seen.Identity == k.Identity {
		r.differs("key", k.AccessKey, "has got another policy or expiry here after its import, and keeps them. user.import -overwrite replaces them")
		k.Policy, k.Narrowed, k.Expires = seen.Policy, seen.Narrowed, seen.Expires
	}
	// A key that the operator has disabled stays so, and gets all other changes. Release 0.4.0
	// has set no lock, so the digest counts, too.
	if seen != nil && seen.Disabled && !r.overwrite && (seen.Locked || !isIntact(seen.Origin, keyDigest(seen))) {
		if !k.Disabled {
			r.differs("key", k.AccessKey, "was disabled here after its import, and stays disabled")
		}
		k.Disabled, k.Locked = true, true
	}
	if seen != nil && seen.Origin == k.Origin && keyDigest(seen) == keyDigest(k) && seen.Secret == k.Secret && seen.Disabled == k.Disabled && seen.Locked == k.Locked {
		return nil
	}
	return r.do(&r.Written, "key", k.AccessKey, func() error {
		return r.records.Put(ctx, *k, func(now *keyring.Key) error {
			if (seen == nil) != (now == nil) || now != nil && (now.Origin != seen.Origin || now.Disabled != seen.Disabled || now.Locked != seen.Locked) {
				return errRace
			}
			return nil
		})
	})
}

// removeEntries removes what the source no longer has, unless something that was created or changed here depends on it.
func (r *run) removeEntries(ctx context.Context) error {
	inUse := map[keyring.Kind]map[string]bool{keyring.User: {}, keyring.Group: {}, keyring.Policy: {}}
	for _, k := range r.here.Keys() {
		inUse[keyring.User][k.Identity] = inUse[keyring.User][k.Identity] || !r.own.wrote(k.Origin)
	}
	for _, kind := range []keyring.Kind{keyring.User, keyring.Group, keyring.Policy} {
		for _, e := range r.here.Entries(kind) {
			isOurs := r.own.wrote(e.Origin) && isIntact(e.Origin, entryDigest(e)) && !e.Locked
			var err error
			switch {
			case r.wanted[kind][e.Name] && isOurs:
			case r.wanted[kind][e.Name], !r.own.wrote(e.Origin):
				markUsed(inUse, e)
			case !isOurs:
				r.find(false, string(kind), e.Name, "is gone from MinIO, and stays because it was changed here")
				markUsed(inUse, e)
			case kind == keyring.User && inUse[kind][e.Name]:
				r.find(false, "user", e.Name, "is gone from MinIO, and stays without rights because it has a key that was created here")
				if bare := (&keyring.Entry{Kind: kind, Name: e.Name}); r.isDue(bare) {
					err = r.putEntry(ctx, bare)
				}
			default:
				if err = keyring.ErrInUse; !inUse[kind][e.Name] {
					err = r.do(&r.Removed, string(kind), e.Name, func() error { return r.records.Remove(ctx, kind, e.Name) })
				}
				if errors.Is(err, keyring.ErrInUse) { // also by the mapping of a provider
					r.find(false, string(kind), e.Name, "is gone from MinIO, and stays because it is in use here")
					markUsed(inUse, e)
					err = nil
				}
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func markUsed(inUse map[keyring.Kind]map[string]bool, by *keyring.Entry) {
	for _, name := range by.Groups {
		inUse[keyring.Group][name] = true
	}
	for _, name := range by.Policies {
		inUse[keyring.Policy][name] = true
	}
}
