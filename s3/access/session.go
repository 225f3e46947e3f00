package access

// beyondSession decides what a session policy does not allow. It counts as a Deny, so that no ACL allows the request.
var beyondSession = &statement{deny: true}

// Temporary returns the identity of a temporary key. It has the rights of i that all the session policies together allow, or all
// rights of i if there are none. It never administers the cluster.
func (i *Identity) Temporary(policies ...*Policy) *Identity {
	one := *i
	one.temporary = true
	if len(policies) > 0 {
		one.limit = &Policy{}
	}
	for _, p := range policies {
		one.limit.add(p.statements...)
	}
	return &one
}

// ReadSessionPolicy reads the policy of a temporary key. The rules are the same as for a user's policy.
func ReadSessionPolicy(text []byte) (*Policy, error) { return ReadUserPolicy(text) }
