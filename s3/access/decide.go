package access

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weed/s3/request"
)

// A Target says which version of an object a request is about. AWS has other actions for versions.
type Target byte

// The targets.
const (
	Current     Target = iota
	OnlyVersion        // the version null in a bucket without versioning
	History            // a version or a listing of versions, in a bucket that keeps them
)

// A Decision says whether a request is allowed, and why.
type Decision struct {
	Allowed bool
	by      *statement // nil if no statement has decided
	ofUser  bool       // the statement is of the user's own policy
}

// Denied reports whether a statement denies the request. Then no ACL allows it.
func (d Decision) Denied() bool { return d.by != nil && d.by.deny }

// Reason says what has decided.
func (d Decision) Reason() string {
	switch {
	case d.by == beyondSession:
		return "the session policy does not allow it"
	case d.by == beyondPolicies:
		return "only a key with the action Admin, and without a session policy or a narrowing policy, may do this"
	case d.by == beyondMirrors:
		return "a mirrored user can only read the mirrors of its site, until site.promote -all"
	case d.by == tooCostly:
		return "the policies take too much work to evaluate for this request"
	case d.by == nil && d.Allowed:
		return "the rights of the user or of its key allow it, and no statement denies it"
	case d.by == nil:
		return "no statement and no right of the user allows it"
	}
	text, source, verb := fmt.Sprint("statement ", d.by.number), "the bucket's policy", "allows"
	if d.by.sid != "" {
		text += fmt.Sprintf(" (%q)", d.by.sid)
	}
	if d.ofUser {
		source = strings.TrimSpace("the user's policy " + d.by.policy)
	}
	if d.by.deny {
		verb = "denies"
	}
	return fmt.Sprintf("%s of %s %s it", text, source, verb)
}

// Refusal says in the words of AWS which kind of policy has denied an operation. The decision must be Denied.
func (d Decision) Refusal(who *Identity, op request.Operation, target Target, bucket, key string) string {
	n := needFor(op, target)
	all, why := slices.Concat(slices.Concat(n.ways...), n.denied), "with an explicit deny in a resource-based policy"
	denied := all[0]
	if d.by == beyondMirrors || d.by == beyondPolicies {
		return "Access Denied: " + d.Reason() + "."
	}
	if d.by == beyondSession {
		why = "because no session policy allows it"
	} else if d.by == tooCostly {
		why = "because its policies take too much work to evaluate: use fewer wildcards in them, or shorter keys and headers"
	} else if denied = all[slices.IndexFunc(all, func(a action) bool { return d.by.actions[a] })]; d.ofUser {
		why = "with an explicit deny in an identity-based policy"
	}
	if actions[denied].scope == ofObject {
		bucket += "/" + key
	}
	return fmt.Sprintf(`User: %s is not authorized to perform: s3:%s on resource: "arn:aws:s3:::%s" %s`, who.Name, actions[denied].name, bucket, why)
}

func needFor(op request.Operation, target Target) *need {
	var n *need
	if target == OnlyVersion {
		n = versionNeeds[op]
	} else if target == History {
		n = historyNeeds[op]
	}
	if n == nil {
		return needs[op]
	}
	return n
}

// Decide is Allowed for any target, with the reason.
func Decide(who *Identity, policy *Policy, op request.Operation, target Target, bucket, key string) Decision {
	if n := needFor(op, target); n != nil {
		return n.decide(who, policy, bucket, key)
	}
	return Decision{}
}

// Allowed reports whether who may do op. Policy is the bucket's, or nil. Key is that of the object; for a listing it is the
// prefix that is asked for. A copy also needs GetObject on its source, and DeleteObjects asks for each of its keys.
func Allowed(who *Identity, policy *Policy, op request.Operation, bucket, key string) bool {
	return Decide(who, policy, op, Current, bucket, key).Allowed
}

// AllowedVersion is Allowed for a request that names the version of an object, in a bucket without versioning.
func AllowedVersion(who *Identity, policy *Policy, op request.Operation, bucket, key string) bool {
	return Decide(who, policy, op, OnlyVersion, bucket, key).Allowed
}

