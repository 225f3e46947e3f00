package access

import (
	"slices"
	"strings"
)

// MaxPolicyBytes is how long a bucket policy may be.
const MaxPolicyBytes = 20 << 10

const maxResourceBytes = 2 << 10 // a bucket, a key and some stars

// A Policy is a bucket's, or a user's, for all buckets.
type Policy struct {
	statements    []statement
	facts         Facts // nil where they are not known: then conditions let nobody in, and keep everybody out
	restricted    bool  // by the public access block
	hasConditions bool
}

type statement struct {
	deny           bool
	principals     principals
	actions        *actionSet
	resources      []template // patterns of bucket or bucket/key, in which a star reaches over slashes
	otherResources bool       // the statement is about all resources but those
	start          string     // all that the statement covers has this prefix
	conditions     []condition

	// For explanations.
	policy string // the name of a user's policy
	number int    // from 1 on
	sid    string
}

func (p *Policy) add(statements ...statement) {
	p.statements = append(p.statements, statements...)
	p.hasConditions = p.hasConditions || slices.ContainsFunc(statements, func(s statement) bool { return len(s.conditions) > 0 })
}

// Named returns a user's policy with the name that explanations show.
func (p *Policy) Named(name string) *Policy {
	named := *p
	named.statements = slices.Clone(p.statements)
	for i := range named.statements {
		named.statements[i].policy = name
	}
	return &named
}

// For returns the policy for one request.
func (p *Policy) For(facts Facts) *Policy {
	if p == nil || !p.hasConditions {
		return p
	}
	one := *p
	one.facts = facts
	return &one
}

// Restricted returns what is left of the policy where nothing may be given to everybody. It also takes the rights of the
// anonymous identity away, so a bucket without a policy needs one, too: p may be nil.
func (p *Policy) Restricted() *Policy {
	if p == nil {
		return &Policy{restricted: true}
	}
	return &Policy{slices.DeleteFunc(slices.Clone(p.statements), statement.isPublic), p.facts, true, p.hasConditions}
}

// bind returns the identity as it counts in the policy's bucket.
func (p *Policy) bind(who *Identity) *Identity {
	if p == nil || !p.restricted || who.Name != Anonymous {
		return who
	}
	return &Identity{Name: who.Name, Account: who.Account, policy: who.policy.Restricted(), limit: who.limit, confined: who.confined, batch: who.batch}
}

// IsPublic reports whether the policy lets everybody do something.
func (p *Policy) IsPublic() bool {
	return p != nil && slices.ContainsFunc(p.statements, statement.isPublic)
}

func (s statement) isPublic() bool {
	return !s.deny && !s.principals.isNamed() && !slices.ContainsFunc(s.conditions, func(c condition) bool { return c.isNarrow() })
}

// A question names the identity and the resource for which a policy is evaluated.
type question struct {
	who         *Identity
	bucket, key string
	onlyNamed   bool // an Allow counts only for the users that it names
	left        budget
}

// judge returns the statement that decides, or nil. A denied action of any way denies. One of the first few ways allows if all its actions are allowed.
func (p *Policy) judge(ways [][]action, few int, q *question) (decides *statement) {
	if p == nil {
		return nil
	}
	resource := q.bucket
	if actions[ways[0][0]].scope == ofObject {
		resource += "/" + q.key
	}
	for i, way := range ways {
		var last *statement
		all := i < few
		for _, a := range way {
			if last = p.judgeAction(a, resource, q); last != nil && last.deny {
				return last
			}
			all = all && last != nil
		}
		if all {
			decides = last
		}
	}
	return decides
}

func (p *Policy) judgeAction(a action, resource string, q *question) (allows *statement) {
	if !q.left.spend(len(p.statements)) {
		return nil
	}
	for i := range p.statements {
		s := &p.statements[i]
		if !s.actions[a] || !strings.HasPrefix(resource, s.start) { // most statements end here
			continue
		}
		if !s.deny && (allows != nil || q.onlyNamed && !s.principals.isNamed()) || !s.covers(resource, q) ||
			!q.left.spend(s.principals.steps()) || !s.principals.include(q.who, s.deny) || !s.appliesTo(q, p.facts) {
			continue
		}
		if s.deny {
			return s
		}
		allows = s
	}
	return allows
}

// appliesTo reports whether a request meets all conditions.
func (s *statement) appliesTo(q *question, facts Facts) bool {
	q.left.spend(8 * len(s.conditions))
	for i := range s.conditions {
		c := &s.conditions[i]
		_, _, isOwn := q.who.fact(c.key)
		later, defers := facts.(Deferring)
		switch {
		case isOwn:
		case facts == nil:
			if !s.deny {
				return false
			}
			continue
		case defers && conditionKeyOf(c.key).late && later.Defers(c.key):
			if s.deny {
				return false
			}
			continue
		}
		if !q.meets(c, s.deny, facts) {
			return false
		}
	}
	return true
}

// meets evaluates a condition, unless an earlier question of the batch has.
func (q *question) meets(c *condition, deny bool, facts Facts) bool {
	shared := q.who.batch != nil && isShared(c.key)
	if shared {
		if holds, known := q.who.batch.holds[c]; known {
			return holds
		}
	}
	if !q.left.spend(64) {
		return false
	}
	got, found, isOwn := q.who.fact(c.key)
	if !isOwn {
		got, found = facts.Fact(c.key)
	}
	holds := q.left.spend(len(got)/4) && c.holds(got, found, deny, q)
	if shared && q.left >= 0 {
		q.who.batch.holds[c] = holds
	}
	return holds
}

func (s *statement) covers(resource string, q *question) bool {
	q.left -= budget(len(s.resources))
	for i := range s.resources {
		t := &s.resources[i]
		if !strings.HasPrefix(resource, t.start) { // much quicker than match
			continue
		}
		pattern, ok := t.of(q.who, true, &q.left)
		if !ok && s.otherResources { // what the statement leaves out is not known
			return s.deny
		}
		if ok && q.left.match(pattern, resource, true) {
			return !s.otherResources
		}
		if ok && s.deny != s.otherResources && t.hasUserID && q.who.hasPredecessor() { // see principals.include
			pattern, _ = t.of(q.who.first(), true, &q.left)
			if q.left.spend(8*len(resource)) && q.left.match(pattern, q.who.withoutSuffixes(resource), true) {
				return !s.otherResources
			}
		}
	}
	return s.otherResources
}

// reaches reports whether the statement may cover a key of the bucket. A star may stand for slashes, so only the text before it is sure.
func (s *statement) reaches(bucket string) bool {
	return s.otherResources || slices.ContainsFunc(s.resources, func(t template) bool {
		return strings.HasPrefix(t.start, bucket+"/") || strings.HasPrefix(bucket+"/", t.start)
	})
}
