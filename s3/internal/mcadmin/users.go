package mcadmin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/s3/access"
	"weed/s3/keyring"
)

// find returns an entry. The user anonymous does not exist here: a script that gives it a policy would open the store to everybody.
func find(all *keyring.Snapshot, kind keyring.Kind, name string) (*keyring.Entry, error) {
	if e := all.Entry(kind, name); e != nil && (kind != keyring.User || name != access.Anonymous) {
		return e, nil
	}
	return nil, missing(kind, name)
}

func missing(kind keyring.Kind, name string) error {
	return map[keyring.Kind]code{keyring.User: noUser, keyring.Group: noGroup, keyring.Policy: noPolicy}[kind].because("The %s %.100q does not exist", kind, name)
}

func (r *request) find(kind keyring.Kind, name string) (*keyring.Snapshot, *keyring.Entry, error) {
	all, err := r.records.Snapshot(r.ctx)
	if err != nil {
		return nil, nil, err
	}
	e, err := find(all, kind, name)
	return all, e, err
}

// change changes an entry that exists.
func (r *request) change(kind keyring.Kind, name string, apply func(*keyring.Entry) error) error {
	_, err := r.records.Update(r.ctx, kind, name, func(e *keyring.Entry, exists bool) error {
		if !exists || kind == keyring.User && name == access.Anonymous {
			return missing(kind, name)
		}
		return apply(e)
	})
	return err
}

func checkName(name string) error {
	if err := keyring.CheckName(name); err != nil {
		return invalid.because("%.300s", err.Error())
	}
	return nil
}

// addUser creates a user whose name is its access key. For such a user, it changes the secret key.
func addUser(r *request) (Response, error) {
	name := r.Params.Get("accessKey")
	if err := checkName(name); err != nil {
		return done, err
	}
	if name == access.Anonymous || name == access.Root || r.ring.Configured(name) {
		return done, invalid.because("The name %s is reserved, or belongs to a key of the gateway's configuration: choose another name", name)
	}
	body, err := openBody[struct{ SecretKey, Status string }](r)
	if err != nil {
		return done, err
	}
	if err := cmp.Or(keyring.CheckAccessKey(name), keyring.CheckSecret(body.SecretKey)); err != nil {
		return done, err
	}
	all, err := r.records.Snapshot(r.ctx)
	if err != nil {
		return done, err
	}
	taken := invalid.because("The name or the access key %s belongs to a user or a key that mc has not created: choose another name", name)
	if old := all.Key(name); old != nil {
		if old.Identity != name || len(old.Actions) > 0 || old.Err != nil {
			return done, taken
		}
		return done, r.changeSecret(*old, body.SecretKey)
	}
	_, err = r.records.Update(r.ctx, keyring.User, name, func(e *keyring.Entry, _ bool) error {
		// A user without keys and rights may be left from a call that has failed. Any other user would lend its rights to the new key.
		if len(e.Actions)+len(e.Groups)+len(e.Policies)+len(all.KeysOf(name)) > 0 {
			return taken
		}
		e.Disabled = body.Status == "disabled"
		return nil
	})
	if err != nil {
		return done, err
	}
	return done, r.records.Add(r.ctx, keyring.Key{AccessKey: name, Secret: body.SecretKey, Identity: name})
}

func (r *request) changeSecret(k keyring.Key, secret string) error {
	if k.Secret == secret { // a script runs again
		return nil
	}
	k.Secret, k.Hash, k.Origin = secret, nil, "" // an import must not bring the old secret key back
	return r.records.Put(r.ctx, k, func(old *keyring.Key) error {
		if old == nil || !old.Created.Equal(k.Created) {
			return unavailable.because("The key was changed meanwhile: try again")
		}
		return nil
	})
}

type userInfo struct {
	PolicyName string    `json:"policyName,omitempty"`
	Status     string    `json:"status"`
	MemberOf   []string  `json:"memberOf,omitempty"`
	UpdatedAt  time.Time `json:"updatedAt"`
}

func describeUser(e *keyring.Entry) userInfo {
	info := userInfo{strings.Join(e.Policies, ","), "enabled", e.Groups, e.Created}
	if e.Disabled {
		info.Status = "disabled"
	}
	return info
}

