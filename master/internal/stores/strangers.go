package stores

import (
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"weed/internal/cluster/address"
	"weed/internal/cluster/clusterid"
	"weed/internal/cluster/problems"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
)

// maxStrangers bounds the refused servers that the status shows.
const maxStrangers = 16

// maxAliases bounds the aliases of the store that a leader remembers.
const maxAliases = 4 * wire.MaxAliases

// Strangers decides on the servers of other stores, and remembers those that it has refused.
type Strangers struct {
	term     *term.Term
	deciding sync.Mutex // held during a proposal, so that the first offer wins

	mu      sync.Mutex
	refused map[string]refusedServer // by address
	aliases []clusterid.Line         // of this store, as its volume servers have reported them

	// hasOlderID says that the store id is from the directory of a release up to 0.7.0, so other servers may have another id. It needs deciding.
	hasOlderID bool
}

type refusedServer struct {
	warning wire.StoreWarning
	heard   time.Time
	store   clusterid.Line
}

// A standing is what a decision on an appeal has to know of the masters.
type standing struct {
	members         []string
	isBlank, isHeir bool
	isWholeServer   bool // they are part of weed server
	hasWanted       bool // the operator has named their store
	knowsSender     bool // they await the server, its directories own its name, or its store id is an alias
	areRecreated    bool // they have the names of the server's masters, but other addresses
}

type ruling int

const (
	refuse  ruling = iota
	inherit        // the masters take over the server's store
	repin          // the server changes to the masters' store
)

func (s standing) rule(a *wire.Appeal) ruling {
	// Otherwise these masters may be one of several that has lost its directory, or a trial at its address.
	areSuccessors := s.areRecreated || !slices.ContainsFunc(a.Missed, func(master string) bool { return !slices.Contains(s.members, master) })
	// A new weed server is a new store, and that is how the trial of a backup begins. A separate filer may just have been left running.
	mayInherit := s.isBlank && !s.hasWanted && (!s.isWholeServer && !a.Metadata || slices.Contains(s.members, a.Beside))
	switch {
	case !areSuccessors && !a.Brought:
		return refuse
	case s.knowsSender:
		// An older release has pinned the masters that it followed last, and the store has had other masters since.
		return repin
	case mayInherit && !a.Empty && (!a.Metadata || !s.isHeir):
		return inherit
	case mayInherit && !a.Metadata && areSuccessors && !s.isHeir:
		// An empty volume server remembers the servers that have the data, and these must still be accepted after the first write.
		return inherit
	case a.Empty && !a.Settled: // or a trial would fill an empty server of the real store
		return repin
	}
	return refuse
}

// Appeal decides on a server whose store id the masters have refused.
func (s *Strangers) Appeal(a *wire.Appeal) (wire.AppealVerdict, error) {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	t := s.term
	if t.Lineage.IsStranger(a.Store) { // else the masters have inherited since their refusal
		switch now := s.standing(a); now.rule(a) {
		case refuse:
			return wire.AppealVerdict{Refusal: s.note(a, now)}, nil
		case inherit:
			if err := t.Lineage.Inherit(t.Ctx, a.Store, !a.Empty && !a.Metadata); err != nil {
				return wire.AppealVerdict{}, err
			}
			s.hasOlderID = a.OlderName != ""
			s.resetAliases(a.Aliases)
		}
	}
	return wire.AppealVerdict{Store: t.Line()}, nil
}

func (s *Strangers) standing(a *wire.Appeal) standing {
	t := s.term
	record, isKnown := t.Machine.Server(state.ServerID(a.OlderName))
	now := standing{isBlank: t.Lineage.IsBlank(), isHeir: t.Lineage.Inherited() != 0, isWholeServer: t.Cfg.IsWholeServer, hasWanted: t.Cfg.AcceptStore != 0}
	// Masters that have taken over a reliable store id await only servers with that id.
	now.knowsSender = isKnown && !node.HasReported(record) && (!now.isHeir || s.hasOlderID) ||
		a.OlderIdentity != "" && t.Owners.Of(state.ServerID(a.OlderName)) == a.OlderIdentity ||
		s.isAlias(a.Store) || slices.Contains(a.Aliases, t.Line())
	for _, member := range t.Store.Members() {
		now.members = append(now.members, member.ID)
	}
	now.areRecreated = a.Configured != nil && len(a.Missed) > 0 &&
		address.Replaces(t.Ctx, net.DefaultResolver.LookupHost, now.members, len(a.Missed), *a.Configured)
	return now
}

// AddAliases takes the aliases of the store from a volume server that the leader has accepted.
func (s *Strangers) AddAliases(aliases []clusterid.Line) {
	if len(aliases) == 0 { // as in nearly all heartbeats
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, line := range aliases[:min(len(aliases), wire.MaxAliases)] {
		if !slices.Contains(s.aliases, line) {
			s.aliases = append(s.aliases[max(len(s.aliases)+1-maxAliases, 0):], line)
		}
	}
}

// resetAliases is for masters that have just taken over a store.
func (s *Strangers) resetAliases(aliases []clusterid.Line) {
	s.mu.Lock()
	s.aliases = nil
	s.mu.Unlock()
	s.AddAliases(aliases)
}

func (s *Strangers) isAlias(line clusterid.Line) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.aliases, line)
}

// note remembers a refusal, and returns its sentences.
func (s *Strangers) note(a *wire.Appeal, now standing) string {
	w := wire.StoreWarning{Kind: wire.StoreStrangeVolumes, Server: a.Server, Store: s.term.Line().String(), Subject: a.Store.String()}
	if a.Metadata {
		w.Kind = wire.StoreStrangeMetadata
	}
	// -acceptStore is advised only if it is all that is missing.
	if now.isWholeServer, now.hasWanted, now.isHeir = false, false, false; now.rule(a) == inherit {
		w.Kind = wire.StoreUnaccepted
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, isListed := s.refused[a.Server]; isListed || len(s.refused) < maxStrangers {
		s.refused[a.Server] = refusedServer{w, s.term.Now(), a.Store}
	}
	p := problems.OfStoreWarning(w)
	return p.What + " " + p.Advice()
}

// forget ends the warning about a server that has become part of this store.
func (s *Strangers) forget(server string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.refused, server)
}

// warnings returns a warning for each server that was refused lately, unless the masters have taken its store over since.
func (s *Strangers) warnings() (all []wire.StoreWarning) {
	s.mu.Lock()
	defer s.mu.Unlock()
	lasts := max(silence, term.SilentPulses*s.term.Cfg.Pulse)
	maps.DeleteFunc(s.refused, func(_ string, r refusedServer) bool {
		return s.term.Now().Sub(r.heard) >= lasts || !s.term.Lineage.IsStranger(r.store)
	})
	for _, server := range slices.Sorted(maps.Keys(s.refused)) {
		all = append(all, s.refused[server].warning)
	}
	return all
}
