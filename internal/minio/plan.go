package minio

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weed/internal/minio/policy"
	"weed/s3/access"
	"weed/s3/keyring"
)

// A plan is what the cluster is to have of a source.
type plan struct {
	*Report
	ids  *Identities
	here *keyring.Snapshot
	own  owner

	overwrite bool

	policies []*keyring.Compound
	entries  []*keyring.Entry // groups, then users
	keys     []*keyring.Key

	wanted map[keyring.Kind]map[string]bool // the names here
	// By their names in MinIO.
	translated map[string]*plannedPolicy
	users      map[string]*keyring.Entry
	renamed    map[string]bool
}

type plannedPolicy struct {
	name                string // here
	*policy.Translation        // nil if it can't be taken over
}

func newPlan(ids *Identities, here *keyring.Snapshot, opts Options) *plan {
	p := &plan{Report: &Report{}, ids: ids, here: here, own: findOwner(ids, here), overwrite: opts.Overwrite, translated: map[string]*plannedPolicy{},
		users: map[string]*keyring.Entry{}, renamed: map[string]bool{},
		wanted: map[keyring.Kind]map[string]bool{keyring.User: {}, keyring.Group: {}, keyring.Policy: {}}}
	p.planPolicies()
	p.planUsers()
	p.planServiceAccounts(opts.RootServiceAccounts)
	return p
}

// newRecords returns how many more records the cluster needs while the plan is carried out. Keys are removed first, and entries last.
func (p *plan) newRecords() (n int) {
	add := func(kind keyring.Kind, name string) {
		if p.here.Entry(kind, name) == nil {
			n++
		}
	}
	for _, c := range p.policies {
		for _, name := range append(c.Entry().Policies, c.Name) {
			add(keyring.Policy, name)
		}
	}
	for _, e := range p.entries {
		add(e.Kind, e.Name)
	}
	for _, k := range p.here.Keys() {
		if p.own.wrote(k.Origin) {
			n--
		}
	}
	return n + len(p.keys)
}

// staysDeleted reports whether an administrator has deleted the user here.
func (p *plan) staysDeleted(original string) bool {
	isHere := func(name string) bool {
		e := p.here.Entry(keyring.User, name)
		return e != nil && p.own.wrote(e.Origin)
	}
	other := substitute(original, 0)
	if p.overwrite || isHere(original) || isHere(other) {
		return false
	}
	// If the name is in use, the tombstone may be that of a local user, so the import's own key has to have one, too.
	return p.here.UserWasDeleted(other) || p.here.UserWasDeleted(original) && (p.here.Entry(keyring.User, original) == nil || p.here.KeyWasDeleted(original))
}

const deletedHere = "was deleted here, and stays deleted. user.import -overwrite brings it back"

func sorted[T any](m map[string]T) []string { return slices.Sorted(maps.Keys(m)) }

// substitute returns a valid name that depends only on the refused name and on the number of the try.
func substitute(name string, try int) string {
	plain := strings.Trim(strings.Map(func(r rune) rune {
		if keyring.CheckName("a"+string(r)) != nil {
			return '-'
		}
		return r
	}, name), "_+=.@-")
	sum := sha256.Sum256(fmt.Append(nil, try, " ", name))
	return strings.TrimPrefix(fmt.Sprintf("%.48s-%x", plain, sum[:3]), "-")
}

// name returns the name that an entry gets here.
func (p *plan) name(kind keyring.Kind, original string) string {
	isOwn := func(name string) bool { e := p.here.Entry(kind, name); return e != nil && p.own.wrote(e.Origin) }
	isFree := func(name string) bool {
		return isOwn(name) || p.here.Entry(kind, name) == nil && (kind != keyring.User || len(p.here.KeysOf(name)) == 0)
	}
	why := ""
	switch {
	case keyring.CheckName(original) != nil:
		why = "weed does not accept the name"
	case kind == keyring.User && (original == access.Anonymous || original == access.Root), kind == keyring.Policy && keyring.AWSPolicies[original] != "":
		why = "the name is reserved here"
	case !isFree(original), !isOwn(original) && isOwn(substitute(original, 0)) && !p.ids.has(kind, substitute(original, 0)): // a name, once given, stays
		why = "the name was in use here"
	}
	name := original
	for try := 0; why != "" && (try == 0 || !isFree(name) || p.wanted[kind][name] || p.ids.has(kind, name)); try++ {
		name = substitute(original, try)
	}
	if p.wanted[kind][name] = true; why != "" {
		p.differs(string(kind), original, "is called %s here, because %s", name, why)
	}
	return name
}

