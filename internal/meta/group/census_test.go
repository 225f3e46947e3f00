package group

import (
	"errors"
	"strings"
	"testing"

	"weed/internal/meta/format"
)

func TestFormatIsRaisedOnlyWithAllMembers(t *testing.T) {
	members := startMembers(t, 3)
	awaitWhole(t, members)
	leader, others := leaderOf(t, members)
	c, away := leader.client(), others[0]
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