// AllowedSomewhere reports whether who might do op with any key of the bucket. If not, a request that names its keys in its body
// can be refused before the body is read.
func AllowedSomewhere(who *Identity, policy *Policy, op request.Operation, bucket string) bool {
	n := needs[op]
	if n == nil {
		return false
	}
	who = policy.bind(who)
	gives := func(s statement) bool {
		return !s.deny && s.actions[n.ways[0][0]] && s.reaches(bucket) && s.principals.include(who, false)
	}
	if who.limit != nil && !slices.ContainsFunc(who.limit.statements, gives) {
		return false
	}
	q := question{who: who, bucket: bucket, left: stepsPerQuestion}
	return q.may(n.rights|admin, true) || who.policy != nil && slices.ContainsFunc(who.policy.statements, gives) ||
		policy != nil && n.reach == allowsAndDenies && slices.ContainsFunc(policy.statements, gives)
}

func (n *need) decide(who *Identity, policy *Policy, bucket, key string) Decision {
	q := question{who: policy.bind(who), bucket: bucket, key: key, left: stepsPerQuestion}
	if who.batch != nil {
		return who.batch.decide(n, policy, &q)
	}
	return n.answer(policy, &q)
}

func (n *need) answer(policy *Policy, q *question) Decision {
	if d := n.weigh(policy, q); q.left >= 0 {
		return d
	}
	return Decision{by: tooCostly}
}

// weigh asks the session policy, the user's policies, the bucket's policy and the user's actions.
func (n *need) weigh(policy *Policy, q *question) Decision {
	who := q.who
	if who.confined != nil && (q.bucket != "" || n != needs[request.ListBuckets]) && !who.confined(q.bucket) {
		return Decision{by: beyondMirrors}
	}
	if who.limit != nil {
		if n.reach == onlyAdmins { // with the bucket's policy, the key could give others what its own policy denies
			return Decision{by: beyondPolicies}
		}
		if s := n.judgeOwn(who.limit, q); s == nil || s.deny {
			return Decision{by: beyondSession}
		}
	}
	own := n.judgeOwn(who.policy, q)
	var common *statement
	switch q.onlyNamed = n.reach == onlyDenies; {
	case own != nil && own.deny:
		return Decision{by: own, ofUser: true}
	case n.reach == onlyAdmins:
		// No Allow counts, or a user could raise its own rights. The bucket's Deny does not count, or it would last for ever.
		return Decision{Allowed: q.may(admin, false)}
	case n.reach != nothing:
		if common = policy.judge(n.ways, 1, q); n.denied != nil && (common == nil || !common.deny) {
			common = cmp.Or(policy.judge([][]action{n.denied}, 0, q), common)
		}
	}
	rights := n.rights | admin
	switch {
	case common != nil:
		return Decision{Allowed: !common.deny, by: common}
	case own != nil:
		return Decision{Allowed: true, by: own, ofUser: true}
	case n.named && who.Name == Anonymous:
		rights = admin
	}
	return Decision{Allowed: q.may(rights, n.anyKey)}
}

// judgeOwn returns the statement that decides in the policy of a user or a session, or nil.
func (n *need) judgeOwn(p *Policy, q *question) *statement {
	s := p.judge(n.ways, len(n.ways), q)
	if n.denied != nil && (s == nil || !s.deny) {
		s = cmp.Or(p.judge([][]action{n.denied}, 0, q), s)
	}
	return s
}

// OperationOf returns an operation that needs an action, such as s3:GetObject. ok is false if this server has none.
func OperationOf(name string) (op request.Operation, target Target, ok bool) {
	name = strings.TrimPrefix(strings.ToLower(name), "s3:")
	ops := slices.Sorted(maps.Keys(needs))
	for _, sameName := range []bool{true, false} {
		for _, target := range []Target{Current, History} {
			for _, op := range ops {
				way := needFor(op, target).ways[0]
				if actions[way[len(way)-1]].lower == name && (sameName == strings.EqualFold(string(op), name)) && op != request.HeadBucket {
					return op, target, true
				}
			}
		}
	}
	return "", 0, false
}

// Named returns the identity of a name, or nil.
func (s *Identities) Named(name string) *Identity {
	for _, c := range s.keys {
		if c.who.Name == name {
			return c.who
		}
	}
	return nil
}
