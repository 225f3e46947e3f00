package mcadmin

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/internal/minio"
	"weed/internal/minio/policy"
	"weed/s3/keyring"
)

// translate refuses a policy that would lose a statement: mc has no way to show a warning.
func translate(name string, document []byte) (*keyring.Compound, error) {
	t, err := policy.Translate(document, keyring.MaxPolicyPartBytes)
	switch {
	case err != nil:
	case len(t.Dropped) > 0:
		err = errors.New(t.Dropped[0])
	case t.DeniesAdmin:
		err = errors.New("a Deny covers admin: or kms: actions, and weed can't limit an administrator. Let the Deny name only s3: actions")
	default:
		return minio.Compound(name, t), nil
	}
	return nil, invalid.because("weed can't take the policy over: %v", err)
}

func createPolicy(r *request) (Response, error) {
	name := r.Params.Get("name")
	if err := checkName(name); err != nil {
		return done, err
	}
	if keyring.AWSPolicies[name] != "" {
		return done, invalid.because("%s is a policy of AWS: choose another name", name)
	}
	c, err := translate(name, r.Body)
	if err != nil {
		return done, err
	}
	return done, r.records.PutCompound(r.ctx, c, func(*keyring.Entry) error { return nil })
}

// documents returns the policies that mc may name. MinIO's built-in policies are stored when they are first attached.
func (r *request) documents() (map[string]json.RawMessage, error) {
	all, err := r.records.Snapshot(r.ctx)
	if err != nil {
		return nil, err
	}
	documents := map[string]json.RawMessage{}
	for name, document := range policy.BuiltIn() {
		c, err := translate(name, document)
		if err != nil {
			return nil, err
		}
		documents[name] = policy.Join(c.Documents, len(c.Actions) > 0)
	}
	for _, e := range all.Entries(keyring.Policy) {
		if keyring.CheckName(e.Name) == nil && len(e.Document) > 0 { // neither an inline policy, nor a part
			documents[e.Name] = policy.Join(all.Documents(e), len(e.Actions) > 0)
		}
	}
	return documents, nil
}

func listPolicies(r *request) (Response, error) {
	documents, err := r.documents()
	if err != nil {
		return done, err
	}
	return plain(documents)
}

func showPolicy(r *request) (Response, error) {
	documents, err := r.documents()
	name := r.Params.Get("name")
	switch {
	case err != nil:
		return done, err
	case documents[name] == nil:
		return done, missing(keyring.Policy, name)
	case r.Params.Get("v") == "":
		return plain(documents[name])
	}
	return plain(struct {
		PolicyName string
		Policy     json.RawMessage
	}{name, documents[name]})
}

func removePolicy(r *request) (Response, error) {
	name := r.Params.Get("name")
	all, _, err := r.find(keyring.Policy, name)
	if all != nil && err != nil && policy.BuiltIn()[name] != nil {
		return done, invalid.because("The policy %s is built in", name)
	}
	if err = cmp.Or(err, checkName(name)); err != nil {
		return done, err
	}
	return done, r.records.Remove(r.ctx, keyring.Policy, name)
}

type association struct {
	Policies    []string
	User, Group string
}

// readAssociation returns the holder and the policies of attach and detach.
func (r *request) readAssociation() (all *keyring.Snapshot, holder *keyring.Entry, policies []string, err error) {
	a, err := openBody[association](r)
	if err != nil {
		return nil, nil, nil, err
	}
	if (a.User == "") == (a.Group == "") || len(a.Policies) == 0 {
		return nil, nil, nil, invalid.because("Name at least one policy, and either a user or a group")
	}
	kind := keyring.User
	if a.User == "" {
		kind = keyring.Group
	}
	r.about = fmt.Sprintf(" %s=%s policies=%s", kind, a.User+a.Group, strings.Join(a.Policies, ","))
	all, holder, err = r.find(kind, a.User+a.Group)
	return all, holder, distinct(a.Policies), err
}

