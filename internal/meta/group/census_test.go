package group

import (
	"errors"
	"strings"
	"testing"

	"weed/filer/store"
	"weed/internal/meta/format"
	"weed/internal/meta/forward"
	"weed/internal/meta/kv/raw"
)

// ageStore makes a new store look like one that an older release has created.
func ageStore(t *testing.T, c *forward.Client) {
	t.Helper()
	await(t, "the store has an id and the first format", func() error {
		if _, err := c.SetSetting(t.Context(), raw.SettingID, 0, []byte("id")); err != nil && !errors.Is(err, store.ErrConflict) {
			return err
		}
		_, err := c.Raw(t.Context(), raw.Request{Op: raw.ResetFormat})
		return err
	})
}

func TestFormatIsRaisedOnlyWithAllMembers(t *testing.T) {
	members := startMembers(t, 3)
	awaitWhole(t, members)
	leader, others := leaderOf(t, members)
	c, away := leader.client(), others[0]
	ageStore(t, c)
	if err := away.stop(); err != nil {
		t.Fatal(err)
	}
	await(t, "the member that is down is named", func() error {
		err := format.Raise(t.Context(), c, c)
		if err == nil {
			t.Fatal("the format was raised")
		}
		return is(errors.Is(err, format.ErrInUse) && strings.Contains(err.Error(), away.cfg.Address+" does not respond"))
	})
	away.start()
	await(t, "the format is raised", func() error { return format.Raise(t.Context(), c, c) })
	// Connections now begin with raisedByte.
	if err := away.stop(); err != nil {
		t.Fatal(err)
	}
	putFiles(t, c, 0, 3)
	away.start()
	awaitWhole(t, members)
	for _, m := range members {
		if !m.replica().machine.files.Load().Raised() {
			t.Errorf("%s is open to older releases", m.cfg.Address)
		}
	}
}
