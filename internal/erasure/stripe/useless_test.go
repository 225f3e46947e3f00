package stripe

import (
	"testing"

	"weed/internal/wire"
)

// A parity column of 4+2 is rebuilt over its earlier self. Three data columns have skipped a key that only the earlier column has, damaged.
func TestDamagedFragmentIsDroppedOnlyIfAllGuardsHold(t *testing.T) {
	for obstacle, change := range map[string]func(*census, *holders){
		"":                            func(*census, *holders) {},
		"the fragment is intact":      func(_ *census, h *holders) { h.damaged = 0 },
		"a source has failed":         func(c *census, _ *holders) { c.failure = ErrTooFew },
		"a list may be incomplete":    func(c *census, _ *holders) { c.unsure = Only(1) },
		"a former column has the key": func(_ *census, h *holders) { h.have |= Only(4) },
		"a current column has the key": func(c *census, h *holders) {
			c.sources[4].ID, c.current, h.have = 4, c.current|Only(4), h.have|Only(4)
		},
	} {
		sources, data := []wire.ColumnSource{{ID: 6}, {ID: 1}, {ID: 2}, {ID: 3}, {ID: 1}}, Only(1)|Only(2)|Only(3)
		c := &census{Job: &Job{ID: 6, Column: wire.Column{First: 1, Data: 4, Parity: 2}, Local: sources[0]},
			sources: sources, heard: local | data | Only(4), current: data, own: local}
		h := &holders{have: local, damaged: local, skipped: data}
		if change(c, h); c.keepsLocal(h) != (obstacle != "") {
			t.Errorf("with the obstacle %q, it is %t that the earlier column stays", obstacle, c.keepsLocal(h))
		}
	}
}

// One column of 2+1 has a key, which the other two have skipped. That is a leak, unless a former column may have the key too.
func TestTwinAllowsForAFormerColumnThatFails(t *testing.T) {
	current := Only(0) | Only(1) | Only(2)
	c := &census{Job: &Job{ID: 1, Column: wire.Column{First: 1, Data: 2, Parity: 1}},
		sources: []wire.ColumnSource{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 1, Former: true}}, heard: current | Only(3), current: current}
	h := &holders{have: Only(1), skipped: Only(0) | Only(2)}
	if c.mayBeLive(h) {
		t.Error("a leak stops the twin")
	}
	if c.fail(3, ErrTooFew); !c.mayBeLive(h) {
		t.Error("the twin goes on without the stripe")
	}
}
