package keyring

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"weed/internal/security/auth"
	"weed/internal/text/jsonfile"
	"weed/internal/text/plaintext"
	"weed/internal/wire"
	"weed/s3/access"
)

// A Kind is what a record stands for that is no key. Its name is the kind, a slash and the name: no access key has a slash.
type Kind string

// A user has actions, groups and policies. A group has actions and policies. A policy has a document.
const (
	User   Kind = "user"
	Group  Kind = "group"
	Policy Kind = "policy"
)

// These kinds have a document, and release 0.2.0 skips them. A document must never go into the record of a user: there it would count
// as a secret key.
const (
	Provider Kind = "oidc"    // an issuer of web identities
	mapping  Kind = "mapping" // "PROVIDER/ID": gives groups to some web identities
	Note     Kind = "note"    // "KIND/NAME" and below: what IAM keeps about an entry, without effect on rights
)

// Errors of entries.
var (
	ErrNoEntry  = errors.New("there is no")
	ErrInUse    = errors.New("remove it there first")
	ErrTooLarge = errors.New("bytes without white space")
	ErrNameUsed = errors.New("delete it, or choose another name")
	ErrCompound = errors.New("was translated from MinIO, and gives Admin or has several parts")
	ErrMirrored = errors.New("which would undo this change: change it there. Here, user.disable and s3.key.disable lock somebody out")
)

// disabledMark is an action in the record of a disabled user. Release 0.2.0 refuses the user's keys because of the unknown action. It
// would ignore the flag Disabled of that record.
const disabledMark = "disabled/"

// InlinePolicy returns the name of a policy that belongs to one user or group, and is deleted with it.
func InlinePolicy(owner Kind, ownerName, name string) string {
	return string(owner) + ":" + ownerName + ":" + name
}

// MayGet reports whether a policy can be given to the entry: the inline policy of another user or group can't.
func (e *Entry) MayGet(policy string) bool {
	owner, _, isInline := strings.Cut(policy, ":")
	return !isInline || Kind(owner) != User && Kind(owner) != Group || strings.HasPrefix(policy, InlinePolicy(e.Kind, e.Name, ""))
}

// IsOfAWS reports whether the entry is one of AWSPolicies. A stored policy may have such a name and another document.
func (e *Entry) IsOfAWS() bool {
	document, found := AWSPolicies[e.Name]
	return found && e.Kind == Policy && string(e.Document) == document
}

func (k Kind) record(name string) string { return string(k) + "/" + name }

func (k Kind) noun() string {
	if k == Provider {
		return "provider"
	}
	return string(k)
}

func isKey(record string) bool { return !strings.Contains(record, "/") }

// maxDocumentBytes bounds a policy without its white space, so that it fits into a record.
const maxDocumentBytes = 3 << 10

// An Entry is a user, a group or a policy.
type Entry struct {
	Kind     Kind            `json:"-"`
	Name     string          `json:"name"`
	ID       string          `json:"id,omitempty"` // of a user. It can't be set
	Actions  []string        `json:"actions,omitempty"`
	Groups   []string        `json:"groups,omitempty"`
	Policies []string        `json:"policies,omitempty"`
	Document json.RawMessage `json:"document,omitempty"`
	Disabled bool            `json:"disabled,omitempty"` // only a user can be
	Created  time.Time       `json:"-"`
	Origin   string          `json:"-"` // as in a Key
	Locked   bool            `json:"-"` // as in a Key
}

