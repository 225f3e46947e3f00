package mcadmin

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"weed/filer/objects"
	"weed/internal/meta/format"
	"weed/internal/minio"
	"weed/internal/security/auth"
	"weed/s3/access"
	"weed/s3/keyring"
)

// A service account is any key of a user, except the key whose access key is the user's name.

// parent returns the name whose service accounts a call means. MinIO names a caller by its access key, and "" means the caller.
func (r *request) parent(all *keyring.Snapshot, name string) (string, error) {
	if name == "" || name == r.AccessKey && all.Entry(keyring.User, name) == nil || name == r.Who.Name {
		return r.Who.Name, nil
	}
	_, err := find(all, keyring.User, name)
	return name, err
}

func addAccount(r *request) (Response, error) {
	body, err := openBody[struct {
		TargetUser, AccessKey, SecretKey, Name, Description string
		Policy                                              json.RawMessage
		Expiration                                          time.Time
	}](r)
	if err != nil {
		return done, err
	}
	all, err := r.records.Snapshot(r.ctx)
	if err != nil {
		return done, err
	}
	k := keyring.Key{AccessKey: body.AccessKey, Secret: body.SecretKey, Label: body.Name, Description: body.Description}
	if k.Identity, err = r.parent(all, body.TargetUser); err != nil {
		return done, err
	}
	if all.Entry(keyring.User, k.Identity) == nil { // the caller has a key with rights of its own, and is an administrator
		k.Actions, k.Parent = []string{"Admin"}, r.AccessKey
	} else if r.passesOnItsRights(all, k.Identity) {
		k.Parent = r.AccessKey
	}
	if k.Draw(); r.ring.Configured(k.AccessKey) || all.Entry(keyring.User, k.AccessKey) != nil {
		return done, invalid.because("The access key %s belongs to a user, or to the gateway's configuration: choose another one", k.AccessKey)
	}
	if err := expire(&k, body.Expiration); err != nil {
		return done, err
	}
	if t, err := minio.TranslateNarrowing(body.Policy); err != nil {
		return done, invalid.because("weed can't take the policy over: %v", err)
	} else if t != nil {
		k.Policy = t.Documents[0]
	}
	if err := r.fitFormat(&k); err != nil {
		return done, err
	}
	r.about = fmt.Sprintf(" user=%s created=%s", k.Identity, k.AccessKey)
	if err := r.records.Add(r.ctx, k); err != nil {
		return done, err
	}
	type credentials struct {
		AccessKey  string    `json:"accessKey"`
		SecretKey  string    `json:"secretKey"`
		Expiration time.Time `json:"expiration"`
	}
	return sealed(r, map[string]credentials{"credentials": {k.AccessKey, k.Secret, expiration(&k)}})
}

// passesOnItsRights reports whether the caller is a service account, and a new key of the user could administer in its place. Such a key
// must end with the caller, or it could undo the caller's revocation. The key of an ordinary user stays, so that the replacement of a
// setup script's key stops no application.
func (r *request) passesOnItsRights(all *keyring.Snapshot, user string) bool {
	caller := all.Key(r.AccessKey)
	if caller == nil || caller.Parent == "" && (caller.AccessKey == caller.Identity || len(caller.Actions) > 0) {
		return false
	}
	r.ring.Refresh(r.ctx)     // another gateway may have changed the user just now
	who := r.ring.Named(user) // nil for a disabled user, who may be an administrator
	return who == nil || who.May(auth.Administer, "")
}

// expire gives a key an expiry, or none for a time up to 1970.
func expire(k *keyring.Key, at time.Time) error {
	if k.Expires = at; at.Unix() <= 0 {
		k.Expires = time.Time{}
	}
	if k.Expired() {
		return invalid.because("The expiry is in the past")
	}
	return nil
}

