package keyring

import (
	"fmt"
	"sync/atomic"
	"testing"
)

func TestAChangeOpensFewRecords(t *testing.T) {
	ctx := t.Context()
	for _, users := range []int{1, 200} {
		r, old := withUser(t)
		add := func(name string) Key {
			all, err := r.Snapshot(ctx)
			if must(t, err); all.Entry(User, name) != nil || len(all.KeysOf(name)) > 0 || all.Holders("keep") != 1 {
				t.Fatalf("%s exists, or the policy has %d holders", name, all.Holders("keep"))
			}
			_, err = r.Set(ctx, User, name, func(e *Entry) { e.Groups = []string{"staff"} })
			must(t, err)
			key, err := r.KeyFor(ctx, name, false)
			must(t, err)
			return key
		}
		for i := range users {
			add(fmt.Sprint("user", i))
		}
		r.opens = new(atomic.Int64)
		ring := ringOf(t, r)
		r.opens.Store(0)
		key := add("another")
		// The login needs the key, its user, the group and the policy.
		if ring.Refresh(ctx); !logsIn(ring, key) || r.opens.Load() != 4 {
			t.Errorf("one user after %d opens %d records, and logs in: %t", users, r.opens.Load(), logsIn(ring, key))
		}
		_, err := r.DisableUser(ctx, "another", true)
		must(t, err)
		if ring.Refresh(ctx); logsIn(ring, key) || !logsIn(ring, old) {
			t.Error("the revocation has not hit exactly its user")
		}
	}
}
