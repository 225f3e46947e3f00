package mcadmin

import (
	"maps"
	"slices"
	"time"

	"weed/s3/access"
	"weed/s3/keyring"
)

type groupPolicies struct {
	Group    string   `json:"group"`
	Policies []string `json:"policies"`
}

type userPolicies struct {
	User     string          `json:"user"`
	Policies []string        `json:"policies"`
	MemberOf []groupPolicies `json:"memberOfMappings,omitempty"`
}

type policyHolders struct {
	Policy string   `json:"policy"`
	Users  []string `json:"users"`
	Groups []string `json:"groups"`
}

// listEntities says who has which policy. As in MinIO, it leaves out what has no policy or no holder, and without names it lists all policies.
func listEntities(r *request) (Response, error) {
	all, err := r.records.Snapshot(r.ctx)
	if err != nil {
		return done, err
	}
	result := struct {
		Timestamp time.Time       `json:"timestamp"`
		Users     []userPolicies  `json:"userMappings,omitempty"`
		Groups    []groupPolicies `json:"groupMappings,omitempty"`
		Policies  []policyHolders `json:"policyMappings,omitempty"`
	}{Timestamp: time.Now().UTC(), Groups: policiesOfGroups(all, r.Params["group"])}
	for _, name := range distinct(r.Params["user"]) {
		if e, err := find(all, keyring.User, name); err == nil {
			if groups := policiesOfGroups(all, e.Groups); len(e.Policies)+len(groups) > 0 {
				result.Users = append(result.Users, userPolicies{name, distinct(e.Policies), groups})
			}
		}
	}
	holders, names := holdersOf(all), distinct(r.Params["policy"])
	if len(names)+len(r.Params["user"])+len(r.Params["group"]) == 0 {
		names = slices.Sorted(maps.Keys(holders))
	}
	for _, name := range names {
		if h := holders[name]; h != nil {
			result.Policies = append(result.Policies, *h)
		}
	}
	return sealed(r, result)
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func policiesOfGroups(all *keyring.Snapshot, names []string) (list []groupPolicies) {
	for _, name := range distinct(names) {
		if e := all.Entry(keyring.Group, name); e != nil && len(e.Policies) > 0 {
			list = append(list, groupPolicies{name, distinct(e.Policies)})
		}
	}
	return list
}

func holdersOf(all *keyring.Snapshot) map[string]*policyHolders {
	holders := map[string]*policyHolders{}
	for _, e := range slices.Concat(all.Entries(keyring.User), all.Entries(keyring.Group)) {
		if e.Kind == keyring.User && e.Name == access.Anonymous {
			continue
		}
		for _, name := range e.Policies {
			if holders[name] == nil {
				holders[name] = &policyHolders{Policy: name}
			}
			if h := holders[name]; e.Kind == keyring.User {
				h.Users = append(h.Users, e.Name)
			} else {
				h.Groups = append(h.Groups, e.Name)
			}
		}
	}
	return holders
}