func (ids *Identities) has(kind keyring.Kind, name string) (found bool) {
	switch kind {
	case keyring.User:
		_, found = ids.users[name]
	case keyring.Group:
		_, found = ids.groups[name]
	default:
		_, found = ids.policies[name]
	}
	return found
}

// refuses reports whether MinIO refuses a user.
func (ids *Identities) refuses(name string) bool {
	for _, g := range ids.groups {
		if !isEnabled(g.Status) && slices.Contains(g.Members, name) {
			return true
		}
	}
	return !isEnabled(ids.users[name].Status)
}

func (p *plan) planPolicies() {
	attached, builtIn := map[string]bool{}, policy.BuiltIn()
	for _, m := range slices.Concat(slices.Collect(maps.Values(p.ids.ofUsers)), slices.Collect(maps.Values(p.ids.ofGroups))) {
		for _, name := range m.names() {
			attached[name] = true
		}
	}
	for _, original := range sorted(p.ids.policies) {
		if !attached[original] && builtIn[original] != nil {
			continue
		}
		t, err := policy.Translate(p.ids.policies[original], keyring.MaxPolicyPartBytes)
		c := &keyring.Compound{Name: original, Documents: [][]byte{policy.DenyAll()}}
		if err == nil && p.shares(Compound(original, t)) {
			p.wanted[keyring.Policy][original] = true
		} else {
			c.Name, p.policies = p.name(keyring.Policy, original), append(p.policies, c)
		}
		if err != nil {
			p.differs("policy", original, "denies everything here, because %v", err)
		} else {
			*c = *Compound(c.Name, t)
			// Nearly every MinIO uses its built-in policies, and the manual says how they differ. So that needs no agreement.
			own, err := policy.Translate(builtIn[original], keyring.MaxPolicyPartBytes)
			isBuiltIn := err == nil && t.Dropped == nil && slices.Equal(own.Less, t.Less)
			for _, text := range slices.Concat(t.Dropped, t.Less) {
				p.find(attached[original] && !isBuiltIn, "policy", original, "allows less: %s", text)
			}
			for _, text := range t.Notes {
				p.find(false, "policy", original, "allows less: %s", text)
			}
		}
		p.translated[original] = &plannedPolicy{c.Name, t}
	}
}

// shares reports whether the imported users get the policy that was created here under the same name. The import never writes that policy.
func (p *plan) shares(c *keyring.Compound) bool {
	old, renamed := p.here.Entry(keyring.Policy, c.Name), p.here.Entry(keyring.Policy, substitute(c.Name, 0))
	switch {
	case old == nil, old.Origin != "", p.here.IsMirrored(old): // another MinIO or another site could change the rights of these users
		return false
	case renamed != nil && p.own.wrote(renamed.Origin): // a name, once given, stays
		return false
	case entryDigest(old) == entryDigest(new(c.Entry())):
		return true
	}
	wasShared := slices.ContainsFunc(slices.Concat(p.here.Entries(keyring.User), p.here.Entries(keyring.Group)), func(e *keyring.Entry) bool {
		return p.own.wrote(e.Origin) && isIntact(e.Origin, entryDigest(e)) && slices.Contains(e.Policies, c.Name)
	})
	if !wasShared || p.overwrite {
		return false
	}
	// No record says which side has changed. A copy of MinIO's policy could give back a right that an administrator has taken away here.
	p.differs("policy", c.Name, "was changed here or in MinIO, and its users keep the policy that is here. user.import -overwrite gives them MinIO's under another name")
	return true
}

// Compound returns a translated policy in the form in which the masters keep it.
func Compound(name string, t *policy.Translation) *keyring.Compound {
	c := &keyring.Compound{Name: name, Documents: t.Documents}
	if t.Admin {
		c.Actions = []string{"Admin"}
	}
	return c
}

// attach gives an entry the policies of a mapping, and returns their names in MinIO. MinIO skips a policy that does not exist.
func (p *plan) attach(e *keyring.Entry, m mapping) (originals []string) {
	for _, original := range slices.Compact(slices.Sorted(slices.Values(m.names()))) {
		if t := p.translated[original]; t != nil {
			e.Policies, originals = append(e.Policies, t.name), append(originals, original)
		}
	}
	return originals
}

