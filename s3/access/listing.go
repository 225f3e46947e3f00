package access

import (
	"slices"
	"strings"

	"weed/s3/request"
)

// maxSamples bounds the keys that are tried in one bucket.
const maxSamples = 16

// uses are the operations that make a bucket worth listing.
var uses = []request.Operation{request.ListObjectsV2, request.GetObject, request.PutObject, request.DeleteObject}

// Lists reports whether a listing of buckets shows a bucket. It does if who has s3:ListAllMyBuckets for the bucket, or may use the bucket
// and is not denied that action. What the bucket's policy gives to everybody does not count, or each user would see all public buckets.
//
// A bucket whose policy denies all use is shown only to its administrators, who can change that policy.
// A bucket whose decision uses up the budget is left out. An error would reveal that a bucket with the requested prefix exists.
//
// readPolicy returns the bucket's policy, and false if it can't be read. It is called only if the rights of who do not decide.
func Lists(who *Identity, bucket string, readPolicy func() (*Policy, bool)) (shown bool) {
	if who.batch == nil {
		who = who.ForMany()
	}
	listing := needs[request.ListBuckets]
	q := question{who: who, bucket: bucket, left: stepsPerQuestion}
	var denied bool
	who.batch.lend(&q, func() {
		shown = listing.answer(nil, &q).Allowed
		denied = !shown && slices.ContainsFunc([]*Policy{who.policy, who.limit}, func(p *Policy) bool {
			s := listing.judgeOwn(p, &q)
			return s != nil && s.deny
		})
	})
	if denied || q.left < 0 || shown && who.Administers(bucket) {
		return shown
	}
	policy, ok := readPolicy()
	if !ok || shown && policy == nil {
		return shown
	}
	q.left = stepsPerQuestion
	who.batch.lend(&q, func() {
		shown = shown && !q.isShutOut(policy) || q.findsUse(policy)
		if policy != nil && policy.hasConditions {
			clear(who.batch.holds) // or the batch would keep the policies of all buckets in memory
		}
	})
	return shown
}

// isShutOut reports whether the bucket's policy denies the listing of the bucket.
func (q *question) isShutOut(policy *Policy) bool {
	who := q.who
	defer func() { q.who = who }()
	q.who, q.key, q.onlyNamed = policy.bind(who), "", false
	s := policy.judge(needs[request.ListObjectsV2].ways, 1, q)
	return s != nil && s.deny
}

// findsUse looks for a request that would be allowed. So a bucket is never shown that a Deny, a condition or a session policy closes.
func (q *question) findsUse(policy *Policy) bool {
	who := q.who
	anybody := &Identity{Name: Anonymous, Account: Anonymous}
	allows := func(n *need, asker *Identity, p *Policy) bool {
		q.who, q.onlyNamed = asker, false
		return n.answer(p, q).Allowed
	}
	for _, key := range q.sampleKeys(who.limit, who.policy, policy) {
		q.key = key
		for _, op := range uses {
			if n := needs[op]; allows(n, who, policy) && (allows(n, who, nil) || !allows(n, anybody, policy)) {
				return q.left >= 0
			}
		}
	}
	return false
}

// sampleKeys returns a key of the bucket for each pattern that may give the identity something there.
func (q *question) sampleKeys(policies ...*Policy) (keys []string) {
	add := func(pattern string) {
		if key := sampleOf(pattern); len(keys) < maxSamples && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	for _, p := range policies {
		for i := 0; p != nil && i < len(p.statements) && q.left.spend(1); i++ {
			s := &p.statements[i]
			if s.deny || !q.left.spend(len(s.resources)) || !s.reaches(q.bucket) || !q.left.spend(s.principals.steps()) || !s.principals.include(q.who, false) {
				continue
			}
			if s.otherResources {
				add("")
				continue
			}
			for j := range s.resources {
				pattern, ok := s.resources[j].of(q.who, true, &q.left)
				if name, key, _ := strings.Cut(pattern, "/"); ok && q.left.match(name, q.bucket, true) && q.left.spend(len(key)) {
					add(key)
				}
			}
		}
	}
	for _, g := range q.who.grants {
		if g.dir == "" && (g.bucket == "" || q.left.match(g.bucket, q.bucket, false)) {
			add(g.key)
		}
	}
	return keys
}

// sampleOf returns a key that a pattern matches. The empty pattern stands for all keys.
func sampleOf(pattern string) string {
	if pattern == "" {
		return "x"
	}
	key := make([]byte, 0, len(pattern))
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == literal && i+1 < len(pattern):
			i++
			key = append(key, pattern[i])
		case c == '*', c == '?':
			key = append(key, 'x')
		default:
			key = append(key, c)
		}
	}
	return string(key)
}
