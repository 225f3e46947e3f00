package keyring

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/client"
	"weed/internal/wire"
	"weed/s3/access"
)

// A right that an administrator has taken away comes back only when an administrator gives it again. But imports and mirrors write
// records again, and a gateway's configuration may have a key, too. So a revocation leaves a mark that they respect:
//
//   - A disabled record that an import or a mirror has written is Locked.
//   - A deleted key or user leaves a tombstone in the traces. A tombstone looks like a retired name, so earlier releases keep it. Its
//     suffix is tombstoneMark and the minute of the deletion in base 36.
const (
	tombstoneMark = "-"
	// tombstoneEpoch lets the minutes fit into the length of a suffix for more than a century.
	tombstoneEpoch = 1767225600 // 2026-01-01
	// tombstoneSpace is the part of a full trace that retired names may not take.
	tombstoneSpace = 50
)

func isTombstone(suffix string) bool { return strings.HasPrefix(suffix, tombstoneMark) }

// tombstoneOf returns the place of a record's tombstone. site is where the record was mirrored from, or "". So the deletion of a
// local user does not affect a mirrored user with the same name.
func tombstoneOf(site, record string) (trace, hash string) {
	return placeOf("deleted/" + site + "/" + record)
}

// wasDeleted reports whether an administrator has ever deleted a key or a user. The record may exist again.
func (all traces) wasDeleted(site, record string) bool {
	trace, hash := tombstoneOf(site, record)
	return isTombstone(all[trace].suffixes[hash])
}

// KeyWasDeleted reports whether an administrator has ever deleted a key with this access key.
func (s *Snapshot) KeyWasDeleted(accessKey string) bool { return s.traces.wasDeleted("", accessKey) }

// UserWasDeleted reports whether an administrator has ever deleted a user with this name.
func (s *Snapshot) UserWasDeleted(name string) bool {
	return s.traces.wasDeleted("", User.record(name))
}

// ForImport returns the Records for an import, which repeats the changes of another store. Its changes do not count as the revocations of an
// administrator, so a later import may undo them.
func (r *Records) ForImport() *Records {
	batch := r.Batch()
	batch.imports = true
	return batch
}

// isRewritten reports whether an import or a mirror may write the record again.
func (k *Key) isRewritten() bool { return k.Origin != "" || k.IsMirrored() }

// isDisabled works for the records of keys and of users.
func (k *Key) isDisabled() bool { return k.Disabled || slices.Contains(k.Actions, disabledMark) }

// isDisabledAtHome reports whether another site has disabled a mirrored record. Only that site can enable it.
func (k *Key) isDisabledAtHome() bool { return k.IsMirrored() && k.isDisabled() && !k.Locked }

// locked returns a key or a user as it is after an administrator has disabled it.
func (k Key) locked() Key {
	if isKey(k.AccessKey) {
		k.Disabled = true
	} else if !k.isDisabled() {
		k.Actions = append(slices.Clone(k.Actions), disabledMark)
	}
	k.Locked = true
	return k
}

// bury writes the tombstone of a record that is about to be deleted. A tombstone has no effect while its record exists, so it comes
// first. After a write, bury returns client.ErrS3KeysChanged, and change repeats the deletion with the next revision.
func (r *Records) bury(ctx context.Context, now *wire.S3Keys, gone *wire.S3Key) error {
	k, all := r.open(gone), readTraces(now)
	// The lock of a record has to survive when its source removes the record and sends it again.
	if r.imports && !k.Locked || !isKey(k.AccessKey) && k.AccessKey != User.record(k.Identity) || all.wasDeleted(k.site(), k.AccessKey) {
		return nil
	}
	record, hash := tombstoneOf(k.site(), k.AccessKey)
	t := all[record].withSpace(now, record, 1)
	t.suffixes[hash] = tombstoneMark + strconv.FormatInt(max(time.Now().Unix()-tombstoneEpoch, 0)/60, 36)
	err := r.putTrace(ctx, now, record, t)
	if errors.Is(err, client.ErrNoSpace) { // an earlier release has used all records, and the deletion must still work
		return nil
	}
	return cmp.Or(err, client.ErrS3KeysChanged)
}

// keepTombstones copies the newest tombstones into half of the space that is free after n more entries.
func (t trace) keepTombstones(into map[string]string, n int) {
	hashes := slices.DeleteFunc(slices.Sorted(maps.Keys(t.suffixes)), func(hash string) bool { return !isTombstone(t.suffixes[hash]) })
	slices.SortStableFunc(hashes, func(a, b string) int {
		return cmp.Or(cmp.Compare(len(t.suffixes[b]), len(t.suffixes[a])), strings.Compare(t.suffixes[b], t.suffixes[a]))
	})
	for _, hash := range hashes[:min(len(hashes), max(maxRetiredNames-len(into)-n, 0)/2)] {
		into[hash] = t.suffixes[hash]
	}
}

// refuseConfigured ends the keys of the gateway's own configuration that an administrator has revoked in the cluster. Otherwise the
// deletion of a stored key would bring back the rights that the configuration gives to the same key.
//
// All marks of a revocation are readable without the secret. A server with no secret, or with another secret, obeys them too, because
// a mark can only take rights away.
func (r *Ring) refuseConfigured(next, before *opened) {
	refuse := func(name, remedy string) {
		// A record that was stored again ends the revocation. But if a key's record can't be opened, the configuration may still have the
		// secret key that has leaked.
		if k, stored := next.all.lookup(name); stored && (k.Err == nil || name == anonymousRecord) {
			return
		}
		c := credential{}
		if name == anonymousRecord {
			c.who = nobody
		}
		next.revoked[name] = c
		if _, known := before.revoked[name]; !known {
			r.log.Warn("an identity of this server's configuration is refused, because an administrator has revoked it", "name", name, "remedy", remedy)
		}
	}
	own := next.own
	for accessKey, who := range own.All() {
		user := next.all.record(User.record(who.Name))
		if next.all.traces.wasDeleted("", accessKey) {
			refuse(accessKey, "configure another access key, or, if this server has the cluster's secret, store this key again with s3.key.create -accessKey")
		} else if user.isDisabled() && who.Name != access.Root {
			refuse(accessKey, "user.disable -undo "+who.Name)
		} else if next.all.dependsOnDisabled(accessKey) {
			refuse(accessKey, "enable the stored key, its parent and its user again")
		}
	}
	if next.all.traces.wasDeleted("", anonymousRecord) && own.Of("").HasRights() {
		refuse(anonymousRecord, "give the rights again with user.set -actions=LIST anonymous")
	}
}

// dependsOnDisabled reports whether a stored key, one of its ancestors, or one of their users is disabled. It needs no secret.
func (d *directory) dependsOnDisabled(accessKey string) bool {
	for range 1 + maxAncestors {
		k, stored := d.lookup(accessKey)
		if !stored {
			return false
		}
		if user := d.record(User.record(k.Identity)); k.isDisabled() || user.isDisabled() {
			return true
		}
		accessKey = k.Parent
	}
	return true // boundTo refuses such a key, too
}
