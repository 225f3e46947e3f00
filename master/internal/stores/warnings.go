package stores

import (
	"fmt"
	"slices"
	"strings"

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
	isShared, siteTrouble := map[string]bool{}, ""
	for _, u := range c.uses {
		siteTrouble = max(siteTrouble, u.SiteTrouble)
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
	warn := func(kind, what string, stores []wire.StoreStatus, advice string) {
		now = append(now, wire.StoreWarning{Kind: kind, What: what + ": " + describe(stores) + ".", Advice: advice})
	}
	// While no store is in use, the filers are merely stopped, and no client gets a wrong answer. A new leader first waits for their reports.
	if len(unused) > 0 && len(used) > 0 && c.term.Now().Sub(c.term.Started) >= silence {
		warn(wire.StoreMissing, "No server uses a metadata store that has held entries", unused,
			"Its files and objects can't be read. Start its server, or restore the store from a backup. If it is gone permanently, run store.forget "+
				unused[0].ID+" in weed shell.")
	}
	if len(used) > 1 {
		warn(wire.StoreDifferent, "Filers or gateways use different metadata stores", used,
			"Each server sees only the files and objects of its own store. If clients are to see the same everywhere, give all servers one store.")
	}
	if len(shared) > 0 {
		warn(wire.StoreShared, "Servers of another cluster use the same metadata store", shared,
			"Neither cluster can read the other's files, and chunks of deleted files are left over. Correct -master of those servers, or "+
				"give each cluster its own PostgreSQL database, -redis.keyPrefix or -cassandra.keyspace.")
	}
	for _, s := range used {
		if s.Degraded != "" {
			now = append(now, wire.StoreWarning{Kind: wire.StoreDegraded, What: "The metadata lacks a healthy copy: " + s.Degraded + ".",
				Advice: "Stop no other machine. If a disk is full or hangs, repair that. Start a missing machine again, or an empty one in its place. A damaged copy is fetched again when all others are up."})
		}
	}
	if siteTrouble != "" {
		now = append(now, wire.StoreWarning{Kind: wire.StoreSiteTrouble, What: "A link with another site has a problem.",
			Advice: siteTrouble + " site.status shows all links."})
	}
	if len(single) > 0 {
		warn(wire.StoreOneCopy, "Blobs have several copies, but the metadata of files and objects has only one", single,
			"If that disk is lost, all files and objects are lost. Keep the metadata on several machines, or back it up with fs.meta.save.")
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

func describe(stores []wire.StoreStatus) string {
	texts := make([]string, len(stores))
	for i, s := range stores {
		texts[i] = s.ID + " (" + s.Location + ")"
	}
	return some(texts)
}

func some(texts []string) string {
	if more := len(texts) - maxNamed; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(texts[:maxNamed], ", "), more)
	}
	return strings.Join(texts, ", ")
}
