package lifecycle

import (
	"fmt"
	"strings"
	"time"
)

// Summary says in one line what a rule does.
func (r *Rule) Summary() string {
	var scope, actions []string
	add := func(to *[]string, wanted bool, text func() string) {
		if wanted {
			*to = append(*to, text())
		}
	}
	f := &r.Filter
	add(&scope, f.prefix() != "", func() string { return fmt.Sprintf("prefix %q", f.prefix()) })
	for _, tag := range f.Tags {
		scope = append(scope, fmt.Sprintf("tag %q = %q", tag.Key, tag.Value))
	}
	add(&scope, f.Larger != nil, func() string { return fmt.Sprintf("more than %d bytes", *f.Larger) })
	add(&scope, f.Smaller != nil, func() string { return fmt.Sprintf("fewer than %d bytes", *f.Smaller) })
	add(&scope, len(scope) == 0, func() string { return "all keys" })

	add(&actions, r.Days > 0, func() string { return "delete objects after " + days(r.Days) })
	add(&actions, !r.Date.IsZero(), func() string { return "delete objects from " + r.Date.Format(time.DateOnly) + " on" })
	add(&actions, r.NoncurrentDays > 0, func() string { return "remove old versions after " + days(r.NoncurrentDays) })
	add(&actions, r.KeepNoncurrent > 0, func() string { return fmt.Sprintf("keep the newest %d of the old versions", r.KeepNoncurrent) })
	add(&actions, r.ExpiredMarkers != nil && *r.ExpiredMarkers, func() string { return "remove delete markers that hide nothing" })
	add(&actions, r.UploadDays > 0, func() string { return "abort uploads after " + days(r.UploadDays) })
	add(&actions, len(actions) == 0, func() string { return "do nothing" })
	line := strings.Join(scope, ", ") + ": " + strings.Join(actions, ", ")
	if !r.Enabled {
		line += " (disabled)"
	}
	return line
}

func days(n int) string {
	if n == 1 {
		return "1 day"
	}
	return fmt.Sprintf("%d days", n)
}
