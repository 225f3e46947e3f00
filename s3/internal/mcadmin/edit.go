package mcadmin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"time"

	"weed/internal/minio"
	"weed/s3/keyring"
)

// An accountChange has only the fields that a call changes.
type accountChange struct {
	NewPolicy                                        json.RawMessage
	NewSecretKey, NewStatus, NewName, NewDescription string
	NewExpiration                                    *time.Time // 1970 for never
}

// editAccount changes what the call names. MinIO also removes the policy if the call names none, which would widen the key's rights.
func editAccount(r *request) (Response, error) {
	c, err := openBody[accountChange](r)
	if err != nil {
		return done, err
	}
	disables, known := map[string]bool{"": false, "on": false, "enabled": false, "off": true, "disabled": true}[c.NewStatus]
	if !known {
		return done, invalid.because("The status is on or off")
	}
	seen, err := r.account()
	if err != nil {
		return done, err
	}
	k := *seen
	if err := r.apply(&c, &k); err != nil {
		return done, err
	}
	r.about = fmt.Sprintf(" newStatus=%s newSecret=%t newPolicy=%t newExpiry=%t", c.NewStatus, c.NewSecretKey != "", c.NewPolicy != nil, c.NewExpiration != nil)
	switch {
	case reflect.DeepEqual(&k, seen):
	case k.Secret == "" || k.Err != nil:
		return done, invalid.because("The secret key of %s is not stored, or can't be read, so only its status can change: create another key", k.AccessKey)
	default:
		err = r.records.Put(r.ctx, k, func(now *keyring.Key) error {
			if !reflect.DeepEqual(now, seen) {
				return unavailable.because("The key was changed meanwhile: try again")
			}
			return nil
		})
	}
	if err == nil && c.NewStatus != "" {
		err = r.records.Disable(r.ctx, k.AccessKey, disables)
	}
	return Response{Status: http.StatusNoContent}, err
}

// apply changes all of a key but its status.
func (r *request) apply(c *accountChange, k *keyring.Key) error {
	added := keyring.Key{Label: c.NewName, Description: c.NewDescription}
	if c.NewPolicy != nil && string(c.NewPolicy) != "null" {
		t, err := minio.TranslateNarrowing(c.NewPolicy)
		if err != nil {
			return invalid.because("weed can't take the policy over: %v", err)
		}
		if t != nil { // otherwise the policy is empty, and the key gets the rights of its user
			added.Policy = t.Documents[0]
		}
		k.Policy, k.Narrowed = added.Policy, t != nil
	}
	if err := r.fitFormat(&added); err != nil {
		return err
	}
	k.Label, k.Description = cmp.Or(added.Label, k.Label), cmp.Or(added.Description, k.Description)
	if c.NewSecretKey != "" && c.NewSecretKey != k.Secret {
		k.Secret, k.Hash, k.Origin = c.NewSecretKey, nil, "" // an import must not bring the old secret key back
	}
	if c.NewExpiration != nil {
		return expire(k, *c.NewExpiration)
	}
	return nil
}