// fitFormat keeps new fields out of a cluster in which release 0.3.0 may run, and would refuse the key. A key works without its texts,
// and without its parent. s3.key.list then shows that it has none.
func (r *request) fitFormat(k *keyring.Key) error {
	if k.Policy == nil && k.Label+k.Description+k.Parent == "" {
		return nil
	}
	err := objects.CheckFormat(r.ctx, r.buckets)
	if !errors.Is(err, format.ErrOld) && !errors.Is(err, format.ErrFrozen) {
		return err
	}
	if k.Label, k.Description, k.Parent = "", "", ""; k.Policy != nil {
		return fmt.Errorf("a key with a policy can't be stored, because %w", err)
	}
	return nil
}

// expiration is 1970 for a key that never expires.
func expiration(k *keyring.Key) time.Time { return time.Unix(max(k.Expires.Unix(), 0), 0).UTC() }

type accountInfo struct {
	AccessKey     string    `json:"accessKey"`
	ParentUser    string    `json:"parentUser"`
	AccountStatus string    `json:"accountStatus"`
	ImpliedPolicy bool      `json:"impliedPolicy"`
	Policy        string    `json:"policy,omitempty"`
	Name          string    `json:"name,omitempty"`
	Description   string    `json:"description,omitempty"`
	Expiration    time.Time `json:"expiration,omitzero"`
	UserType      string    `json:"userType"`
	UserProvider  string    `json:"userProvider"`
}

func describeAccount(k *keyring.Key) accountInfo {
	info := accountInfo{k.AccessKey, k.Identity, "on", !k.Narrowed, string(k.Policy), k.Label, k.Description, expiration(k), "Service Account", "builtin"}
	if k.Disabled || k.Err != nil {
		info.AccountStatus = "off"
	}
	return info
}

func accountsOf(all *keyring.Snapshot, name string) []accountInfo {
	list := []accountInfo{}
	for _, k := range all.KeysOf(name) {
		if k.AccessKey != name {
			list = append(list, describeAccount(&k))
		}
	}
	return list
}

func listAccounts(r *request) (Response, error) {
	all, err := r.records.Snapshot(r.ctx)
	if err != nil {
		return done, err
	}
	name, err := r.parent(all, r.Params.Get("user"))
	if err != nil {
		return done, err
	}
	return sealed(r, map[string][]accountInfo{"accounts": accountsOf(all, name)})
}

func listAccountsOfMany(r *request) (Response, error) {
	all, err := r.records.Snapshot(r.ctx)
	if err != nil {
		return done, err
	}
	names := r.Params["users"]
	if len(names) == 0 {
		names = []string{""}
	}
	if r.Params.Get("all") == "true" {
		for _, user := range all.Entries(keyring.User) {
			if user.Name != access.Anonymous {
				names = append(names, user.Name)
			}
		}
	}
	lists := map[string]map[string][]accountInfo{}
	for _, given := range names {
		name, err := r.parent(all, given)
		if err != nil {
			return done, err
		}
		if lists[name] = map[string][]accountInfo{}; r.Params.Get("listType") != "sts-only" { // temporary keys are not stored
			lists[name]["serviceAccounts"] = accountsOf(all, name)
		}
	}
	return sealed(r, lists)
}

func (r *request) account() (*keyring.Key, error) {
	all, err := r.records.Snapshot(r.ctx)
	if err != nil {
		return nil, err
	}
	k := all.Key(r.Params.Get("accessKey"))
	if k == nil || k.AccessKey == k.Identity {
		return nil, noAccount.because("The service account %.128q does not exist", r.Params.Get("accessKey"))
	}
	return k, nil
}

func showAccount(r *request) (Response, error) {
	k, err := r.account()
	if err != nil {
		return done, err
	}
	info := describeAccount(k)
	info.Expiration = k.Expires.UTC() // only lists have 1970 for never: here mc would show it as the expiry
	return sealed(r, info)
}

func removeAccount(r *request) (Response, error) {
	k, err := r.account()
	if err != nil {
		return done, err
	}
	return Response{Status: http.StatusNoContent}, r.records.Delete(r.ctx, k.AccessKey)
}
