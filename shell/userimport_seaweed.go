package shell

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"weed/internal/ops/seaweed"
	"weed/internal/text/plaintext"
	"weed/s3/keyring"
)

// seaweedOrigin begins the origin of an imported entry. A digest of the entry's rights follows, so that a later import sees whether
// somebody has changed the entry here. The origin names no source, so no import from MinIO takes the entry for its own.
const seaweedOrigin = " seaweedfs "

// seaweedReport is what an import of SeaweedFS's identities has done.
type seaweedReport struct {
	Users int      `json:"users"`
	Kept  []string `json:"kept,omitempty"` // sentences about what stays as it is here
}

func (r *seaweedReport) write(w io.Writer) {
	for _, text := range r.Kept {
		fmt.Fprintln(w, text)
	}
	if len(r.Kept) > 0 {
		fmt.Fprintln(w, "user.import -overwrite replaces all this by what the file says.")
	}
	fmt.Fprintf(w, "%s imported.\n", count(r.Users, "user"))
}

// A seaweedImport creates users from SeaweedFS's identities. It can be repeated: it gives no right back that was taken away here.
type seaweedImport struct {
	seaweedReport
	records   *keyring.Records
	here      *keyring.Snapshot
	overwrite bool
	marks     bool                      // all servers know origins
	foreign   map[keyring.Kind][]string // stored entries that may give other rights than the file, and that no import has written
	failure   error
}

// importUsers leaves out a user with a group or a policy that can't be imported, because that may deny something. The error names them.
func importUsers(ctx context.Context, e *Env, files map[string][]byte, overwrite bool) (*seaweedReport, error) {
	records, err := e.s3Keys(true)
	if err != nil {
		return &seaweedReport{}, err
	}
	m := &seaweedImport{records: records.ForImport(), overwrite: overwrite, foreign: map[keyring.Kind][]string{}}
	if m.here, err = m.records.Snapshot(ctx); err != nil {
		return &m.seaweedReport, err
	}
	m.marks, _ = e.isUpgraded(ctx) // without a filer or a gateway, the entries get no origin
	var iam *seaweed.IAM
	iam, m.failure = seaweed.ReadIAM(files)
	if err := m.here.CheckSpace(m.newRecords(iam)); err != nil {
		return &m.seaweedReport, err
	}
	for _, name := range slices.Sorted(maps.Keys(iam.Policies)) {
		m.putEntry(ctx, keyring.Entry{Kind: keyring.Policy, Name: name, Document: iam.Policies[name]})
	}
	groupsOf := map[string][]string{}
	for _, g := range iam.Groups {
		if !g.Disabled {
			m.putEntry(ctx, keyring.Entry{Kind: keyring.Group, Name: g.Name, Policies: g.PolicyNames})
			for _, member := range g.Members {
				groupsOf[member] = append(groupsOf[member], g.Name)
			}
		} else if m.here.Entry(keyring.Group, g.Name) != nil { // a user that was changed here is still a member
			m.putEntry(ctx, keyring.Entry{Kind: keyring.Group, Name: g.Name})
		}
	}
	for i := range iam.Identities {
		m.putUser(ctx, &iam.Identities[i], groupsOf[iam.Identities[i].Name])
	}
	return &m.seaweedReport, m.failure
}

func (m *seaweedImport) newRecords(iam *seaweed.IAM) (n int) {
	add := func(isNew bool) {
		if isNew {
			n++
		}
	}
	for name := range iam.Policies {
		add(m.here.Entry(keyring.Policy, name) == nil)
	}
	for _, g := range iam.Groups {
		add(!g.Disabled && m.here.Entry(keyring.Group, g.Name) == nil)
	}
	for _, who := range iam.Identities {
		add(!who.Disabled && m.here.Entry(keyring.User, who.Name) == nil)
		for _, c := range who.Credentials {
			add(!who.Disabled && m.here.Key(c.AccessKey) == nil)
		}
	}
	return n
}

func (m *seaweedImport) keep(noun, name, why string) {
	m.Kept = append(m.Kept, fmt.Sprintf("The %s %s %s.", noun, name, why))
}

func (m *seaweedImport) putUser(ctx context.Context, who *seaweed.Holder, groups []string) {
	if m.here.Entry(keyring.User, who.Name) == nil {
		if who.Disabled {
			return
		}
		if m.here.UserWasDeleted(who.Name) && !m.overwrite {
			m.keep("user", who.Name, "was deleted here, and stays deleted")
			return
		}
	}
	actions := slices.Clone(who.Actions)
	for i, action := range actions {
		if action == "Admin" { // of buckets, not of the cluster
			actions[i] = "Admin:*"
		}
	}
	isImported := m.putEntry(ctx, keyring.Entry{Kind: keyring.User, Name: who.Name, Actions: actions, Groups: groups, Policies: who.PolicyNames, Disabled: who.Disabled})
	if isImported && !who.Disabled {
		m.Users++
	}
	for _, c := range who.Credentials {
		key := keyring.Key{AccessKey: c.AccessKey, Secret: c.SecretKey, Identity: who.Name, Disabled: strings.EqualFold(c.Status, "Inactive")}
		m.failure = errors.Join(m.failure, m.putKey(ctx, key, isImported && !who.Disabled))
	}
}