type associated struct {
	Attached  []string  `json:"policiesAttached,omitempty"`
	Detached  []string  `json:"policiesDetached,omitempty"`
	UpdatedAt time.Time `json:"updatedAt"`
}

var errNoChange = noChange.because("The specified policy change is already in effect")

// provide checks that policies exist, and stores those that are built in.
func (r *request) provide(all *keyring.Snapshot, policies []string) error {
	builtIn := policy.BuiltIn()
	for _, name := range policies {
		if keyring.CheckName(name) != nil || all.Entry(keyring.Policy, name) == nil && builtIn[name] == nil {
			return missing(keyring.Policy, name)
		}
	}
	for _, name := range policies {
		if all.Entry(keyring.Policy, name) == nil {
			if err := r.storeBuiltIn(name, builtIn[name]); err != nil {
				return err
			}
		}
	}
	return nil
}

// setPolicies replaces the policies of a user or a group. Inline policies of IAM stay, because this call could not attach them again.
func setPolicies(r *request) (Response, error) {
	kind, known := map[string]keyring.Kind{"false": keyring.User, "true": keyring.Group}[r.Params.Get("isGroup")]
	if !known || !r.Params.Has("policyName") {
		return done, invalid.because("The call needs policyName, and isGroup as true or false")
	}
	policies := distinct(strings.Fields(strings.ReplaceAll(r.Params.Get("policyName"), ",", " ")))
	all, holder, err := r.find(kind, r.Params.Get("userOrGroup"))
	if err == nil {
		err = r.provide(all, policies)
	}
	if err != nil {
		return done, err
	}
	return done, r.change(kind, holder.Name, func(e *keyring.Entry) error {
		e.Policies = append(slices.DeleteFunc(e.Policies, func(name string) bool { return keyring.CheckName(name) == nil }), policies...)
		return nil
	})
}

func attach(r *request) (Response, error) {
	all, holder, policies, err := r.readAssociation()
	if err == nil {
		err = r.provide(all, policies)
	}
	if err != nil {
		return done, err
	}
	result := associated{UpdatedAt: time.Now()}
	err = r.change(holder.Kind, holder.Name, func(e *keyring.Entry) error {
		if result.Attached = slices.DeleteFunc(slices.Clone(policies), func(name string) bool { return slices.Contains(e.Policies, name) }); len(result.Attached) == 0 {
			return errNoChange
		}
		e.Policies = append(e.Policies, result.Attached...)
		return nil
	})
	if err != nil {
		return done, err
	}
	return sealed(r, result)
}

func (r *request) storeBuiltIn(name string, document []byte) error {
	c, err := translate(name, document)
	if err != nil {
		return err
	}
	err = r.records.PutCompound(r.ctx, c, func(old *keyring.Entry) error {
		if old != nil { // another call was faster
			return errNoChange
		}
		return nil
	})
	if errors.Is(err, errNoChange) {
		return nil
	}
	return err
}

func detach(r *request) (Response, error) {
	_, holder, policies, err := r.readAssociation()
	if err != nil {
		return done, err
	}
	result := associated{UpdatedAt: time.Now()}
	err = r.change(holder.Kind, holder.Name, func(e *keyring.Entry) error {
		if result.Detached = slices.DeleteFunc(slices.Clone(policies), func(name string) bool { return !slices.Contains(e.Policies, name) }); len(result.Detached) == 0 {
			// For MinIO's code, noChange, mc prints "Detached". The operator would believe that the rights are gone.
			return invalid.because("Nothing was detached: the %s %s does not have %.300s. Its own policies are: %.1000s",
				e.Kind, e.Name, strings.Join(policies, ", "), cmp.Or(strings.Join(e.Policies, ", "), "none"))
		}
		e.Policies = slices.DeleteFunc(e.Policies, func(name string) bool { return slices.Contains(policies, name) })
		return nil
	})
	if err != nil {
		return done, err
	}
	return sealed(r, result)
}
