package rights

import (
	"cmp"
	"fmt"
	"strings"

	"weed/s3/access"
	"weed/s3/internal/settings"
	"weed/s3/request"
)

// refused is a question whose answer was no. The zero value is none.
type refused struct {
	in           *settings.Bucket
	op           request.Operation
	key, version string
	by           verdict
}

// ask answers a question about the client, and remembers a refusal for the trace.
func (j *Judge) ask(q *question) verdict {
	v := q.ask(j.Who)
	j.lastMu.Lock()
	defer j.lastMu.Unlock()
	if !v.allowed {
		j.last = refused{q.in, q.op, q.key, q.version, v}
	} else if j.last.op == q.op && j.last.key == q.key { // with more facts it is allowed after all
		j.last = refused{}
	}
	return v
}

// LastRefusal says which right the client was last refused, and why, in the words of Explain. It returns "" if none was refused.
func (j *Judge) LastRefusal() string {
	r := &j.last
	if r.in == nil {
		return ""
	}
	reason := r.by.Reason()
	q := question{in: r.in, op: r.op, key: r.key, version: r.version, facts: &j.facts, object: j.facts.subject}
	if !r.by.Denied() && r.in.Settings[settings.Public] != "" && !q.ask(j.Who).allowed {
		reason = cmp.Or(q.blocked(j.Who), reason)
	}
	return fmt.Sprintf("%s on %q: %s", q.name(), r.in.Name+"/"+r.key, reason)
}

// name returns the operation. If a version needs an action of its own, such as DeleteObjectVersion, it returns that action.
func (q *question) name() string {
	if q.version != "" && q.target() == access.History {
		action := strings.NewReplacer("Head", "Get", "Object", "ObjectVersion").Replace(string(q.op))
		if _, _, exists := access.OperationOf(action); exists {
			return action
		}
	}
	return string(q.op)
}
