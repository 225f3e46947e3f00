package iam

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"weed/s3/access"
	"weed/s3/keyring"
)

// A kind has the calls that are alike for users, groups and policies.
type kind keyring.Kind

// title returns the word for the kind in parameters and elements.
func (k kind) title() string { return strings.ToUpper(string(k[:1])) + string(k[1:]) }

// arn leaves out the path, so that an ARN is what aws:PrincipalArn and principals compare.
func arn(k keyring.Kind, name string) string {
	return "arn:aws:iam::" + access.AccountNumber + ":" + string(k) + "/" + name
}

func arnOf(e *keyring.Entry) string {
	if e.IsOfAWS() {
		return awsPolicyPrefix + e.Name
	}
	return arn(e.Kind, e.Name)
}

// name returns the name of the entry that the call is about.
func (k kind) name(r *request) (string, error) {
	if k == ofPolicy && r.Action() != "CreatePolicy" {
		return policyName(r.Params.Get("PolicyArn"))
	}
	return r.validName(k.title() + "Name")
}

func (r *request) validName(param string) (string, error) {
	name, err := r.need(param)
	if err != nil {
		return "", err
	}
	if err := keyring.CheckName(name); err != nil {
		return "", validationError.because("%s: %v", param, err)
	}
	return name, nil
}

func (k kind) missing(name string) error {
	return noSuchEntity.because("The %s with name %s cannot be found.", k, name)
}

// A view is the entries at one moment.
type view struct{ *keyring.Snapshot }

func (r *request) view() (*view, error) {
	s, err := r.records.Snapshot(r.ctx)
	return &view{s}, err
}

// find returns the entry that the call is about.
func (k kind) find(r *request) (*view, *keyring.Entry, error) {
	name, err := k.name(r)
	if err != nil {
		return nil, nil, err
	}
	v, err := r.view()
	if err != nil {
		return nil, nil, err
	}
	e := v.Entry(keyring.Kind(k), name)
	if e == nil && k == ofPolicy && keyring.AWSPolicies[name] != "" {
		e = &keyring.Entry{Kind: keyring.Policy, Name: name, Document: []byte(keyring.AWSPolicies[name]), Created: time.Unix(0, 0)}
	}
	if e == nil {
		return nil, nil, k.missing(name)
	}
	return v, e, nil
}

// change changes the entry that the call is about.
func (k kind) change(r *request, apply func(*keyring.Entry) error) error {
	name, err := k.name(r)
	if err != nil {
		return err
	}
	_, err = r.records.Update(r.ctx, keyring.Kind(k), name, func(e *keyring.Entry, exists bool) error {
		if !exists {
			return k.missing(name)
		}
		return apply(e)
	})
	return err
}

func (v *view) id(e *keyring.Entry) string {
	if e.Kind == keyring.User {
		return v.ID(e.Name)
	}
	return e.Name
}

// describe returns the elements of an entry.
func (v *view) describe(e *keyring.Entry) []element {
	n, title := v.note(e), kind(e.Kind).title()
	all := []element{text(title+"Name", e.Name), text(title+"Id", v.id(e)), text("Arn", arnOf(e)), text("Path", n.path()), date("CreateDate", e.Created)}
	if len(n.Tags) > 0 {
		all = append(all, n.tags().all("Tags"))
	}
	if e.Kind == keyring.Policy {
		all = append(all, text("Description", n.Description), text("DefaultVersionId", v.defaultVersion(e)), flag("IsAttachable", true),
			text("AttachmentCount", strconv.Itoa(v.Holders(e.Name))))
	}
	return all
}

func (k kind) create(r *request) ([]element, error) {
	name, err := k.name(r)
	if err != nil {
		return nil, err
	}
	n := note{Path: r.Params.Get("Path"), Description: r.Params.Get("Description")}
	n.retag(r)
	switch err := n.check(); {
	case err != nil:
		return nil, err
	case r.Params.Has("PermissionsBoundary"):
		return nil, validationError.because("weed has no permissions boundaries. Attach a policy with Deny.")
	case k == ofUser && name == access.Anonymous:
		return nil, validationError.because("The name anonymous stands for clients without a key. Choose another name.")
	}
	e, err := r.records.Update(r.ctx, keyring.Kind(k), name, func(e *keyring.Entry, exists bool) (err error) {
		if exists || k == ofPolicy && keyring.AWSPolicies[name] != "" {
			return alreadyExists.because("%s with name %s already exists.", k.title(), name)
		}
		if k == ofPolicy {
			e.Document, err = r.policyDocument()
		}
		return err
	})
	if err == nil && (n.path() != "/" || n.Description != "" || len(n.Tags) > 0) {
		err = r.changeNote(&e, func(kept *note) { *kept = n })
	}
	if err != nil {
		return nil, err
	}
	v, err := r.view()
	if err != nil {
		return nil, err
	}
	return []element{group(k.title(), v.describe(&e)...)}, nil
}

func (k kind) update(r *request) ([]element, error) {
	_, e, err := k.find(r)
	if err != nil {
		return nil, err
	}
	if cmp.Or(r.Params.Get("New"+k.title()+"Name"), e.Name) != e.Name {
		return nil, validationError.because("A %s can't be renamed, because policies and objects name it. Create another one.", k)
	}
	return nil, r.changeNote(e, func(n *note) { n.Path = cmp.Or(r.Params.Get("NewPath"), n.Path) })
}

// delete refuses an entry that still has keys, groups or policies, as AWS does.
func (k kind) delete(r *request) ([]element, error) {
	v, e, err := k.find(r)
	switch {
	case err != nil:
		return nil, err
	case k == ofUser && len(v.KeysOf(e.Name)) > 0:
		return nil, deleteConflict.because("Cannot delete entity, must delete access keys first.")
	case len(e.Groups) > 0:
		return nil, deleteConflict.because("Cannot delete entity, must remove the user from its groups first.")
	case len(e.Policies) > 0:
		return nil, deleteConflict.because("Cannot delete entity, must detach or delete its policies first.")
	}
	return nil, r.records.Remove(r.ctx, e.Kind, e.Name)
}

func (k kind) list(r *request) ([]element, error) {
	v, err := r.view()
	if err != nil {
		return nil, err
	}
	l, scope := listing{}, r.Params.Get("Scope")
	for _, e := range v.Entries(keyring.Kind(k)) {
		ofAWS := e.IsOfAWS()
		if isInline(e.Name) || scope == "AWS" && !ofAWS || scope == "Local" && ofAWS || r.Params.Get("OnlyAttached") == "true" && v.Holders(e.Name) == 0 {
			continue
		}
		if strings.HasPrefix(v.note(e).path(), r.Params.Get("PathPrefix")) {
			l.add(e.Name, v.describe(e)...)
		}
	}
	return r.page(map[kind]string{ofUser: "Users", ofGroup: "Groups", ofPolicy: "Policies"}[k], l)
}
