package stores

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/shared"
	"weed/master/internal/term"
)

const (
	// silence is the time after which a server that does not report counts as stopped.
	silence  = 5 * wire.StoreReportInterval
	maxUsers = 4096
)

// A user is a server with a store. Servers on different machines may report the same address, such as localhost:8888.
type user struct{ store, server string }

// A use is the last report of a user.
type use struct {
	wire.StoreReport
	heard time.Time
	// hadVerdict says that the server had got a verdict of this term before it made the report.
	hadVerdict bool
	// applied is when the server first asked to start. It is zero once the store is accepted.
	applied time.Time
}

// Controller judges the reports of filers and gateways during one term.
type Controller struct {
	Strangers *Strangers

	term    *term.Term
	book    *Book
	share   shared.Round
	changed chan struct{} // asks for an exchange at once

	restoring atomic.Bool // a use says so; written under mu

	deleting sync.Mutex // orders deletions of collections and new locks; taken before mu

	mu          sync.Mutex
	exchanged   bool // the other masters were asked for their records in this term
	unsaved     bool // a record has changed since the last unlockAndSave
	uses        map[user]use
	redundant   bool // a volume has several copies
	skipped     skippedKeys
	chunkOwners []string            // see noteOwners
	warnings    []wire.StoreWarning // as of the last review; replaced, never changed
}

// New returns the controller of a term.
func New(t *term.Term, book *Book) *Controller {
	return &Controller{term: t, book: book, share: book.table.Lead(), changed: make(chan struct{}, 1), uses: map[user]use{},
		Strangers: &Strangers{term: t, refused: map[string]refusedServer{}}}
}

// Start exchanges the records and reviews the warnings, until the term ends.
func (c *Controller) Start() {
	async.Kick(c.changed)
	c.term.Jobs.Start(func() { c.term.EveryPulse(c.changed, c.exchange) })
	c.term.Jobs.Start(c.keepReviewing)
	c.term.Jobs.Start(c.keepSampling)
}

