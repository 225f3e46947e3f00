package stores

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weed/internal/cluster/problems"
	"weed/internal/text/amount"
	"weed/internal/wire"
	"weed/master/state"
)

// maxNamed bounds the stores or servers that a message names.
const maxNamed = 4

// keepReviewing counts the volumes with several copies and reviews the warnings at every pulse, until the term ends.
func (c *Controller) keepReviewing() {
	seen, redundant := c.term.Machine.View(), 0
	for v := range seen.Volumes() {
		redundant += countRedundant(v)
	}
	c.term.EveryPulse(nil, func() {
		view := c.term.Machine.View()
		for before, after := range view.ChangesSince(seen) {
			redundant += countRedundant(after) - countRedundant(before)
		}
		seen = view
		c.mu.Lock()
		defer c.mu.Unlock()
		c.redundant = redundant > 0
		c.review()
	})
}

// countRedundant returns 1 for a volume that is to have several copies, else 0.
func countRedundant(v *state.Volume) int {
	if v != nil && v.Copies() > 1 {
		return 1
	}
	return 0
}

// review works out the warnings, and logs each warning when it begins.
func (c *Controller) review() {
	var used, unused, shared, single []wire.StoreStatus
	all := c.list()
	isShared, risks, siteTrouble := map[string]bool{}, map[string]string{}, ""
	for _, u := range c.uses {
		siteTrouble = max(siteTrouble, u.SiteTrouble)
		risks[u.ID] = max(risks[u.ID], u.Risk)
		isShared[u.ID] = isShared[u.ID] || u.Shared
	}
	for _, s := range all {
		if len(s.UsedBy) == 0 {
			unused = append(unused, s)
			continue
		}
		used = append(used, s)
		if isShared[s.ID] {
			shared = append(shared, s)
		}
		if s.Copies == 1 && c.redundant {
			single = append(single, s)
		}
	}
	now := []wire.StoreWarning{}
	warn := func(w wire.StoreWarning) {
		p := problems.OfStoreWarning(w) // the logs and older tools need the sentences
		w.What, w.Advice = p.What, p.Advice()
		now = append(now, w)
	}
	for _, w := range c.Strangers.warnings() {
		warn(w)
	}
	if c.noteRestoring(); c.IsRestoring() {
		warn(wire.StoreWarning{Kind: wire.StoreRestoring})
	}
	if owners := c.unknownOwners(all); len(owners) > 0 {
		warn(wire.StoreWarning{Kind: wire.StoreUnknownChunks, Store: owners[0], Subject: some(owners)})
	}
	present := all
	// While no store is in use, the filers are merely stopped, and no client gets a wrong answer. A new leader first waits for their reports.
	if len(unused) > 0 && len(used) > 0 && c.term.Now().Sub(c.term.Started) >= silence {
		warn(warningOf(wire.StoreMissing, unused))
		present = used
	}
	if len(used) > 1 {
		warn(warningOf(wire.StoreDifferent, used))
	}
	if len(shared) > 0 {
		warn(warningOf(wire.StoreShared, shared))
	}
	for _, s := range present {
		if s.Degraded != "" {
			warn(wire.StoreWarning{Kind: wire.StoreDegraded, Store: s.ID, Subject: s.Degraded, Server: cmp.Or(s.Unsound...)})
		}
		if risks[s.ID] != "" {
			warn(wire.StoreWarning{Kind: wire.StoreAtRisk, Store: s.ID, Subject: risks[s.ID]})
		}
		if w, warns := c.reviewFindings(&s); warns {
			warn(w)
		}
	}
	c.reviewSkipped(all)
	if owing := c.unverified(all); len(owing) > 0 {
		warn(warningOf(wire.StoreUnverified, owing))
	} else if leaked := c.leaked(); leaked > 0 {
		warn(wire.StoreWarning{Kind: wire.StoreLeaked, Subject: amount.Of(int(leaked), "piece")})
	}
	if siteTrouble != "" {
		warn(wire.StoreWarning{Kind: wire.StoreSiteTrouble, Subject: siteTrouble})
	}
	if len(single) > 0 {
		warn(warningOf(wire.StoreOneCopy, single))
	}
	for _, w := range now {
		if !slices.Contains(c.warnings, w) {
			c.term.Log.Warn(w.What, "advice", w.Advice)
		}
	}
	for _, w := range c.warnings {
		if !slices.ContainsFunc(now, func(n wire.StoreWarning) bool { return n.Kind == w.Kind }) {
			c.term.Log.Info("a warning about metadata stores has ended", "kind", w.Kind)
		}
	}
	c.warnings = now
}

// Warnings returns the warnings as of the last pulse. The caller may not change them.
func (c *Controller) Warnings() []wire.StoreWarning {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.warnings
}

func warningOf(kind string, stores []wire.StoreStatus) wire.StoreWarning {
	texts := make([]string, len(stores))
	for i, s := range stores {
		texts[i] = s.ID + " (" + s.Location + ")"
	}
	return wire.StoreWarning{Kind: kind, Store: stores[0].ID, Subject: some(texts)}
}

func some(texts []string) string {
	if more := len(texts) - maxNamed; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(texts[:maxNamed], ", "), more)
	}
	return strings.Join(texts, ", ")
}
