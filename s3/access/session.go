package access

// beyondSession decides what a session policy does not allow. It counts as a Deny, so that no ACL allows the request.
var beyondSession = &statement{deny: true}

// beyondPolicies decides what no policy gives, and so no session policy either. It counts as a Deny, too.
var beyondPolicies = &statement{deny: true}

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

// beyondMirrors decides what a mirrored user asks outside the mirrors of its site. It counts as a Deny, too.
var beyondMirrors = &statement{deny: true}

// Confined returns an identity that has the rights of i only in some buckets, and administers nothing.
func (i *Identity) Confined(in func(bucket string) bool) *Identity {
	one := *i
	one.confined = in
	return &one
}