// exchange gives the other masters the records, and takes their newer records.
func (c *Controller) exchange() {
	c.share(c.term.Ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.exchanged = true
}

// Report takes the report of a filer or gateway.
func (c *Controller) Report(r *wire.StoreReport) wire.StoreVerdict {
	// Before the exchange, a changed record could replace a newer record with its locks. A server that applies asks again instead of waiting.
	if !r.Applies {
		c.exchangeOnce()
	}
	c.mu.Lock()
	defer c.unlockAndSave()
	verdict := wire.StoreVerdict{Cluster: c.term.ClusterID().String(), Heir: c.heir(), Warnings: c.warnings}
	if inherited := c.term.Lineage.Inherited(); inherited != 0 { // older filers write Cluster into the metadata, as its pin
		verdict.Cluster, verdict.OwnLine = inherited.Cluster().String(), c.term.ClusterID().Line()
	}
	who, now, known := user{r.ID, r.Server}, c.term.Now(), c.book.known()
	u := use{StoreReport: *r, heard: now}
	if _, u.hadVerdict = c.uses[who]; !u.hadVerdict { // only once, because a refused server on another machine may have the same address
		c.Strangers.forget(r.Server)
	}
	if r.Applies && (!c.exchanged || !r.Forced && indexOf(known, r.ID) < 0) {
		if u.applied = c.uses[who].applied; u.applied.IsZero() {
			u.applied = now
		}
		verdict.Replaces, verdict.Pending = c.judge(&u, known, now)
	}
	if !verdict.Pending && verdict.Replaces == nil {
		u.applied = time.Time{}
		verdict.LeavesFormer = slices.ContainsFunc(known, func(k wire.StoreRecord) bool { return r.Former.Is(&k) })
		c.record(r, known)
		verdict.Locked, verdict.Skipped = c.release(r), c.skipped.order(r, now)
	}
	wasUnchecked := c.uses[who].Unchecked
	if delete(c.uses, who); !r.Leaves && verdict.Replaces == nil && len(c.uses) < maxUsers {
		c.uses[who] = u
	}
	if r.Restoring { // a restore gives an empty store the id of the saved store, so the reports with its former id are stale
		maps.DeleteFunc(c.uses, func(_ user, old use) bool { return old.Empty && old.ID != r.ID && old.Location == r.Location })
	}
	if r.Restoring != c.restoring.Load() {
		c.noteRestoring()
	}
	if c.uses[who].Unchecked && !wasUnchecked { // or status would be well until the next heartbeat interval
		c.review()
	}
	return verdict
}

// judge returns the known store whose place an empty store would take. That is a store that was last used at the same address, or that no
// server uses any more. Only a report that is newer than the application proves a use: the server may have died a moment before.
func (c *Controller) judge(u *use, known []wire.StoreRecord, now time.Time) (replaces *wire.StoreRecord, pending bool) {
	if !c.exchanged {
		return nil, true
	}
	for i := range known {
		r := &known[i]
		if u.Former.Is(r) { // the operator has chosen a database, and the names are still in the server's directory
			continue
		}
		if slices.Contains(r.Servers, u.Server) {
			if !c.uses[user{r.ID, u.Server}].heard.After(u.applied) {
				replaces = r
				break
			}
		} else if !u.Joined && !c.heardAfter(r.ID, u.applied) {
			// A store that has joined before is a separate store, which may start before the others.
			replaces = r
		}
	}
	if replaces == nil {
		return nil, false
	}
	if now.Sub(u.applied) < silence && !c.isGone(replaces, u.Server, now) {
		return nil, true
	}
	c.term.Log.Error("an empty metadata store is refused, because it would take the place of a known store", "server", u.Server,
		"location", u.Location, "known", replaces.ID, "knownLocation", replaces.Location)
	return replaces, false
}

// isGone reports whether it is clear without waiting that a store's server at an address has stopped.
func (c *Controller) isGone(r *wire.StoreRecord, server string, now time.Time) bool {
	return slices.Contains(r.Servers, server) && now.Sub(c.term.Started) >= silence && !c.runs(user{r.ID, server}, now)
}

func (c *Controller) runs(who user, now time.Time) bool { return now.Sub(c.uses[who].heard) < silence }

func (c *Controller) heardAfter(store string, t time.Time) bool {
	for who, u := range c.uses {
		if who.store == store && u.heard.After(t) {
			return true
		}
	}
	return false
}

// record notes that an accepted store is the one in use at its server's address. A store that never held a name gets no record.
func (c *Controller) record(r *wire.StoreReport, known []wire.StoreRecord) {
	now := c.term.Now()
	for _, other := range known {
		if other.ID != r.ID && slices.Contains(other.Servers, r.Server) && (r.Forced || r.Former.Is(&other) || c.isGone(&other, r.Server, now)) {
			other.Servers = slices.DeleteFunc(slices.Clone(other.Servers), func(s string) bool { return s == r.Server })
			c.put(other)
		}
	}
	own := wire.StoreRecord{ID: r.ID}
	if i := indexOf(known, r.ID); i >= 0 {
		own = known[i]
	} else if r.Empty {
		return
	} else {
		c.term.Log.Info("a metadata store has entries, and is registered", "store", r.ID, "location", r.Location)
	}
	// Servers of one store may describe it differently, so the location changes only when no other running server reports the recorded one.
	if slices.Contains(own.Servers, r.Server) {
		if own.Location != r.Location && !c.isReportedAt(&own, r.Server, now) {
			own.Location = r.Location
			c.put(own)
		}
		return
	}
	servers := slices.Clone(own.Servers)
	if len(servers) >= maxServers {
		servers = slices.DeleteFunc(servers, func(s string) bool { return !c.runs(user{r.ID, s}, now) })
	}
	if len(servers) < maxServers {
		servers = append(servers, r.Server)
		own.Location, own.Servers = r.Location, servers
		c.put(own)
	}
}

// isReportedAt reports whether a running server of a store, other than this server, reports the recorded location.
func (c *Controller) isReportedAt(r *wire.StoreRecord, server string, now time.Time) bool {
	return slices.ContainsFunc(r.Servers, func(other string) bool {
		return other != server && c.runs(user{r.ID, other}, now) && c.uses[user{r.ID, other}].Location == r.Location
	})
}

func (c *Controller) put(r wire.StoreRecord) {
	c.book.put(r)
	c.unsaved = true
	async.Kick(c.changed)
}

// unlockAndSave releases c.mu before it saves changed records, so that a hanging disk does not hold up the status. The findings of a review
// are saved by the next report, or by shared.Tables.Keep.
func (c *Controller) unlockAndSave() {
	unsaved := c.unsaved
	c.unsaved = false
	c.mu.Unlock()
	if unsaved {
		_ = c.book.table.Save() // it has logged the failure
	}
}

func indexOf(records []wire.StoreRecord, id string) int {
	return slices.IndexFunc(records, func(r wire.StoreRecord) bool { return r.ID == id })
}

// Forget gives up a store that no server uses. Errors: node.ErrNotFound, node.ErrRefused.
func (c *Controller) Forget(id string) error {
	c.mu.Lock()
	defer c.unlockAndSave()
	all := c.list()
	for _, owner := range c.unknownOwners(all) {
		all = append(all, wire.StoreStatus{ID: owner, Location: "unknown"})
	}
	i := slices.IndexFunc(all, func(s wire.StoreStatus) bool { return s.ID == id })
	switch {
	case i < 0:
		return fmt.Errorf("store %.40q %w: store.list lists the stores", id, node.ErrNotFound)
	case len(all[i].UsedBy) > 0:
		return fmt.Errorf("%w: the store %s is in use: stop %s first", node.ErrRefused, id, some(all[i].UsedBy))
	}
	c.put(wire.StoreRecord{ID: id, Forgotten: true})
	c.term.Log.Warn("a metadata store is forgotten", "store", id, "location", all[i].Location)
	c.review()
	return nil
}

// Status returns the stores that are known or in use, and the warnings.
func (c *Controller) Status() wire.Stores {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.review()
	return wire.Stores{Stores: c.withAwaited(c.list()), Warnings: c.warnings}
}

// withAwaited adds the recorded servers that a new leader has not heard from.
func (c *Controller) withAwaited(all []wire.StoreStatus) []wire.StoreStatus {
	if c.term.Now().Sub(c.term.Started) >= silence {
		return all
	}
	for i := range all {
		record, _ := c.book.table.Get(all[i].ID)
		for _, server := range record.Servers {
			if !slices.Contains(all[i].UsedBy, server) {
				all[i].Awaited = append(all[i].Awaited, server)
			}
		}
	}
	return all
}

// Defaults returns the default replications that running filers and gateways have of their own, each with one of these servers.
func (c *Controller) Defaults() map[blob.Placement]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	servers := map[blob.Placement]string{}
	for who, u := range c.uses {
		if p, err := blob.ParsePlacement(u.Replication); err == nil && u.Replication != "" && c.runs(who, c.term.Now()) {
			servers[p] = max(servers[p], u.Server) // max: the same server in every call
		}
	}
	return servers
}

