package keyring

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/internal/wire"
	"weed/s3/access"
)

// expiryMark and a unix second are the last action in the record of a key that expires. So the expiry is sealed with the key, and an
// older release refuses the key because of an unknown action, instead of accepting it for ever.
const expiryMark = "expires/"

func withExpiry(actions []string, expires time.Time) []string {
	if expires.IsZero() {
		return actions
	}
	return append(slices.Clone(actions), expiryMark+strconv.FormatInt(expires.Unix(), 10))
}

// cutExpiry reverses withExpiry. A malformed mark stays among the actions, where it makes the key invalid.
func cutExpiry(stored []string) (actions []string, expires time.Time) {
	if last := len(stored) - 1; last >= 0 {
		text, marked := strings.CutPrefix(stored[last], expiryMark)
		if second, err := strconv.ParseInt(text, 10, 64); marked && err == nil {
			return stored[:last:last], time.Unix(second, 0)
		}
	}
	return stored, time.Time{}
}

func hasOwnRights(k *wire.S3Key) bool {
	actions, _, _ := cutFields(k.Actions)
	actions, _ = cutExpiry(actions)
	return len(actions) > 0
}

func hasPassed(expires time.Time) bool { return !expires.IsZero() && !time.Now().Before(expires) }

// Expired reports whether the key is refused because its time is over.
func (k *Key) Expired() bool { return hasPassed(k.Expires) }

// Issue creates a key that is refused from expires on. The zero time means never.
//
// A key without actions gets the rights of the user with that name. A key with actions must not have the name of a user, because
// it would get that user's rights, too.
func (r *Records) Issue(ctx context.Context, name string, actions []string, expires time.Time) (Key, error) {
	_, err := access.NewIdentity(name, actions)
	if err = errors.Join(CheckName(name), err); err != nil {
		return Key{}, err
	}
	if name == access.Anonymous {
		return Key{}, errors.New("anonymous stands for clients without a key: choose another name")
	}
	key := draw(name, actions)
	key.Expires = expires
	return key, r.change(ctx, func(now *wire.S3Keys) error {
		switch isUser := need(now, User.record(name)) == nil; {
		case isUser && len(actions) > 0:
			return fmt.Errorf("%s is a user, and its keys get all its rights: choose another name", name)
		case !isUser && len(actions) == 0:
			return fmt.Errorf("there is no user %s", name)
		}
		return r.put(ctx, now, key)
	})
}
