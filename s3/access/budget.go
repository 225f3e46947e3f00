package access

import (
	"strings"
	"sync"
)

// A budget is the work that a decision may still take. A step is about one comparison of two bytes.
//
// A client chooses both its session policy and the texts of its request, and the work grows with their product. A decision that
// uses up its budget is a refusal, because the rest of the policies might have denied the request.
type budget int

const (
	// stepsPerQuestion is a few milliseconds. Ten policies of twenty statements take less than a thousand steps.
	stepsPerQuestion = 4 << 20
	// A batch starts with stepsPerBatch. Each question adds stepsPerKey, and stepsPerKeyByte for each byte of a valid name.
	stepsPerBatch   = 4 * stepsPerQuestion
	stepsPerKey     = 4 << 10
	stepsPerKeyByte = 32
	maxNameBytes    = 63 + 1024 // of a bucket and a key
)

// spend reports whether the budget covers the steps.
func (b *budget) spend(steps int) bool {
	*b -= budget(steps)
	return *b >= 0
}

// tooCostly decides a question that has used up its budget. It counts as a Deny, so that no ACL allows the request.
var tooCostly = &statement{deny: true}

// A batch is what the questions of one request share.
type batch struct {
	mu    sync.Mutex // is held during a decision
	left  budget
	holds map[*condition]bool
}

// ForMany returns the identity for one request that asks about many keys or buckets. Its questions share one budget, and each
// condition on the client is evaluated once. So the facts that isShared names must be the same in all questions.
func (i *Identity) ForMany() *Identity {
	one := *i
	one.batch = &batch{left: stepsPerBatch, holds: map[*condition]bool{}}
	return &one
}

// decide answers a question within the budget of the batch.
func (b *batch) decide(n *need, policy *Policy, q *question) (d Decision) {
	b.lend(q, func() { d = n.answer(policy, q) })
	return d
}

// lend gives a question its share of the batch's budget while work runs.
func (b *batch) lend(q *question, work func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.left += budget(stepsPerKey + stepsPerKeyByte*min(len(q.bucket)+len(q.key), maxNameBytes))
	q.left = min(q.left, b.left)
	b.left -= q.left
	work()
	b.left += max(q.left, 0)
}

// isShared reports whether all questions of a batch have the same value for a condition key. The keys of S3 describe an operation, and one
// request asks about several operations: a listing has a prefix, but the read of a listed object has none.
func isShared(key string) bool { return !strings.HasPrefix(key, "s3:") && !IsRequestTagKey(key) }