func listUsers(r *request) (Response, error) {
	users, err := r.records.Entries(r.ctx, keyring.User)
	if err != nil {
		return done, err
	}
	list := map[string]userInfo{}
	for i := range users {
		list[users[i].Name] = describeUser(&users[i])
	}
	delete(list, access.Anonymous)
	return sealed(r, list)
}

func showUser(r *request) (Response, error) {
	_, e, err := r.find(keyring.User, r.Params.Get("accessKey"))
	if err != nil {
		return done, err
	}
	return plain(describeUser(e))
}

func setUserStatus(r *request) (Response, error) {
	status := r.Params.Get("status")
	if status != "enabled" && status != "disabled" {
		return done, invalid.because("The status is enabled or disabled")
	}
	return done, r.change(keyring.User, r.Params.Get("accessKey"), func(e *keyring.Entry) error {
		e.Disabled, e.Locked = status == "disabled", status == "disabled"
		return nil
	})
}

func removeUser(r *request) (Response, error) {
	_, e, err := r.find(keyring.User, r.Params.Get("accessKey"))
	if err != nil {
		return done, err
	}
	return done, r.records.Remove(r.ctx, keyring.User, e.Name)
}

// updateGroup adds or removes members. It creates a group that is missing, and a removal without members deletes the group.
func updateGroup(r *request) (Response, error) {
	body, err := readBody[struct {
		Group    string
		Members  []string
		IsRemove bool
	}](r.Body)
	if err = cmp.Or(err, checkName(body.Group)); err != nil {
		return done, err
	}
	r.about = fmt.Sprintf(" group=%s remove=%t members=%s", body.Group, body.IsRemove, strings.Join(body.Members, ","))
	all, _, err := r.find(keyring.Group, body.Group)
	isNew := err != nil
	if all == nil || isNew && body.IsRemove {
		return done, err
	}
	for _, member := range body.Members {
		if _, err := find(all, keyring.User, member); err != nil {
			return done, err
		}
	}
	if body.IsRemove && len(body.Members) == 0 {
		return done, r.records.Remove(r.ctx, keyring.Group, body.Group)
	}
	if isNew {
		_, err = r.records.Set(r.ctx, keyring.Group, body.Group, func(*keyring.Entry) {})
	}
	for i := 0; i < len(body.Members) && err == nil; i++ {
		err = r.change(keyring.User, body.Members[i], func(e *keyring.Entry) error {
			if body.IsRemove {
				e.Groups = slices.DeleteFunc(e.Groups, func(name string) bool { return name == body.Group })
			} else if !slices.Contains(e.Groups, body.Group) {
				e.Groups = append(e.Groups, body.Group)
			}
			return nil
		})
	}
	return done, err
}

// setGroupStatus only confirms that a group is enabled, as every group here is.
func setGroupStatus(r *request) (Response, error) {
	_, _, err := r.find(keyring.Group, r.Params.Get("group"))
	switch status := r.Params.Get("status"); {
	case err != nil || status == "enabled":
		return done, err
	case status == "disabled":
		return done, notImplemented.because("weed can't disable a group: disable its users, or detach its policies")
	}
	return done, invalid.because("The status is enabled or disabled")
}

func listGroups(r *request) (Response, error) {
	groups, err := r.records.Entries(r.ctx, keyring.Group)
	if err != nil {
		return done, err
	}
	names := []string{}
	for _, g := range groups {
		names = append(names, g.Name)
	}
	return plain(names)
}

func showGroup(r *request) (Response, error) {
	all, g, err := r.find(keyring.Group, r.Params.Get("group"))
	if err != nil {
		return done, err
	}
	members := []string{}
	for _, user := range all.Entries(keyring.User) {
		if slices.Contains(user.Groups, g.Name) {
			members = append(members, user.Name)
		}
	}
	return plain(struct {
		Name    string   `json:"name"`
		Status  string   `json:"status"`
		Members []string `json:"members"`
		Policy  string   `json:"policy"`
	}{g.Name, "enabled", members, strings.Join(g.Policies, ",")})
}
