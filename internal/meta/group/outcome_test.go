package group

import (
	"testing"
)

// A leader is cut off while it writes a change to its log. The change then takes effect once, whether the next leader keeps it or not.
func TestDeposedLeaderFindsOutWhatBecameOfAChange(t *testing.T) {
	t.Parallel()
	for name, discarded := range map[string]bool{"kept": false, "discarded": true} {
		t.Run(name, func(t *testing.T) {
			members := startMembers(t, 3)
			putFiles(t, members[0].client(), 0, 1)
			awaitWhole(t, members)
			leader, others := leaderOf(t, members)
			near := leader.client()
			wantFiles(t, near, 1) // the lease admits the change
			if leader.cutOff(); !discarded {
				others[1].cutOff() // so only the longest log can win
			}
			done := make(chan error, 1)
			go func() {
				_, err := near.SetSetting(t.Context(), "name", 0, []byte("value")) // a second try would end with ErrConflict
				done <- err
			}()
			await(t, "the leader steps down", func() error { return is(!leader.replica().raft.IsLeader()) })
			if discarded {
				putFiles(t, others[0].client(), 1, 2)
			}
			leader.cut.Store(false)
			if err := <-done; err != nil {
				t.Fatal(err)
			}
			if value, _, err := near.Setting(t.Context(), "name"); err != nil || string(value) != "value" {
				t.Errorf("%q, %v", value, err)
			}
		})
	}
}
