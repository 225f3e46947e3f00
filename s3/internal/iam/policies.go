package iam

import (
	"cmp"
	"slices"
	"strings"

	"weed/internal/text/plaintext"
	"weed/s3/access"
	"weed/s3/keyring"
)

// awsPolicyPrefix begins the ARNs of the policies that AWS manages.
const awsPolicyPrefix = "arn:aws:iam::aws:policy/"

// policyName returns the name in the ARN of a policy. The account and the path do not matter for finding the policy.
func policyName(arn string) (string, error) {
	name := arn[strings.LastIndexByte(arn, '/')+1:]
	if !strings.HasPrefix(arn, "arn:aws:iam::") || !strings.Contains(arn, ":policy/") || keyring.CheckName(name) != nil {
		return "", validationError.because("%.200q is not the ARN of a policy, such as arn:aws:iam::%s:policy/NAME.", arn, access.AccountNumber)
	}
	return name, nil
}

func isInline(policy string) bool { return strings.Contains(policy, ":") }

func (r *request) policyDocument() ([]byte, error) {
	document := plaintext.Decode([]byte(r.Params.Get("PolicyDocument")))
	_, err := access.ReadUserPolicy(document)
	return document, err
}

func getPolicy(r *request) ([]element, error) {
	v, e, err := ofPolicy.find(r)
	if err != nil {
		return nil, err
	}
	return []element{group("Policy", v.describe(e)...)}, nil
}

// listHolders needs no pages: the masters keep few enough records for one response.
func listHolders(r *request) ([]element, error) {
	v, p, err := ofPolicy.find(r)
	if err != nil {
		return nil, err
	}
	kinds, both := []kind{ofUser, ofGroup}, listing{}
	for _, k := range kinds {
		for _, e := range v.Entries(keyring.Kind(k)) {
			if slices.Contains(e.Policies, p.Name) && cmp.Or(r.Params.Get("EntityFilter"), k.title()) == k.title() {
				both.add(k.title()+"/"+e.Name, text(k.title()+"Name", e.Name), text(k.title()+"Id", v.id(e)))
			}
		}
	}
	result, err := r.cut(both)
	if err != nil {
		return nil, err
	}
	for _, k := range kinds {
		l := listing{}
		for order, member := range both {
			if strings.HasPrefix(order, k.title()) {
				l[order] = member
			}
		}
		result = append(result, l.all("Policy"+k.title()+"s"))
	}
	return append(result, group("PolicyRoles")), nil
}

func (k kind) attach(r *request) ([]element, error) {
	v, p, err := ofPolicy.find(r)
	if err != nil {
		return nil, err
	}
	notOfAWS := validationError.because("%v", keyring.NotOfAWS(p.Name))
	if strings.HasPrefix(r.Params.Get("PolicyArn"), awsPolicyPrefix) && !p.IsOfAWS() {
		return nil, notOfAWS
	}
	if v.Entry(keyring.Policy, p.Name) == nil { // one of AWS
		if _, _, err := k.find(r); err != nil {
			return nil, err
		}
		_, err := r.records.Update(r.ctx, keyring.Policy, p.Name, func(e *keyring.Entry, exists bool) error {
			if exists && !e.IsOfAWS() { // somebody has saved it just now
				return notOfAWS
			}
			e.Document = p.Document
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return nil, k.give(r, p.Name)
}

func (k kind) give(r *request, policy string) error {
	return k.change(r, func(e *keyring.Entry) error {
		e.Policies = with(e.Policies, policy)
		return nil
	})
}

func (k kind) take(r *request, policy string) error {
	return k.change(r, func(e *keyring.Entry) error {
		if !slices.Contains(e.Policies, policy) {
			return noSuchEntity.because("The %s %s does not have the policy %s.", k, e.Name, policy)
		}
		e.Policies = without(e.Policies, policy)
		return nil
	})
}

func (k kind) detach(r *request) ([]element, error) {
	name, err := ofPolicy.name(r)
	if err != nil {
		return nil, err
	}
	return nil, k.take(r, name)
}

func (k kind) listAttached(r *request) ([]element, error) {
	v, e, err := k.find(r)
	if err != nil {
		return nil, err
	}
	l := listing{}
	for _, name := range e.Policies {
		if !isInline(name) {
			l.add(name, text("PolicyName", name), text("PolicyArn", arnOf(cmp.Or(v.Entry(keyring.Policy, name), &keyring.Entry{Kind: keyring.Policy, Name: name}))))
		}
	}
	return r.page("AttachedPolicies", l)
}

// inline returns the owner of the inline policy that the call names, and the name under which that policy is stored.
func (k kind) inline(r *request) (v *view, owner *keyring.Entry, policy string, err error) {
	name, err := r.validName("PolicyName")
	if err != nil {
		return nil, nil, "", err
	}
	if v, owner, err = k.find(r); err != nil {
		return nil, nil, "", err
	}
	return v, owner, keyring.InlinePolicy(owner.Kind, owner.Name, name), nil
}

func (k kind) putInline(r *request) ([]element, error) {
	_, _, policy, err := k.inline(r)
	if err != nil {
		return nil, err
	}
	document, err := r.policyDocument()
	if err != nil {
		return nil, err
	}
	if _, err := r.records.Set(r.ctx, keyring.Policy, policy, func(e *keyring.Entry) { e.Document = document }); err != nil {
		return nil, err
	}
	return nil, k.give(r, policy)
}

func (k kind) getInline(r *request) ([]element, error) {
	v, owner, policy, err := k.inline(r)
	if err != nil {
		return nil, err
	}
	p := v.Entry(keyring.Policy, policy)
	if p == nil || !slices.Contains(owner.Policies, policy) {
		return nil, ofPolicy.missing(r.Params.Get("PolicyName"))
	}
	return []element{text(k.title()+"Name", owner.Name), text("PolicyName", r.Params.Get("PolicyName")), policyText("PolicyDocument", p.Document)}, nil
}

func (k kind) deleteInline(r *request) ([]element, error) {
	v, owner, policy, err := k.inline(r)
	if err != nil {
		return nil, err
	}
	// Earlier releases let others hold an inline policy. Remove refuses it then, and the owner must not have lost it by that time.
	for _, e := range slices.Concat(v.Entries(keyring.User), v.Entries(keyring.Group)) {
		if e != owner && slices.Contains(e.Policies, policy) && slices.Contains(owner.Policies, policy) {
			return nil, deleteConflict.because("The %s %s also has the policy %s. Remove it there first, in the console or with %[1]s.set -policies.", e.Kind, e.Name, policy)
		}
	}
	if err := k.take(r, policy); err != nil {
		return nil, err
	}
	return nil, r.records.Remove(r.ctx, keyring.Policy, policy)
}

func (k kind) listInline(r *request) ([]element, error) {
	_, e, err := k.find(r)
	if err != nil {
		return nil, err
	}
	l := listing{}
	for _, policy := range e.Policies {
		if name, isOwn := strings.CutPrefix(policy, keyring.InlinePolicy(e.Kind, e.Name, "")); isOwn {
			l[name] = text("member", name)
		}
	}
	return r.page("PolicyNames", l)
}