// rightsOf returns a digest of what an entry allows and denies.
func rightsOf(e *keyring.Entry) string {
	set := func(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }
	var document bytes.Buffer
	_ = json.Compact(&document, plaintext.Decode(e.Document)) // only a policy has a document, and an invalid one is never stored
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", [][]string{set(e.Actions), set(e.Groups), set(e.Policies), {document.String()}}))
	return fmt.Sprintf("%x", sum[:12])
}

// putEntry reports whether the stored entry is now that of the file, apart from what an administrator has changed after its import.
func (m *seaweedImport) putEntry(ctx context.Context, wanted keyring.Entry) (isImported bool) {
	var kept []string
	var refusal error
	_, err := m.records.Update(ctx, wanted.Kind, wanted.Name, func(now *keyring.Entry, exists bool) error {
		old, next := *now, wanted
		kept, refusal, isImported = nil, nil, true
		if m.marks {
			next.Origin = seaweedOrigin + rightsOf(&wanted)
		}
		switch isEqual := exists && rightsOf(&old) == rightsOf(&wanted); {
		case exists && !isEqual && !m.overwrite && old.Origin != seaweedOrigin+rightsOf(&old):
			kept = append(kept, "has other rights here than in the file, and keeps them")
			next, isImported = old, strings.HasPrefix(old.Origin, seaweedOrigin)
		case isEqual && old.Origin != "" && !strings.HasPrefix(old.Origin, seaweedOrigin), isEqual && !m.marks:
			next.Origin = old.Origin
		case !isEqual:
			if refusal = m.checkReferences(&wanted); refusal != nil {
				if !exists || !wanted.Disabled {
					return refusal
				}
				next, isImported = old, false // the user is disabled all the same
			}
		}
		if next.Disabled = wanted.Disabled; old.Disabled && !wanted.Disabled && !m.overwrite {
			kept, next.Disabled = append(kept, "is disabled here, and stays disabled"), true
		}
		next.Locked = old.Locked
		*now = next
		return nil
	})
	for _, why := range kept {
		m.keep(string(wanted.Kind), wanted.Name, why)
	}
	if err != nil {
		m.failure, isImported = errors.Join(m.failure, fmt.Errorf("%s %s: %w", wanted.Kind, wanted.Name, err)), false
	}
	if !isImported && m.here.Entry(wanted.Kind, wanted.Name) != nil {
		m.foreign[wanted.Kind] = append(m.foreign[wanted.Kind], wanted.Name)
	}
	return isImported
}

func (m *seaweedImport) checkReferences(e *keyring.Entry) error {
	for kind, names := range map[keyring.Kind][]string{keyring.Policy: e.Policies, keyring.Group: e.Groups} {
		if i := slices.IndexFunc(names, func(name string) bool { return slices.Contains(m.foreign[kind], name) }); i >= 0 {
			return fmt.Errorf("its %s %s was not imported", kind, names[i])
		}
	}
	return nil
}

// putKey always follows the file when it disables a key. Without mayGive it does nothing else, because the key's user has other rights.
func (m *seaweedImport) putKey(ctx context.Context, k keyring.Key, mayGive bool) error {
	old, wasDeleted := m.here.Key(k.AccessKey), m.here.KeyWasDeleted(k.AccessKey) && !m.overwrite
	if old != nil && old.Identity == k.Identity && k.Disabled {
		if err := m.records.Disable(ctx, k.AccessKey, true); err != nil {
			return err
		}
	}
	switch {
	case !mayGive:
		return nil
	case old == nil && wasDeleted:
		m.keep("key", k.AccessKey, "was deleted here, and stays deleted")
		return nil
	case old == nil, m.overwrite, old.Identity != k.Identity: // Import refuses the key of another user
		return m.records.Import(ctx, k)
	}
	if old.Disabled && !k.Disabled {
		m.keep("key", k.AccessKey, "is disabled here, and stays disabled")
	}
	switch {
	case old.Secret == k.Secret:
		return nil
	case wasDeleted, !old.Expires.IsZero(), old.Narrowed, old.Hash != nil:
		m.keep("key", k.AccessKey, "was created again here, and keeps its secret key")
		return nil
	}
	k.Disabled = k.Disabled || old.Disabled
	return m.records.Import(ctx, k)
}
