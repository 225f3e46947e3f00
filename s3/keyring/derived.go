package keyring

import (
	"weed/internal/security/auth"
	"weed/internal/wire"
)

// A key that has a Parent was created by another key. It works only while its parent works and is not narrowed, and is deleted with its
// parent. Release 0.4.0 does not know that, and treats it as a key of its own.

// maxAncestors bounds the work for a key, also if the parents form a cycle.
const maxAncestors = 32

// boundTo ends a key whose ancestors do not work, and gives any other key the earliest expiry of its ancestors.
func (o *opened) boundTo(parent string, c credential) credential {
	for range maxAncestors {
		p, valid := o.parent(o.unbound(parent), parent)
		record, stored := o.all.lookup(parent)
		// A narrowing policy or a configuration can take away the rights with which the parent has created this key.
		if !valid || record.Narrowed || !stored && !p.who.May(auth.Administer, "") {
			break
		}
		if !p.expires.IsZero() && (c.expires.IsZero() || p.expires.Before(c.expires)) {
			c.expires = p.expires
		}
		c.created[1] += p.created[0] // so the sessions of this key stay ended when its parent is enabled again
		if parent = record.Parent; parent == "" {
			return c
		}
	}
	return credential{}
}

// youngestOf returns a descendant of a key that has no children, or else the key itself.
func youngestOf(now *wire.S3Keys, key wire.S3Key) wire.S3Key {
	children := map[string]*wire.S3Key{}
	for i := range now.Keys {
		var k Key
		if k.readFields(now.Keys[i].Actions); k.Parent != "" && now.Keys[i].AccessKey != key.AccessKey {
			children[k.Parent] = &now.Keys[i]
		}
	}
	for children[key.AccessKey] != nil {
		key = *children[key.AccessKey]
	}
	return key
}
