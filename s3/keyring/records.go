// Package keyring keeps users, their keys, groups and policies with the masters, so that all servers of a cluster know them.
//
// Records makes, lists, disables and deletes them. A Ring is what a gateway asks: it follows the records and keeps them
// while no master answers.
//
// The masters see no secret in the clear: each record is sealed with the secret of the cluster, together with the access
// key, the identity and the actions. So who can write to the masters, but lacks that secret, can neither make a key nor
// give one more rights. It can disable, enable and delete keys, and bring back a record that it has kept.
//
//	records := keyring.Records{Masters: c, Secret: s} // c is a *client.Client, s a *secret.Secret
//	key, err := records.Create(ctx, "alice", []string{"Read:photos"})
//	ring := keyring.New(keyring.Config{Records: records, Own: identities, Logger: logger})
//	first, err := ring.Begin(ctx, nil)                // waits for the masters; the very first gateway makes a key
//	go ring.Run(ctx)                                  // hears of changes within a second
package keyring

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/internal/security/secret"
	"weed/internal/wire"
	"weed/s3/access"
)

// purpose is that for which records are sealed. It is a part of the format of records.
const purpose = "S3 key"

// hashMark begins what is sealed in the place of a secret that is not kept.
const hashMark = "\x00"

// ErrNoKey says that there is no such access key.
var ErrNoKey = errors.New("there is no such access key")

// Masters keep the records, and return them in the order of their access keys. *client.Client is one.
type Masters interface {
	S3Keys(ctx context.Context, known wire.S3Keys) (wire.S3Keys, error)
	PutS3Key(ctx context.Context, revision uint64, key wire.S3Key) error
	RemoveS3Key(ctx context.Context, revision uint64, accessKey string) error
}

// Records are the access keys that the masters keep.
type Records struct {
	Masters Masters
	Secret  *secret.Secret // nil: secrets stay closed, and no key can be made

	imports bool          // see ForImport
	opens   *atomic.Int64 // counts the records that were unsealed; may be nil
}

// Batch returns a copy of the Records. Many changes in a row need nothing more, because a client fetches only the records that have changed.
func (r *Records) Batch() *Records { return new(*r) }

// Key is an access key with what the masters have on record of it.
type Key struct {
	AccessKey string
	Secret    string // "" if it can't be opened, or is not kept
	Hash      []byte // of a secret that is not kept
	Identity  string
	Actions   []string
	Created   time.Time
	Expires   time.Time // zero for never
	Disabled  bool
	Err       error // why the secret can't be opened, or the record is refused

	// The rest is stored in fields. Release 0.3.0 refuses such a key, so set them only after store.upgrade.
	Narrowed           bool   // the key has only the rights that Policy allows, too
	Policy             []byte // sealed with the secret
	Origin             string // the mark of the import that has written the key
	Label, Description string
	Parent             string // the access key that has created this key, if the key ends with it: see derived.go
	Locked             bool   // an administrator here has disabled the record, so no import and no mirror enables it

	fields []string // see fields.go
}

// about is what a secret is sealed with: each text after its length as a big-endian u16.
func about(k *wire.S3Key) (b []byte) {
	for _, text := range append([]string{k.AccessKey, k.Identity}, k.Actions...) {
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(text))), text...)
	}
	return b
}

// open returns the key of a record.
func (r *Records) open(k *wire.S3Key) Key {
	key := Key{AccessKey: k.AccessKey, Identity: k.Identity, Created: time.Unix(k.CreatedSecond, 0), Disabled: k.Disabled}
	var refusal error
	key.Actions, key.fields, refusal = cutFields(key.readFields(k.Actions))
	key.Actions, key.Expires = cutExpiry(key.Actions)
	key.Locked = key.Locked && key.isDisabled() // an earlier release keeps the field when it enables the record
	if r.Secret == nil {
		key.Err = errNoSecret
		return key
	}
	if r.opens != nil {
		r.opens.Add(1)
	}
	text, err := r.Secret.Open(purpose, k.Secret, about(k))
	if key.Err = cmp.Or(err, refusal); key.Err != nil {
		return key
	}
	if at := bytes.LastIndex(text, []byte(policyMark)); key.Narrowed && at >= 0 {
		text, key.Policy = text[:at], text[at+len(policyMark):]
	}
	key.Secret = string(text)
	if hash, hashed := bytes.CutPrefix(text, []byte(hashMark)); hashed {
		key.Secret, key.Hash = "", hash
	}
	return key
}

var errNoSecret = errors.New("the secret of the cluster is needed")

// List returns all keys, in the order of their access keys.
func (r *Records) List(ctx context.Context) ([]Key, error) {
	now, err := r.Masters.S3Keys(ctx, wire.S3Keys{})
	if err != nil {
		return nil, err
	}
	keys := make([]Key, 0, len(now.Keys))
	for i := range now.Keys {
		if isKey(now.Keys[i].AccessKey) {
			keys = append(keys, r.open(&now.Keys[i]))
		}
	}
	return keys, nil
}

// Create makes a key for an identity, with actions in the words of package access.
func (r *Records) Create(ctx context.Context, identity string, actions []string) (Key, error) {
	_, err := access.NewIdentity(identity, actions)
	if err = errors.Join(err, checkHolder(identity)); err != nil {
		return Key{}, err
	}
	record, err := r.seal(draw(identity, actions))
	if err != nil {
		return Key{}, err
	}
	err = r.change(ctx, func(now *wire.S3Keys) error { return r.store(ctx, now, record) })
	return r.open(&record), err
}

