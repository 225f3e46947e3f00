package problems

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// A Margin is how many machines or disks may fail, and which part of the cluster sets that limit.
type Margin struct {
	Losses int    `json:"mayFail"`
	Reason string `json:"reason"`
}

// MachineMargin returns the number of machines that may fail at once, whichever they are, while all data stays readable.
func MachineMargin(masters *client.ClusterStatus, o *wire.Overview, volumes []client.Volume, stores []wire.StoreStatus) Margin {
	var all []Margin
	if o.Survival != nil { // the leader knows which servers share a machine
		all = append(all, survivalMargin(o, o.Survival.Machines, "machine", func(s *wire.ServerOverview) string { return cmp.Or(s.Machine, s.Address) }))
	} else {
		for i := range volumes {
			if len(volumes[i].Shards()) > 0 {
				all = append(all, shardMargin(volumes[i].Erasure))
			}
		}
		all = append(append(all, setMargins(volumes)...), dataMargin(o, volumes))
	}
	all = append(all, lessDamage(weakest(all), o), masterMargin(masters, func(m *client.Member) string { return cmp.Or(m.Machine, MachineOf(m.Address)) }))
	return weakest(append(all, storeMargins(stores, "machine")...))
}

// DiskMargin is MachineMargin for the disks of a cluster whose servers name their machines.
func DiskMargin(masters *client.ClusterStatus, o *wire.Overview, stores []wire.StoreStatus) Margin {
	if shared := OfSharedDevices(o); len(shared) > 0 {
		return Margin{0, shared[0].What}
	}
	return weakest(append([]Margin{lessDamage(survivalMargin(o, o.Survival.Disks, "disk", func(s *wire.ServerOverview) string { return s.Address }), o),
		masterMargin(masters, func(m *client.Member) string { return m.Address })}, storeMargins(stores, "disk")...))
}

// lessDamage lowers the margin of the data by one for each disk with damage. The masters do not know which blobs that concerns, so it may
// be the same blob each time.
func lessDamage(m Margin, o *wire.Overview) Margin {
	for i := range o.Servers {
		for _, d := range o.Servers[i].Disks {
			if d.Damaged > 0 && !d.IsBroken() && o.Servers[i].DownSince == 0 && m.Losses > 0 {
				m = Margin{m.Losses - 1, "A copy of some data is damaged, and is not repaired yet."}
			}
		}
	}
	return m
}

func weakest(all []Margin) Margin {
	return slices.MinFunc(all, func(a, b Margin) int { return a.Losses - b.Losses })
}

// survivalMargin reads counts of wire.Survival. unit is what they count, and unitOf names a server's unit.
func survivalMargin(o *wire.Overview, counts []int, unit string, unitOf func(*wire.ServerOverview) string) Margin {
	losses := slices.IndexFunc(counts, func(volumes int) bool { return volumes > 0 })
	switch {
	case o.Survival.Partial:
		return Margin{0, "The leader waits for the reports of volume servers."}
	case (o.Survival.Unreadable > 0 || losses == 0) && areOnlySlow(o):
		return Margin{0, "Some volume servers are slow to respond."}
	case o.Survival.Unreadable > 0:
		return Margin{0, "Some data can't be read now."}
	case losses == 0 && unit == "machine" && countMachines(o) == 1:
		return Margin{0, "All disks are in one machine."}
	case losses == 0:
		return Margin{0, "Some data would be lost if one " + unit + " failed now."}
	case losses > 0:
		return Margin{losses, "All data has enough copies or parity for that."}
	}
	fresh, _ := blob.ParsePlacement(o.DefaultReplication) // one copy if it can't be read
	units := map[string]bool{}
	for i := range o.Servers {
		if s := &o.Servers[i]; s.Role == wire.RoleVolume && s.DownSince == 0 {
			units[unitOf(s)] = true
		}
	}
	copies := min(len(units), fresh.Copies())
	return Margin{max(copies-1, 0), "New data will be on " + amount.Of(copies, unit) + "."}
}

func storeMargins(stores []wire.StoreStatus, unit string) (all []Margin) {
	for _, s := range stores {
		if len(s.UsedBy) == 0 || s.Copies == 0 { // the copies of an external database are not known
			continue
		}
		m := Margin{(s.Copies - 1) / 2, "The metadata is on " + amount.Of(s.Copies, unit) + ", and needs a majority."}
		if s.Copies == 1 {
			m.Reason = "The metadata has one copy."
		} else if s.Degraded != "" {
			unsound, complete := wire.UnsoundOrWords(s.Unsound, s.Degraded)
			m = Margin{max(m.Losses-max(len(unsound), 1), 0), "A copy of the metadata is missing or behind."}
			if !complete {
				m.Losses = 0
			}
		}
		all = append(all, m)
	}
	return all
}