// list returns the stores by id. It drops the servers that have stopped reporting.
func (c *Controller) list() []wire.StoreStatus {
	now := c.term.Now()
	maps.DeleteFunc(c.uses, func(who user, _ use) bool { return !c.runs(who, now) })
	byID := map[string]wire.StoreStatus{}
	for _, r := range c.book.known() {
		byID[r.ID] = wire.StoreStatus{ID: r.ID, Location: r.Location, Known: true, UsedBy: []string{}}
	}
	for _, u := range c.uses {
		if !u.applied.IsZero() {
			continue
		}
		s := byID[u.ID]
		if !s.Known {
			s.ID, s.Location = u.ID, max(s.Location, u.Location) // max: the same text in every call
		}
		s.Copies, s.UsedBy = max(s.Copies, u.Copies), append(s.UsedBy, u.Server)
		s.BeforeStripes, s.Paused = s.BeforeStripes || u.BeforeStripes, s.Paused || u.Paused
		// The servers of a store hear of a failure at different moments, so the worst report counts.
		if cmp.Or(len(u.Unsound)-len(s.Unsound), cmp.Compare(u.Degraded, s.Degraded)) > 0 {
			s.Degraded, s.Unsound = u.Degraded, u.Unsound
		}
		byID[u.ID] = s
	}
	all := make([]wire.StoreStatus, 0, len(byID))
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		slices.Sort(byID[id].UsedBy)
		all = append(all, byID[id])
	}
	return all
}