// draw makes a key in the forms that clients check for: 20 characters, and 40.
func draw(identity string, actions []string) Key {
	return Key{AccessKey: "WEED" + rand.Text()[:16], Secret: (rand.Text() + rand.Text())[:40], Identity: identity, Actions: actions, Created: time.Now()}
}

// seal makes the record of a key.
func (r *Records) seal(k Key) (wire.S3Key, error) {
	if r.Secret == nil {
		return wire.S3Key{}, errNoSecret
	}
	if k.Hash != nil {
		k.Secret = hashMark + string(k.Hash)
	}
	if k.Narrowed {
		k.Secret += policyMark + string(k.Policy)
	}
	if fields := append(k.writeFields(), k.fields...); len(fields) > 0 {
		k.Actions = slices.Concat(k.Actions, fields)
	}
	record := wire.S3Key{AccessKey: k.AccessKey, Identity: k.Identity, Actions: withExpiry(k.Actions, k.Expires), CreatedSecond: k.Created.Unix(), Disabled: k.Disabled}
	record.Secret = r.Secret.Seal(purpose, []byte(k.Secret), about(&record))
	return record, nil
}

// put writes the record of a key if the keys are still at this revision.
func (r *Records) put(ctx context.Context, now *wire.S3Keys, k Key) error {
	record, err := r.seal(k)
	if err != nil {
		return err
	}
	return r.store(ctx, now, record)
}

// maxRecords is how many records the masters keep.
const maxRecords = 8192

// fullError is a client.ErrNoSpace.
type fullError struct{}

func (fullError) Error() string {
	return "the cluster has no space for another record. Users, groups, policies, providers, mappings and keys share 8,192 records, " +
		"of which 64 are reserved: delete some first"
}

func (fullError) Unwrap() error { return client.ErrNoSpace }

// usedRecords leaves out the traces of deletions.
func usedRecords(now *wire.S3Keys) int {
	return len(now.Keys) - len(withPrefix(now, wire.RetiredPrefix))
}

// store keeps space for the traces of deletions, so that each deletion frees a record.
func (r *Records) store(ctx context.Context, now *wire.S3Keys, record wire.S3Key) error {
	if _, missing := find(now, record.AccessKey); missing != nil && usedRecords(now) >= maxRecords-retiredRecords {
		return fullError{}
	}
	return r.Masters.PutS3Key(ctx, now.Revision, record)
}

// Disable has a key refused from now on, or accepted again. Errors: ErrNoKey.
func (r *Records) Disable(ctx context.Context, accessKey string, disabled bool) error {
	return r.change(ctx, func(now *wire.S3Keys) error {
		record, err := findKey(now, accessKey)
		if err != nil {
			return err
		}
		key := r.open(&record)
		if !disabled && key.isDisabledAtHome() {
			return key.mirroredError()
		}
		locks := disabled && key.isRewritten()
		if disabled && !record.Disabled {
			record.CreatedSecond++ // see credential.stamp
		}
		switch {
		case key.Locked != locks && key.Err == nil:
			key.Disabled, key.Locked, key.Created = disabled, locks, time.Unix(record.CreatedSecond, 0)
			return r.put(ctx, now, key)
		case locks && !key.Locked && key.IsMirrored() && r.Secret == nil: // without the lock, the other site would enable the key again
			return errNoSecret
		case record.Disabled == disabled:
			return nil
		}
		record.Disabled = disabled
		return r.Masters.PutS3Key(ctx, now.Revision, record)
	})
}

// Delete deletes a key, and the keys that it has created. Those go first, so that it can be called again after a failure.
// Errors: ErrNoKey.
func (r *Records) Delete(ctx context.Context, accessKey string) (err error) {
	for done := false; !done && err == nil; {
		err = r.change(ctx, func(now *wire.S3Keys) error {
			record, err := findKey(now, accessKey)
			if err != nil {
				return err
			}
			record = youngestOf(now, record)
			done = record.AccessKey == accessKey
			return r.remove(ctx, now, record)
		})
	}
	return err
}

// findKey finds no user, group or policy.
func findKey(in *wire.S3Keys, accessKey string) (wire.S3Key, error) {
	if !isKey(accessKey) {
		in = &wire.S3Keys{}
	}
	return find(in, accessKey)
}

func find(in *wire.S3Keys, accessKey string) (wire.S3Key, error) {
	i, found := in.Search(accessKey)
	if !found {
		return wire.S3Key{}, fmt.Errorf("%w: %s", ErrNoKey, accessKey)
	}
	return in.Keys[i], nil
}

// withPrefix returns the records whose names begin with a text.
func withPrefix(in *wire.S3Keys, prefix string) []wire.S3Key {
	from, _ := in.Search(prefix)
	to, _ := in.Search(prefix + "\xff")
	return in.Keys[from:to]
}

// change makes a change for the present revision, and once more for the next one when somebody was faster.
func (r *Records) change(ctx context.Context, try func(now *wire.S3Keys) error) error {
	for {
		now, err := r.Masters.S3Keys(ctx, wire.S3Keys{})
		if err == nil {
			err = try(&now)
		}
		if !errors.Is(err, client.ErrS3KeysChanged) {
			return err
		}
	}
}