// masterMargin counts the units that unitOf names.
func masterMargin(masters *client.ClusterStatus, unitOf func(*client.Member) string) Margin {
	voters, up, on := 0, 0, map[string]int{}
	for _, m := range masters.Members {
		if m.Voter {
			if voters++; m.MissingSeconds == 0 && m.Trouble == "" {
				up++
				on[unitOf(&m)]++
			}
		}
	}
	m := Margin{Reason: fmt.Sprintf("%d of %s up. The cluster needs a majority.", up, amount.Of(voters, "master"))}
	if len(on) < up {
		m.Reason = fmt.Sprintf("%d of %s up, on %s. The cluster needs a majority.", up, amount.Of(voters, "master"), amount.Of(len(on), "machine"))
	}
	for _, lost := range slices.Backward(slices.Sorted(maps.Values(on))) { // the worst machine first
		if up -= lost; up <= voters/2 {
			break
		}
		m.Losses++
	}
	return m
}

func dataMargin(o *wire.Overview, volumes []client.Volume) Margin {
	fresh, _ := blob.ParsePlacement(o.DefaultReplication) // one copy if it can't be read
	machines := map[string]bool{}
	for _, address := range o.Running(wire.RoleVolume) {
		machines[MachineOf(address)] = true
	}
	copies := len(machines)
	hasData := false
	for i := range volumes {
		v := &volumes[i]
		if v.Column.Set != 0 || len(v.Copies) > 0 && v.Copies[0].FileCount == 0 {
			continue
		}
		clear(machines)
		for _, c := range v.Copies {
			if !c.Stray {
				machines[MachineOf(c.Server)] = true
			}
		}
		copies, hasData = min(copies, len(machines)), true
	}
	if !hasData {
		copies = min(copies, fresh.Copies())
	}
	switch {
	case o.OneCopy.Blobs > 0 || copies == 1: // the list of volumes may be cut short
		return Margin{0, "Some data is on one machine only."}
	case copies == 0:
		return Margin{0, "Some data has no copy that is up."}
	case o.Settling: // a copy that is catching up is listed, but can't replace another copy yet
		return Margin{copies - 2, "A copy of some data is missing or behind."}
	}
	return Margin{copies - 1, "All data is on at least " + amount.Of(copies, "machine") + "."}
}

// shardMargin returns how many machines may fail before a volume has too few shards.
func shardMargin(e *client.ErasureVolume) Margin {
	spare, on := e.Parity()-e.MissingShards(), map[string]int{}
	if spare < 0 {
		return Margin{0, "Some data has too few shards, and can't be read."}
	}
	for _, s := range e.Shards {
		if !s.Missing() {
			on[MachineOf(s.Server)]++
		}
	}
	return Margin{lossesWithin(spare, on), spreadText(e.MissingShards(), len(on))}
}

// spreadText is the reason for the margin of shards or stripes.
func spreadText(missing, machines int) string {
	if missing > 0 {
		return "Some data lacks the pieces of " + amount.Of(missing, "disk") + "."
	}
	return "The data and its parity are on " + amount.Of(machines, "machine") + "."
}

// setMargins is shardMargin for the sets among some volumes. A column with gaps does not count.
func setMargins(volumes []client.Volume) (all []Margin) {
	for len(volumes) > 0 {
		set, n, sound, on := volumes[0].Column, 0, 0, map[string]int{}
		for ; n < len(volumes) && volumes[n].Column.Set == set.Set; n++ {
			for _, c := range volumes[n].Copies {
				if !c.Stray && !c.LostEnd && volumes[n].Gaps.Lacking == 0 {
					sound++
					on[MachineOf(c.Server)]++
				}
			}
		}
		// The list may be cut short. A set without a primary has been deleted, or is not on record yet.
		if set.Set != 0 && n == int(set.Data+set.Parity) && slices.ContainsFunc(volumes[:n], func(v client.Volume) bool { return v.Primary != "" }) {
			all = append(all, Margin{lossesWithin(sound-int(set.Data), on), spreadText(n-sound, len(on))})
		}
		volumes = volumes[n:]
	}
	return all
}

// lossesWithin returns how many of some machines may fail if so many of their pieces are spare.
func lossesWithin(spare int, on map[string]int) (losses int) {
	for _, lost := range slices.Backward(slices.Sorted(maps.Values(on))) { // the worst machine first
		if spare -= lost; spare < 0 {
			break
		}
		losses++
	}
	return losses
}

// MachineOf returns the host of an address. Servers on loopback stand for the machines of a trial, so each one counts.
func MachineOf(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil && host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return host
	}
	return address
}
