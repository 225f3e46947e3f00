package keyring

import (
	"errors"
	"time"

	"weed/internal/security/auth"
	"weed/internal/security/secret"
	"weed/internal/wire"
	"weed/s3/access"
)

// opened are the records of one revision, with one version of the configuration. They never change.
type opened struct {
	records  wire.S3Keys
	with     *secret.Secret
	own      *access.Identities // of the configuration; never nil
	ring     *Ring
	keys     memo[*credential]     // also of users, by the names of their records; nil for a record that is refused
	revoked  map[string]credential // see refuseConfigured
	all      *directory            // nil until the masters have answered
	sessions sessionCache
}

type credential struct {
	secret  string           // "" signs nothing
	hash    []byte           // of the secret; nil logs nobody in
	who     *access.Identity // nil: the key is disabled
	expires time.Time        // zero for never
	// created is when the key and its user were created. Disabling moves that time by a second: see stamp.
	created  [2]int64
	narrowed bool // see Key
}

// credential returns what the masters keep about a key. An expired key looks like a disabled key.
func (o *opened) credential(accessKey string) (_ credential, kept bool) {
	return o.stored(accessKey).now()
}

// now is false for nil.
func (c *credential) now() (_ credential, kept bool) {
	if c == nil || hasPassed(c.expires) {
		return credential{}, c != nil
	}
	return *c, true
}

// who returns the identity of a key or a user, or nil.
func (o *opened) who(record string) *access.Identity {
	if c := o.stored(record); c != nil {
		return c.who
	}
	return nil
}

// stored returns nil if the masters keep nothing under a name that this server can use.
func (o *opened) stored(name string) *credential {
	if c, found := o.keys.find(name); found {
		return c
	}
	i, found := o.records.Search(name)
	if !found { // the names that clients make up take no memory
		return o.unbound(name)
	}
	return o.keys.get(o.records.Keys[i].AccessKey, func() *credential {
		c := o.unbound(name)
		if parent := o.all.record(name).Parent; parent != "" && c != nil && c.who != nil {
			*c = o.boundTo(parent, *c)
		}
		return c
	})
}

// unbound is stored without regard to the key's ancestors.
func (o *opened) unbound(name string) *credential {
	if c, revoked := o.revoked[name]; revoked {
		return new(c)
	}
	if _, found := o.records.Search(name); !found {
		return nil
	}
	key, found := o.all.lookup(name)
	if key.Disabled {
		return &credential{}
	}
	if !found || o.with == nil || !isKey(name) && name != User.record(key.Identity) {
		return nil
	}
	who, err := o.all.identity(&key)
	if errors.Is(err, errDisabled) {
		return &credential{}
	} else if err != nil {
		o.ring.log.Error("a key or a user is refused: restore the secret that it was created with, or delete it", "name", key.AccessKey, "err", err)
		return nil
	}
	if key.Secret != "" {
		key.Hash = auth.Hash(key.Secret)
	}
	return &credential{key.Secret, key.Hash, who, key.Expires, [2]int64{key.Created.Unix(), o.all.record(User.record(key.Identity)).Created.Unix()}, key.Narrowed}
}
