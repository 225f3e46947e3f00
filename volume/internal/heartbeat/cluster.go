package heartbeat

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/roster"
	"weed/internal/wire"
	"weed/volume/internal/core"
)

// A server records in its directories which cluster of masters it belongs to. When a majority of masters is lost, a new
// cluster is created from a survivor. The lost masters may come back and form a majority of the old cluster. A server that
// knows the new cluster ignores them.

// membership says which masters this server follows.
type membership struct {
	// published is id for readers such as replication, which must not wait for a write to a disk that hangs.
	published atomic.Pointer[clusterid.ID]

	node    *core.Node
	masters []string // as configured
	pin     *clusterid.Pin

	mu        sync.Mutex
	loaded    bool
	id        clusterid.ID
	kept      clusterFile
	lines     []clusterid.Line // of all directories, until a master has responded
	complaint string           // the last that was logged
}

type clusterFile struct {
	roster.Pinned
	// Masters are the last known masters of the cluster. Asked are the masters that were configured at that time,
	// possibly under other names.
	Masters []string `json:"masters"`
	Asked   []string `json:"asked"`
	// Memory belongs to the cluster whose leader last sent a list of peers. After masters have lost their records, that may not
	// be Cluster. Fellows is the hash of the list.
	Memory  *wire.Memory `json:"memory,omitempty"`
	Fellows uint64       `json:"fellows,omitempty"`
	// Address is where a leader last accepted the server. Without it, that is the server's name.
	Address string `json:"address,omitempty"`
	// Aliases are described at aliasesAfter. They are replaced, and never changed in place.
	Aliases []clusterid.Line `json:"aliases,omitempty"`
}

// recall returns what the server remembers of its cluster, nil for nothing, and the hash of its list of peers.
func (m *membership) recall(lastKey uint64) (memory *wire.Memory, peers uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.load()
	if m.kept.Memory == nil {
		return nil, 0
	}
	now := *m.kept.Memory
	now.LastKey = max(now.LastKey, lastKey)
	return &now, m.kept.Fellows
}

// remember stores the leader's list of peers. The list changes only when a server with a nearby name joins or leaves for
// good, so little is written.
func (m *membership) remember(list *wire.Fellows, lastKey uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.load()
	m.kept.Memory = &wire.Memory{Cluster: m.id.String(), Servers: list.Servers, LastKey: lastKey}
	m.kept.Fellows = list.Hash
	m.keep()
}

// keep writes the files of the directories.
func (m *membership) keep() {
	content, err := json.Marshal(m.kept)
	if err == nil {
		err = m.node.Store.KeepFile(roster.ClusterName, append(content, '\n'))
	}
	if err != nil {
		m.node.Log.Error("the cluster id of this server was not saved, and is lost at a restart", "error", err)
	}
}

