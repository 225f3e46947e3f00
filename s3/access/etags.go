package access

import (
	"strings"

	"weed/internal/bucket/etag"
)

// holdsForETags is holds for a list of entity tags. The request may take effect through any of them. So one tag that meets the condition
// is enough for a Deny, and an Allow needs all.
func (c *condition) holdsForETags(list string, deny bool, q *question) bool {
	if strings.Trim(list, ", \t") == "" {
		return c.meets(list, deny, q)
	}
	for sent := range strings.SplitSeq(list, ",") {
		if sent = strings.TrimSpace(sent); sent != "" && (c.namesETag(sent, list, q) != c.not) == deny {
			return deny
		}
	}
	return !deny
}

// namesETag reports whether a value of the condition matches one tag of a list.
func (c *condition) namesETag(sent, list string, q *question) bool {
	bare, isStar := etag.Read(sent)
	quoted := `"` + bare + `"`
	for i := 0; i < len(c.values) && q.left.spend(32); i++ {
		var same bool
		switch value, ok := c.values[i].of(q.who, c.pattern, &q.left); {
		case !ok:
		case strings.Contains(value, ","): // no single tag has a comma, so the policy speaks of the whole header
			same = c.compare(value, list, &q.left)
		case c.pattern: // a pattern keeps its quotes and its prefix, or "*" and W/* would match everything
			same = c.compare(value, bare, &q.left) || c.compare(value, sent, &q.left) || !isStar && c.compare(value, quoted, &q.left)
		case q.left.spend(len(value)):
			value, _ = etag.Read(value)
			same = c.compare(value, bare, &q.left)
		}
		if same {
			return true
		}
	}
	return false
}
