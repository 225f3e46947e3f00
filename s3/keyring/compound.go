package keyring

import (
	"context"
	"encoding/hex"
	"errors"

	"weed/internal/security/auth"
)

// MaxPolicyPartBytes bounds each document of a Compound.
const MaxPolicyPartBytes = maxDocumentBytes

// A Compound is a policy that one document can't express. Its record has the first document and the actions, and refers to one
// policy for each further document. Every release follows such references.
type Compound struct {
	Name      string
	Documents [][]byte // at least one, without white space
	Actions   []string
	Origin    string
}

// Entry returns the policy as it is stored. The name of a part depends on its content, so that one write replaces the whole policy.
func (c *Compound) Entry() Entry {
	e := Entry{Kind: Policy, Name: c.Name, Document: c.Documents[0], Actions: c.Actions, Origin: c.Origin}
	for _, document := range c.Documents[1:] {
		e.Policies = append(e.Policies, InlinePolicy(Policy, c.Name, hex.EncodeToString(auth.Hash(string(document))[:8])))
	}
	return e
}

// PutCompound stores a policy. may gets the policy that it would replace, or nil, and can refuse.
func (r *Records) PutCompound(ctx context.Context, c *Compound, may func(old *Entry) error) (err error) {
	if err := CheckName(c.Name); err != nil {
		return err
	}
	next := c.Entry()
	for i := 0; i < len(next.Policies) && err == nil; i++ {
		_, err = r.Set(ctx, Policy, next.Policies[i], func(e *Entry) { e.Document = c.Documents[1+i] })
	}
	if err == nil {
		_, err = r.update(ctx, Policy, c.Name, func(e *Entry, exists bool) error {
			old := *e
			if *e = next; !exists {
				return may(nil)
			}
			return may(&old)
		})
	}
	return errors.Join(err, r.removeAll(ctx, Policy.record(InlinePolicy(Policy, c.Name, ""))))
}

// Documents returns the documents of a policy and of its parts.
func (s *Snapshot) Documents(policy *Entry) [][]byte {
	all := [][]byte{policy.Document}
	for _, name := range policy.Policies {
		if part := s.Entry(Policy, name); part != nil {
			all = append(all, part.Document)
		}
	}
	return all
}