// cluster returns the id of the cluster that the server belongs to, the zero one while it has heard of none.
func (m *membership) cluster() clusterid.ID {
	if id := m.published.Load(); id != nil {
		return *id
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.load()
	m.published.Store(new(m.id))
	return m.id
}

// load reads the files of the directories once, or again if none could be read. They may differ, for example when a disk came from another server. Then the
// cluster that supersedes the others counts, or else the first.
func (m *membership) load() {
	if m.loaded || !m.id.IsZero() {
		return
	}
	contents, err := m.node.Store.KeptFiles(roster.ClusterName)
	m.loaded = err == nil || len(contents) > 0
	for _, content := range contents {
		var f clusterFile
		id, e := clusterid.ID{}, json.Unmarshal(content, &f)
		if e == nil && f.Version != roster.ClusterVersion {
			e = fmt.Errorf("layout %d is not known", f.Version)
		}
		if e == nil {
			id, e = clusterid.Parse(f.Cluster)
		}
		if e != nil {
			err = errors.Join(err, e)
			continue
		}
		if m.lines = append(m.lines, f.Line()); m.id.IsZero() || id.Compare(m.id) == clusterid.Supersedes {
			m.id, m.kept = id, f
		}
	}
	m.pin.Set(m.kept.Line())
	m.published.Store(new(m.id))
	if err != nil && err.Error() != m.complaint {
		m.complaint = err.Error()
		m.node.Log.Error("a directory does not record which cluster of masters it belongs to", "error", err)
	}
}

// follow decides whether a master that has answered a heartbeat is one to listen to. The error is ErrOtherMasters,
// or a *clusterid.StrangerError. recreated is the result of isRecreated.
func (m *membership) follow(master string, reply *wire.HeartbeatReply, recreated bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.load()
	id, err := clusterid.Parse(reply.Cluster)
	if err != nil {
		return fmt.Errorf("%w: %s reports the %w %.40q", core.ErrOtherMasters, master, err, reply.Cluster)
	}
	// An older master refuses no stranger, and neither does a master that got its id during the request. An heir accepts its own line.
	store := cmp.Or(reply.Store, id.Line())
	if own := m.pin.Line(); own.Differs(store) && own != id.Line() && (reply.Store != 0 || !m.isEmpty()) {
		return &clusterid.StrangerError{Server: master, Theirs: store, Own: own}
	}
	if err := m.judge(id, master, reply); err != nil && !recreated {
		if text := err.Error(); text != m.complaint {
			m.complaint = text
			m.node.Log.Error("a master is ignored", "master", master, "reason", text)
		}
		return err
	}
	next := clusterFile{Pinned: roster.Pinned{Version: roster.ClusterVersion, Cluster: id.String(), Store: store}, Masters: reply.Masters, Asked: m.masters,
		Memory: m.kept.Memory, Fellows: m.kept.Fellows, Address: m.kept.Address}
	allAgree := !slices.ContainsFunc(m.lines, store.Differs)
	if id.IsZero() || allAgree && next.Pinned == m.kept.Pinned && slices.Equal(next.Masters, m.kept.Masters) && slices.Equal(next.Asked, m.kept.Asked) {
		return nil
	}
	if !m.id.IsZero() && id != m.id {
		m.node.Log.Warn("this server switches to another cluster of masters", "master", master, "cluster", id.String(), "before", m.id.String())
	}
	next.Aliases = m.kept.aliasesAfter(id.Line(), store)
	m.id, m.kept, m.lines = id, next, nil
	m.pin.Set(store)
	m.published.Store(&id)
	m.keep()
	return nil
}

// judge returns an error if this server must not follow a master of this cluster.
func (m *membership) judge(id clusterid.ID, master string, reply *wire.HeartbeatReply) error {
	if m.id.IsZero() {
		return nil
	}
	if id.IsZero() { // the first release sends no id, and can't belong to a cluster that was recovered
		if m.id.Generation() == 0 {
			return nil
		}
		return fmt.Errorf("%w: %s does not report its cluster: upgrade it, or stop it if it is one of the masters that were given up",
			core.ErrOtherMasters, master)
	}
	switch id.Compare(m.id) {
	case clusterid.Same, clusterid.Supersedes:
		return nil
	case clusterid.Superseded:
		return fmt.Errorf("%w, which was recovered after the one of %s was given up: stop that master, empty its -mdir, and start it "+
			"with the -peers of %v", core.ErrOtherMasters, master, m.kept.Masters)
	case clusterid.Rival:
		return fmt.Errorf("%w: %s and those of %v were both recovered from one cluster, of which only one may continue: stop one of them",
			core.ErrOtherMasters, master, m.kept.Masters)
	}
	// Other masters of the same store. They may replace a cluster that lost all its directories, or the operator has moved this server to them.
	// But they may also be one master of several that lost its directory and was started alone.
	replaced := !slices.ContainsFunc(m.kept.Masters, func(old string) bool { return old != master && !slices.Contains(reply.Masters, old) })
	if replaced || m.isBrought() {
		return nil
	}
	return fmt.Errorf("%w, of %v. If %s lost its directory, stop it and start it with the -peers of the others; to bring this server "+
		"to the cluster of %s, start it with only those masters in -master", core.ErrOtherMasters, m.kept.Masters, master, master)
}

// isBrought reports whether -master names none of the server's former masters.
func (m *membership) isBrought() bool {
	return !slices.ContainsFunc(m.masters, func(asked string) bool {
		return slices.Contains(m.kept.Masters, asked) || slices.Contains(m.kept.Asked, asked)
	})
}

// checkOrder refuses commands from masters of another cluster. The error is ErrOtherMasters.
func (m *membership) checkOrder(cluster string) error {
	own := m.cluster()
	id, err := clusterid.Parse(cluster)
	if err != nil {
		return fmt.Errorf("%w %s: %w", core.ErrParameter, wire.ClusterParam, err)
	}
	if own.IsZero() || id.IsZero() && own.Generation() == 0 {
		return nil
	}
	if r := id.Compare(own); r == clusterid.Same || r == clusterid.Supersedes {
		return nil
	}
	return core.ErrOtherMasters
}
