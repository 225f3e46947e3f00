package topology

// Near says where a client is. A blob for a volume whose primary is there crosses the network once less.
type Near struct {
	Name string // the URL of a server, or the name of a machine
	// Streams says that the client writes large blobs in parallel. A volume commits one batch at a time, so it takes two volumes to keep a
	// disk busy.
	Streams bool
}

// nearSlack is the part of its size by which a disk may be fuller than others, and still be preferred.
const nearSlack = 0.02

// Pick returns a volume whose primary is near, to be used instead of a volume from Tree.Pick. Such volumes take turns. It returns nil if
// there is none, or if that volume's disks are fuller than those of the other one: a client that writes more than the others must not fill its
// own machine first.
//
// It may activate a volume, and never asks for new ones. So all writable volumes fill up before more are created, wherever the clients are.
func (near Near) Pick(t *Tree, key LayoutKey, instead *Target) *Target {
	t.mu.Lock()
	defer t.mu.Unlock()
	l, servers := t.layouts[key], t.onMachine[near.Name]
	if n := t.addresses[near.Name]; n != nil {
		servers = []*node{n}
	}
	if l == nil || len(servers) == 0 {
		return nil
	}
	fullest := t.volumes[instead.ID].fill() + nearSlack
	if v := l.nextToLead(servers, near.Streams); v != nil && v.fill() <= fullest {
		l.activate(v, t.cfg.Render)
	}
	l.mu.Lock()
	target := l.rings[place{primary: near.Name}].turn()
	l.mu.Unlock()
	if target == nil || t.volumes[target.ID].fill() > fullest {
		return nil
	}
	return target
}

// nextToLead returns a volume to activate, so that each directory of some servers has the primary of an active volume, or of two for streams.
// Directories with fewer come first, so consecutive picks go to different disks. It returns nil if no directory needs or has another volume.
func (l *layout) nextToLead(servers []*node, streams bool) (next *volume) {
	fewest := 1
	if streams {
		fewest = 2
	}
	for _, n := range servers {
		for disk := range max(len(n.disks), 1) {
			if active, idle := l.slots[slotKey{n, uint16(disk)}].ledBy(n); idle != nil && active < fewest {
				next, fewest = idle, active
			}
		}
	}
	return next
}

// ledBy counts the active volumes whose primary is on a server, and returns the oldest such volume that is not active. The slot may be nil.
func (s *slot) ledBy(n *node) (active int, idle *volume) {
	if s == nil {
		return 0, nil
	}
	for _, v := range s.volumes {
		switch {
		case v.copies[v.primaryIndex()].node != n:
		case v.target != nil:
			active++
		case idle == nil || v.id < idle.id:
			idle = v
		}
	}
	return active, idle
}

// fill returns the used part of the fullest disk that has a copy. A disk of unknown size counts as empty. The volume may be nil.
func (v *volume) fill() (most float64) {
	if v == nil {
		return 0
	}
	for _, r := range v.copies {
		if disks := r.node.disks; int(r.disk) < len(disks) && disks[r.disk].TotalBytes > 0 {
			most = max(most, 1-float64(disks[r.disk].FreeBytes)/float64(disks[r.disk].TotalBytes))
		}
	}
	return most
}