var validName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_+=.@-]{0,63}$`)

// CheckName refuses what can't be the name of an Entry.
func CheckName(name string) error {
	if !validName.MatchString(name) {
		return fmt.Errorf("%q is not a valid name: use up to 64 letters from a to z, digits and _+=.@-", name)
	}
	return nil
}

// CheckName refuses what can't be the name of an Entry of this kind.
func (k Kind) CheckName(name string) (err error) {
	parts := []string{name}
	if inline := strings.Split(name, ":"); k == Policy && len(inline) == 3 {
		parts = inline
	} else if k == mapping || k == Note {
		parts = strings.Split(name, "/")
	}
	for _, part := range parts {
		err = cmp.Or(err, CheckName(part))
	}
	return err
}

// refers returns the names of the records that an entry needs.
func (e *Entry) refers() (records []string) {
	for _, name := range e.Groups {
		records = append(records, Group.record(name))
	}
	for _, name := range e.Policies {
		records = append(records, Policy.record(name))
	}
	return records
}

// entryOf reads a record. What it refers to stands among its actions, and so is sealed with it.
func entryOf(k *Key) Entry {
	kind, name, _ := strings.Cut(k.AccessKey, "/")
	e := Entry{Kind: Kind(kind), Name: name, Document: []byte(k.Secret), Created: k.Created, Origin: k.Origin, Locked: k.Locked}
	for _, action := range k.Actions {
		switch kind, name, _ := strings.Cut(action, "/"); Kind(kind) {
		case Group:
			e.Groups = append(e.Groups, name)
		case Policy:
			e.Policies = append(e.Policies, name)
		default:
			if action == disabledMark {
				e.Disabled = true
			} else {
				e.Actions = append(e.Actions, action)
			}
		}
	}
	return e
}

// entryOf gives a user its id, too.
func (all traces) entryOf(k *Key) Entry {
	e := entryOf(k)
	if e.Kind == User {
		e.ID = all.id(e.Name)
	}
	return e
}

// key checks an entry, and returns it as it is sealed.
func (e *Entry) key() (Key, error) {
	k := Key{AccessKey: e.Kind.record(e.Name), Identity: e.Name, Actions: slices.Concat(e.Actions, e.refers()), Created: e.Created, Origin: e.Origin}
	if e.Disabled {
		k.Actions = append(k.Actions, disabledMark)
	}
	_, err := access.NewIdentity(e.Name, e.Actions)
	if err = errors.Join(e.Kind.CheckName(e.Name), err); err != nil || e.Kind == User || e.Kind == Group {
		return k, err
	}
	text := plaintext.Decode(e.Document)
	if err := jsonfile.Check(text); err != nil {
		return k, fmt.Errorf("the %s: %w", e.Kind.noun(), err)
	}
	advice := ""
	if e.Kind == Policy {
		if _, err := access.ReadUserPolicy(text); err != nil {
			return k, err
		}
		advice = ": split it into two policies"
	}
	var short bytes.Buffer
	if err = json.Compact(&short, text); short.Len() > maxDocumentBytes {
		err = fmt.Errorf("the %s has %d %w, and may have %d%s", e.Kind.noun(), short.Len(), ErrTooLarge, maxDocumentBytes, advice)
	}
	k.Secret, e.Document = short.String(), short.Bytes()
	return k, err
}

// Entries returns those of a kind, in the order of their names.
func (r *Records) Entries(ctx context.Context, kind Kind) ([]Entry, error) {
	now, err := r.Masters.S3Keys(ctx, wire.S3Keys{})
	entries, traces := []Entry{}, readTraces(&now)
	for i := range now.Keys {
		if strings.HasPrefix(now.Keys[i].AccessKey, kind.record("")) {
			key := r.open(&now.Keys[i])
			entries = append(entries, traces.entryOf(&key))
		}
	}
	return entries, err
}

// Set makes an entry, or changes the one that is there. The groups and policies that it names must exist.
func (r *Records) Set(ctx context.Context, kind Kind, name string, change func(*Entry)) (Entry, error) {
	return r.Update(ctx, kind, name, func(e *Entry, _ bool) error { change(e); return nil })
}

// Update is Set with a change that may refuse. It is called again if somebody else changes a record meanwhile.
func (r *Records) Update(ctx context.Context, kind Kind, name string, change func(e *Entry, exists bool) error) (e Entry, err error) {
	return r.update(ctx, kind, name, func(e *Entry, exists bool) error {
		isCompound, document := kind == Policy && len(e.Actions)+len(e.Policies) > 0, e.Document
		if err := change(e, exists); err != nil || !isCompound || bytes.Equal(e.Document, document) {
			return err
		}
		// The author of the new document would not expect that the other rights stay, nor that they go.
		return fmt.Errorf("the policy %s %w: replace it with mc admin policy create, or create a policy with another name", name, ErrCompound)
	})
}

func (r *Records) update(ctx context.Context, kind Kind, name string, change func(e *Entry, exists bool) error) (e Entry, err error) {
	err = r.change(ctx, func(now *wire.S3Keys) error {
		e = Entry{Kind: kind, Name: name, Created: birth(now, kind.record(name), name)}
		record, missing := find(now, kind.record(name))
		var old Key
		if missing == nil {
			if stored := r.open(&record); stored.Err == nil { // what this secret has not sealed must not get its seal
				e, old = entryOf(&stored), stored
			} else if errors.Is(stored.Err, errLaterRelease) {
				return fmt.Errorf("%s %s: %w", kind.noun(), name, stored.Err)
			}
		}
		created, wasDisabled, wasOfAWS, held := e.Created, e.Disabled, e.IsOfAWS(), slices.Clone(e.Policies)
		if err := change(&e, missing == nil); err != nil {
			return err
		}
		if e.Created.IsZero() { // the change has replaced the whole entry
			e.Created = created
		}
		if e.Disabled && !wasDisabled {
			e.Created = e.Created.Add(time.Second) // see credential.stamp
			e.Locked = e.Locked || !r.imports
		}
		if kind == User {
			e.ID = readTraces(now).id(name)
		}
		key, err := e.key()
		key.fields = old.fields
		key.Locked = e.Locked && key.isRewritten()
		if err == nil && (old.IsMirrored() && !sameRights(&old, &key) || old.isDisabledAtHome() && !e.Disabled) {
			return old.mirroredError()
		}
		if err == nil && wasOfAWS && !e.IsOfAWS() { // its holders have attached the document of AWS
			err = fmt.Errorf("%s is a policy of AWS, and can't be changed: choose another name", name)
		}
		for _, policy := range e.Policies {
			// Earlier releases have accepted such a policy. It may stay, so that the entry can still be changed or disabled.
			if !e.MayGet(policy) && !slices.Contains(held, policy) {
				err = errors.Join(err, fmt.Errorf("%s is an inline policy of another user or group: to share it, save its document under a plain name", policy))
			}
		}
		for _, needed := range e.refers() {
			err = errors.Join(err, need(now, needed))
		}
		if provider, _, _ := strings.Cut(name, "/"); kind == mapping {
			err = errors.Join(err, need(now, Provider.record(provider)))
		}
		for i := range now.Keys {
			switch k := &now.Keys[i]; {
			case kind != User || k.Identity != name || !isKey(k.AccessKey):
			case hasOwnRights(k):
				err = errors.Join(err, fmt.Errorf("the key %s has this name, and rights of its own: %w", k.AccessKey, ErrNameUsed))
			case missing != nil: // the key would get the rights of the new user
				err = errors.Join(err, fmt.Errorf("the key %s is left over from an earlier user with this name: %w", k.AccessKey, ErrNameUsed))
			}
		}
		if err != nil {
			return err
		}
		return r.put(ctx, now, key)
	})
	return e, err
}

// need returns an error if there is no such entry.
func need(now *wire.S3Keys, record string) error {
	if _, missing := find(now, record); missing != nil {
		return noEntry(record)
	}
	return nil
}

func noEntry(record string) error {
	kind, name, _ := strings.Cut(record, "/")
	return fmt.Errorf("%w %s %s: %[4]s.list shows them, %[4]s.set creates one", ErrNoEntry, Kind(kind).noun(), name, kind)
}

// DisableUser has all keys of a user refused, or accepted again.
func (r *Records) DisableUser(ctx context.Context, name string, disabled bool) (Entry, error) {
	return r.Update(ctx, User, name, func(e *Entry, exists bool) error {
		if !exists {
			return noEntry(User.record(name))
		}
		if name == access.Anonymous {
			return errors.New("anonymous stands for clients without a key: user.delete takes its rights away")
		}
		e.Disabled, e.Locked = disabled, disabled // also if an import or a mirror has disabled the user already
		return nil
	})
}

// Remove deletes an entry that no other one refers to. The keys of a user and the mappings of a provider go first, so that it can
// be called again after a failure. Notes and inline policies go last: without the entry they have no effect.
func (r *Records) Remove(ctx context.Context, kind Kind, name string) (err error) {
	record := kind.record(name)
	for removed := ""; removed != record && err == nil; {
		err = r.change(ctx, func(now *wire.S3Keys) error {
			if err := need(now, record); err != nil {
				return err
			}
			removed = record
			for _, k := range now.Keys {
				if rest, isMapping := strings.CutPrefix(k.AccessKey, mapping.record("")); isMapping && slices.Contains(k.Actions, record) {
					return fmt.Errorf("a mapping of the provider %s in oidc.list has this %s: %w", path.Dir(rest), kind, ErrInUse)
				} else if slices.Contains(k.Actions, record) {
					return fmt.Errorf("the %s has this %s: %w", strings.Replace(k.AccessKey, "/", " ", 1), kind, ErrInUse)
				}
				if kind == User && k.Identity == name && isKey(k.AccessKey) || kind == Provider && strings.HasPrefix(k.AccessKey, mapping.record(name+"/")) {
					removed = k.AccessKey
				}
			}
			gone, err := find(now, removed)
			if err != nil {
				return err
			}
			if isKey(removed) { // it may have created keys for other users
				gone = youngestOf(now, gone)
			}
			return r.remove(ctx, now, gone)
		})
	}
	if err != nil {
		return err
	}
	return r.removeAll(ctx, Note.record(record+"/"), Policy.record(InlinePolicy(kind, name, "")))
}

// removeAll deletes the records with these prefixes that no entry refers to.
func (r *Records) removeAll(ctx context.Context, prefixes ...string) error {
	return r.change(ctx, func(now *wire.S3Keys) error {
		revision := now.Revision
		var near []wire.S3Key
		for _, prefix := range prefixes {
			near = append(near, withPrefix(now, strings.TrimSuffix(prefix, "/"))...)
		}
		for _, k := range near {
			if !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(k.AccessKey+"/", prefix) }) ||
				slices.ContainsFunc(now.Keys, func(other wire.S3Key) bool { return slices.Contains(other.Actions, k.AccessKey) }) {
				continue
			}
			if err := r.Masters.RemoveS3Key(ctx, revision, k.AccessKey); err != nil {
				return err
			}
			revision++
		}
		return nil
	})
}

// KeyFor makes a key that has the rights of a user. Of a hashed one the secret is not kept, so that it signs no requests of S3.
func (r *Records) KeyFor(ctx context.Context, user string, hashed bool) (Key, error) {
	if user == access.Anonymous {
		return Key{}, errors.New("anonymous stands for clients without a key")
	}
	key := draw(user, nil)
	kept := key
	if hashed {
		kept.Secret, kept.Hash = "", auth.Hash(key.Secret)
	}
	return key, r.change(ctx, func(now *wire.S3Keys) error {
		if err := need(now, User.record(user)); err != nil {
			return err
		}
		return r.put(ctx, now, kept)
	})
}

// Import keeps a key of a user that was made elsewhere.
func (r *Records) Import(ctx context.Context, k Key) error {
	return r.change(ctx, func(now *wire.S3Keys) error {
		old, missing := find(now, k.AccessKey)
		if !isKey(k.AccessKey) || k.Secret == "" || missing == nil && old.Identity != k.Identity {
			return fmt.Errorf("the key %s of %s has a slash, has no secret, or belongs to another user", k.AccessKey, k.Identity)
		}
		if err := need(now, User.record(k.Identity)); err != nil && len(k.Actions) == 0 { // the user may have been deleted just now
			return err
		}
		if there := r.open(&old); errors.Is(there.Err, errLaterRelease) {
			return fmt.Errorf("the key %s: %w", k.AccessKey, there.Err)
		} else if there.IsMirrored() {
			return there.mirroredError()
		} else if there.Err == nil {
			k.fields = there.fields
		}
		k.Created = birth(now, k.AccessKey, k.Identity)
		return r.put(ctx, now, k)
	})
}

// Reseal seals all records with the secret that signs, so that the others can go. It returns how many it has changed. Records that no
// secret opens stay as they are, and the error names them.
func (r *Records) Reseal(ctx context.Context) (changed int, err error) {
	err = r.change(ctx, func(now *wire.S3Keys) (closed error) {
		revision := now.Revision
		for i := range now.Keys {
			switch key := r.open(&now.Keys[i]); {
			case key.Err != nil && (!wire.IsRetired(key.AccessKey) || r.Secret == nil):
				closed = errors.Join(closed, fmt.Errorf("%s: %w", key.AccessKey, key.Err))
			case !r.Secret.HasSealed(now.Keys[i].Secret):
				record, err := r.seal(key)
				if err == nil {
					err = r.Masters.PutS3Key(ctx, revision, record)
				}
				if err != nil {
					return err
				}
				revision, changed = revision+1, changed+1
			}
		}
		return closed
	})
	return changed, err
}
