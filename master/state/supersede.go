package state

// Supersede gives the state a new cluster id in place of the one that it has. It is no command: the state of a cluster
// that goes on keeps its id. It is for the state of a surviving master before a new cluster begins with it.
func (m *Machine) Supersede(id ClusterID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.live.cluster = id
	m.announce()
}

// Detach is Supersede for the state of a copy that becomes a store of its own. The state no longer serves a store that it has taken over.
func (m *Machine) Detach(id ClusterID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.live.cluster, m.live.inherited = id, 0
	m.announce()
}
