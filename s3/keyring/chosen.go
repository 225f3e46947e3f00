package keyring

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"weed/internal/wire"
	"weed/s3/access"
)

// Limits of keys that are not drawn here.
const (
	maxAccessKeyBytes = 128
	minSecretBytes    = 8
	maxSecretBytes    = 256
	// MaxKeyPolicyBytes bounds a narrowing policy without white space, so that it fits into a record with the secret.
	MaxKeyPolicyBytes = maxDocumentBytes - maxSecretBytes
)

// Errors of chosen keys.
var (
	ErrBadKey    = errors.New("the key is not valid")
	ErrKeyExists = errors.New("exists already: delete it, or choose another access key")
)

// CheckAccessKey refuses what can't be a chosen access key. Errors: ErrBadKey.
func CheckAccessKey(accessKey string) error {
	if accessKey == "" || len(accessKey) > maxAccessKeyBytes || strings.HasPrefix(accessKey, clusterKeyPrefix) ||
		strings.ContainsFunc(accessKey, func(r rune) bool { return r <= ' ' || r > '~' || r == ',' || r == '/' }) {
		return fmt.Errorf("%w: an access key has up to %d ASCII characters, without spaces, commas and slashes, and does not begin with %s",
			ErrBadKey, maxAccessKeyBytes, clusterKeyPrefix)
	}
	return nil
}

// CheckSecret refuses what can't be a chosen secret key. Errors: ErrBadKey.
func CheckSecret(secret string) error {
	if len(secret) < minSecretBytes || len(secret) > maxSecretBytes || strings.ContainsFunc(secret, unicode.IsControl) {
		return fmt.Errorf("%w: a secret key has %d to %d bytes, without control characters", ErrBadKey, minSecretBytes, maxSecretBytes)
	}
	return nil
}

// Draw completes a new key. It draws the access key and the secret key, where they are not chosen.
func (k *Key) Draw() {
	drawn := draw("", nil)
	k.AccessKey, k.Secret, k.Created = cmp.Or(k.AccessKey, drawn.AccessKey), cmp.Or(k.Secret, drawn.Secret), drawn.Created
}

// Add stores a new key. Errors: ErrKeyExists, and those of Put.
func (r *Records) Add(ctx context.Context, k Key) error {
	return r.Put(ctx, k, func(old *Key) error {
		if old != nil {
			return fmt.Errorf("the access key %s %w", k.AccessKey, ErrKeyExists)
		}
		return nil
	})
}

// Put stores a key whose access key and secret are chosen. may gets the key that it would replace, or nil, and can refuse.
//
// A key without actions gets the rights of its user. A key with actions must not have the name of a user. With a Hash, the secret is
// not kept. Errors: ErrBadKey, ErrTooLarge, ErrNoEntry, ErrNameUsed.
func (r *Records) Put(ctx context.Context, k Key, may func(old *Key) error) error {
	_, err := access.NewIdentity(k.Identity, k.Actions)
	if err = cmp.Or(CheckAccessKey(k.AccessKey), CheckSecret(k.Secret), err, checkHolder(k.Identity), k.compactPolicy()); err != nil {
		return err
	}
	if k.Identity == access.Anonymous {
		return fmt.Errorf("%w: anonymous stands for clients without a key", ErrBadKey)
	}
	return r.change(ctx, func(now *wire.S3Keys) error {
		var old *Key
		if record, missing := find(now, k.AccessKey); missing == nil {
			if old = new(r.open(&record)); errors.Is(old.Err, errLaterRelease) {
				return fmt.Errorf("the key %s: %w", k.AccessKey, old.Err)
			}
		}
		if old != nil && old.IsMirrored() {
			return cmp.Or(may(old), old.mirroredError())
		}
		if err := may(old); err != nil {
			return err
		}
		if noUser := need(now, User.record(k.Identity)); noUser != nil && len(k.Actions) == 0 {
			return noUser
		} else if noUser == nil && len(k.Actions) > 0 {
			return fmt.Errorf("%s is a user, and its keys get all its rights: %w", k.Identity, ErrNameUsed)
		}
		k.Created = birth(now, k.AccessKey, k.Identity)
		return r.put(ctx, now, k)
	})
}

func (k *Key) compactPolicy() error {
	if k.Narrowed = k.Narrowed || k.Policy != nil; !k.Narrowed {
		return nil
	}
	if _, err := access.ReadSessionPolicy(k.Policy); err != nil {
		return err
	}
	var short bytes.Buffer
	err := json.Compact(&short, k.Policy)
	if k.Policy = short.Bytes(); short.Len() > MaxKeyPolicyBytes {
		err = fmt.Errorf("the key's policy has %d %w, and may have %d", short.Len(), ErrTooLarge, MaxKeyPolicyBytes)
	}
	return err
}
