package erasure

import (
	"slices"

	"weed/internal/blob"
	"weed/master/state"
)

// widestScheme is for a cluster that is to survive two losses, and has wideFrom disks or machines. Each volume then skips two of them, so
// the cluster heals two losses by itself.
var widestScheme = state.Scheme{Data: 10, Parity: 2}

const wideFrom = 14

// autoSchemesFor returns the schemes that auto tries in this cluster, in order.
func (c *cluster) autoSchemesFor(p blob.Placement) []state.Scheme {
	schemes := autoSchemes(p.Copies())
	if c.wide && p.Copies()-1 <= widestScheme.Parity && c.units() >= wideFrom {
		return slices.Insert(schemes, 0, widestScheme)
	}
	return schemes
}

// units counts the machines of a cluster, or the disks of a single machine.
func (c *cluster) units() int {
	var names []state.ServerID
	for _, s := range c.servers {
		if s.presence != gone && !s.draining {
			names = append(names, s.name)
		}
	}
	if machines := len(c.byMachine(names)); machines > 1 {
		return machines
	}
	return len(names)
}

// fullBytes returns the size at which a volume on a server is full.
func (c *cluster) fullBytes(s *server) uint64 {
	if s.diskBytes > 0 {
		return min(c.sizeLimitBytes, s.diskBytes/volumesPerDisk)
	}
	return c.sizeLimitBytes
}

// tightVolumes is the free space, in full volumes, below which a disk counts as nearly full.
const tightVolumes = 2

// isTight reports whether a cluster that is to survive losses has a disk that is nearly full. Copies take twice the space of shards or more,
// so the cluster then encodes whatever it can.
func (c *cluster) isTight() bool {
	return c.promises && slices.ContainsFunc(c.servers, func(s *server) bool {
		return s.presence >= unknown && !s.draining && s.spareBytes < tightVolumes*c.fullBytes(s)
	})
}

// isDueEarly reports whether an open volume is closed and encoded to gain space. Smaller volumes would gain little, and each would stay a
// volume with all its files and records.
func (f *facts) isDueEarly() bool {
	return f.tight && f.liveBytes() > f.fullBytes(f.server(f.volume.Primary))/shareOfFullSize
}

// lendsReserve reports whether a server that is no member may put a shard into its reserve. The members then free much more space than the
// shards take. The server keeps enough for one vacuum.
func (f *facts) lendsReserve(s *server) bool {
	return f.tight && s.copyBytes >= f.fullBytes(s)+f.liveBytes()/2 // no scheme has fewer than two data shards
}

// freeingPulses is for how long a step of an encoding explains a lack of space. The space that it has freed shows only with a later
// heartbeat, and so do the volumes that are due next.
const freeingPulses = 5

// noteFreeing follows a round. It needs c.mu.
func (c *Controller) noteFreeing(servers *cluster) {
	if !servers.tight {
		return
	}
	for id, w := range c.volumes {
		if v, ok := c.term.Machine.Volume(id); ok && w.outlook.trouble == "" && !w.outlook.unfit && w.failure == "" &&
			(w.doing != "" || w.outlook.queued || v.Coding().Sealed && v.Coding().Code.ID == 0) {
			c.freesUntil.Store(servers.now.Add(freeingPulses * c.term.Cfg.Pulse).UnixNano())
			return
		}
	}
}

// FreesSpace reports whether the disks are nearly full, and volumes are being encoded, which makes space for new blobs.
func (c *Controller) FreesSpace() bool { return c.term.Now().UnixNano() < c.freesUntil.Load() }

// FinalScheme returns the scheme that a new volume with the default placement gets in the end. It is zero if the volume keeps its copies.
func (c *Controller) FinalScheme() state.Scheme {
	servers, p := c.look(), c.term.DefaultPlacement()
	schemes := servers.autoSchemesFor(p)
	if servers.flag.Mode == state.Named {
		schemes = []state.Scheme{servers.flag.Scheme}
	}
	for _, scheme := range schemes {
		f := &facts{cluster: servers, volume: &state.Volume{Layout: state.Layout{Placement: p}}}
		if servers.flag.Encodes() && scheme.Parity >= p.Copies()-1 && scheme.Shards() <= len(servers.servers) && !f.outgrown(scheme) {
			return scheme
		}
	}
	return state.Scheme{}
}