func (p *plan) planUsers() {
	groupsOf, policiesOf, barred := map[string][]string{}, map[string][]string{}, map[string]string{}
	for _, original := range sorted(p.ids.groups) {
		g, e := p.ids.groups[original], &keyring.Entry{Kind: keyring.Group, Name: p.name(keyring.Group, original)}
		var policies []string
		if isEnabled(g.Status) {
			policies = p.attach(e, p.ids.ofGroups[original])
		} else {
			p.find(false, "group", original, "is disabled in MinIO, so it has its members and no policies here")
		}
		for _, member := range slices.Compact(slices.Sorted(slices.Values(g.Members))) {
			if !isEnabled(g.Status) { // MinIO then refuses the member altogether, whatever its other policies allow
				barred[member] = fmt.Sprintf("its group %q is disabled in MinIO", original)
			}
			groupsOf[member], policiesOf[member] = append(groupsOf[member], e.Name), append(policiesOf[member], policies...)
		}
		p.entries = append(p.entries, e)
	}
	for _, original := range sorted(p.ids.users) {
		if p.staysDeleted(original) {
			p.differs("user", original, deletedHere)
			continue
		}
		u := p.ids.users[original]
		e := &keyring.Entry{Kind: keyring.User, Name: p.name(keyring.User, original), Groups: groupsOf[original], Disabled: !isEnabled(u.Status)}
		p.renamed[original] = e.Name != original
		policies := append(p.attach(e, p.ids.ofUsers[original]), policiesOf[original]...)
		if why := cmp.Or(barred[original], p.obstacle(policies, p.renamed[original])); why != "" && !e.Disabled {
			e.Disabled = true
			p.differs("user", original, "is disabled here, because %s", why)
		}
		p.entries, p.users[original] = append(p.entries, e), e
		p.planKey("user", &keyring.Key{AccessKey: original, Secret: u.SecretKey, Identity: e.Name})
	}
	for _, name := range sorted(p.ids.ofExternal) {
		p.differs("external user", name, external)
	}
	for _, name := range sorted(p.ids.ofGroups) {
		if !p.ids.has(keyring.Group, name) {
			p.differs("external group", name, external)
		}
	}
}

const external = "is missing: it belongs to LDAP or OpenID Connect, which oidc.set and oidc.map replace"

// obstacle says why a user with these policies could get more rights here than in MinIO, or returns "".
func (p *plan) obstacle(policies []string, renamed bool) string {
	isAdmin := slices.ContainsFunc(policies, func(name string) bool { t := p.translated[name]; return t.Translation != nil && t.Admin })
	for _, name := range policies {
		switch t := p.translated[name]; {
		case t.Translation == nil:
			return fmt.Sprintf("its policy %q can't be taken over", name)
		case t.DeniesAdmin && isAdmin:
			return fmt.Sprintf("its policy %q denies admin actions, and weed can't limit an administrator", name)
		case t.UsesName && renamed:
			return fmt.Sprintf("its policy %q depends on the user's name, which has changed", name)
		}
	}
	return ""
}

// planKey adds a key, unless its access key belongs to somebody else here.
func (p *plan) planKey(noun string, k *keyring.Key) {
	original := k.AccessKey
	if keyring.CheckAccessKey(original) != nil {
		k.AccessKey = substitute(original, 0)
		p.differs(noun, original, "has the access key %s here, with its old secret key, because weed does not accept the old access key", k.AccessKey)
	}
	_, isAccount := p.ids.serviceAccounts[k.AccessKey]
	isUser := p.ids.has(keyring.User, k.AccessKey)
	switch old := p.here.Key(k.AccessKey); {
	case old != nil && !p.own.wrote(old.Origin), k.AccessKey != original && (isUser || isAccount), isUser && noun != "user":
		p.differs(noun, original, "can't log in with MinIO's secret key: its access key was created or changed here")
	case old == nil && !p.overwrite && p.here.KeyWasDeleted(k.AccessKey):
		p.differs("key", k.AccessKey, deletedHere)
	case keyring.CheckSecret(k.Secret) != nil:
		p.differs(noun, original, "can't log in: %v", keyring.CheckSecret(k.Secret))
	default:
		p.keys = append(p.keys, k)
	}
}

// isOfRoot reports whether a service account can belong to MinIO's root user. The export does not name that user.
func (ids *Identities) isOfRoot(accessKey string) bool {
	a := ids.serviceAccounts[accessKey]
	if _, isExternal := ids.ofExternal[a.Parent]; isExternal || ids.has(keyring.User, a.Parent) || a.Parent == "" || accessKey == "site-replicator-0" {
		return false
	}
	for claim := range a.Claims { // an account of LDAP or OpenID Connect has the claims of its provider, too
		if !slices.Contains([]string{"accessKey", "parent", "exp", "sa-policy", "sessionPolicy", "sessionPolicy-extracted"}, claim) {
			return false
		}
	}
	return true
}

func (p *plan) planServiceAccounts(ofRoot bool) {
	const noun = "service account"
	roots := map[string]bool{}
	for accessKey, a := range p.ids.serviceAccounts {
		if p.ids.isOfRoot(accessKey) {
			roots[a.Parent] = true
		}
	}
	for _, accessKey := range sorted(p.ids.serviceAccounts) {
		a, old := p.ids.serviceAccounts[accessKey], p.here.Key(accessKey)
		switch {
		case p.users[a.Parent] == nil && p.staysDeleted(a.Parent):
			p.differs(noun, accessKey, "is missing, because its user %.100q was deleted here", a.Parent)
			continue
		case p.ids.has(keyring.User, a.Parent):
		case !p.ids.isOfRoot(accessKey):
			p.differs(noun, accessKey, "is missing: its parent %.100q is not a user of MinIO itself", a.Parent)
			continue
		case len(roots) > 1: // MinIO gives nothing to the accounts of an earlier root user
			p.differs(noun, accessKey, "is missing: its parent %.100q may be an earlier root user. Delete the accounts of earlier root users in MinIO", a.Parent)
			continue
		case !ofRoot && (old == nil || !p.own.wrote(old.Origin)): // an account that an earlier run has brought stays up to date
			p.differs(noun, accessKey, "is missing: it belongs to MinIO's root user %.100q, and comes only with -rootServiceAccounts", a.Parent)
			continue
		case p.users[a.Parent] == nil:
			e := &keyring.Entry{Kind: keyring.User, Name: p.name(keyring.User, a.Parent), Actions: []string{"Admin"}}
			p.entries, p.users[a.Parent], p.renamed[a.Parent] = append(p.entries, e), e, e.Name != a.Parent
		}
		k := &keyring.Key{AccessKey: accessKey, Secret: a.SecretKey, Identity: p.users[a.Parent].Name, Disabled: !isEnabled(a.Status),
			Label: a.Name, Description: a.Description}
		if a.Expiration.Unix() > 0 {
			k.Expires = a.Expiration
		}
		p.narrow(k, &a)
		p.planKey(noun, k)
	}
}

// narrow gives a key the policy of its service account.
func (p *plan) narrow(k *keyring.Key, a *serviceAccount) {
	t, err := TranslateNarrowing(a.SessionPolicy)
	switch {
	case err != nil:
	case t == nil && len(a.SessionPolicy) <= len("null") && strings.Contains(string(a.Claims["sa-policy"]), "embedded"):
		err = errors.New("the export lacks it")
	case t == nil:
		return
	case t.UsesName && p.renamed[a.Parent]:
		err = errors.New("it depends on the user's name, which has changed")
	}
	if k.Narrowed = true; err != nil {
		k.Policy, k.Disabled = policy.Nothing(), true // so the key gets nothing when somebody enables it
		p.differs("service account", k.AccessKey, "is disabled here, because its policy can't be taken over: %v", err)
		return
	}
	k.Policy = t.Documents[0]
	if t.Admin {
		t.Less = append(t.Less, "a key with a narrowing policy can't administer the cluster")
	}
	for _, text := range t.Less {
		p.differs("service account", k.AccessKey, "allows less: %s", text)
	}
	for _, text := range t.Notes {
		p.find(false, "service account", k.AccessKey, "allows less: %s", text)
	}
}

// TranslateNarrowing translates the policy of a service account into one document. It returns nil if the account has its parent's rights.
func TranslateNarrowing(document []byte) (*policy.Translation, error) {
	if len(document) == 0 {
		return nil, nil
	}
	var blank struct {
		Version, ID string
		Statement   []json.RawMessage
	}
	t, err := policy.Translate(document, keyring.MaxKeyPolicyBytes)
	switch {
	case err != nil:
		return nil, err
	case json.Unmarshal(document, &blank) == nil && blank.Version+blank.ID == "" && blank.Statement == nil: // MinIO's form of "no policy"
		return nil, nil
	case len(t.Dropped) > 0:
		return nil, errors.New(t.Dropped[0])
	}
	if t.Documents[0] = policy.WithoutOwnActions(t.Documents[0]); len(t.Documents) > 1 || len(t.Documents[0]) > keyring.MaxKeyPolicyBytes {
		return nil, fmt.Errorf("its translation has more than %d bytes", keyring.MaxKeyPolicyBytes)
	}
	return t, nil
}
