package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

var erasurePolicyField = field{Name: "policy", Label: "Policy"}

// commonSchemes are offered where they fit. The shell takes any scheme.
var commonSchemes = []erasure.Scheme{{Data: 2, Parity: 1}, {Data: 3, Parity: 1}, {Data: 2, Parity: 2}, {Data: 3, Parity: 2}, {Data: 4, Parity: 2},
	{Data: 6, Parity: 2}, {Data: 3, Parity: 3}, {Data: 6, Parity: 3}, {Data: 8, Parity: 4}, {Data: 10, Parity: 4}}

// chooseErasure turns the policy's field into a choice for some volumes.
func (v *clusterVisit) chooseErasure(f *field, current string, volumes []client.Volume) {
	o, _ := v.overview.get(v.asking) // without the servers, no scheme is offered
	f.Value, f.Choices = current, []string{"inherit", "auto"}
	f.Meanings = map[string]string{"inherit": "follow the collection or the masters", "auto": "the masters choose a scheme",
		"copies": "turn shards back into copies", "off": "encode no more volumes"}
	fitting := fittingSchemes(o.Servers, volumes)
	if len(fitting) == 0 {
		f.Label += ". No common scheme fits these servers and copies: add volume servers"
	}
	for _, s := range fitting {
		f.Choices = append(f.Choices, s.String())
		f.Meanings[s.String()] = fmt.Sprintf("%.3g× the space, survives %s", float64(s.Shards())/float64(s.Data), amount.Of(s.Parity, "lost server"))
	}
	if f.Choices = append(f.Choices, "copies", "off"); !slices.Contains(f.Choices, current) {
		f.Choices = append(f.Choices, current)
	}
}

// fittingSchemes returns the commonSchemes that fit all volumes on the running servers. It only narrows the choice. The leader decides,
// and also checks the free space.
func fittingSchemes(servers []wire.ServerOverview, volumes []client.Volume) []erasure.Scheme {
	centerOf := map[string]string{}
	for i := range servers {
		centerOf[servers[i].Address] = servers[i].DataCenter
	}
	fitting, checked := slices.Clone(commonSchemes), map[[2]string]bool{}
	for i := range volumes {
		replication, center := volumes[i].Replication, centerOf[volumes[i].Primary]
		if e := volumes[i].Erasure; e != nil { // encoding may have raised the replication
			replication = e.Replication
		}
		p, err := blob.ParsePlacement(replication)
		if err != nil || checked[[2]string{replication, center}] {
			continue
		}
		checked[[2]string{replication, center}] = true
		usable := slices.DeleteFunc(slices.Clone(servers), func(s wire.ServerOverview) bool {
			return s.Role != wire.RoleVolume || s.DownSince != 0 || s.Draining || p.DataCenters == 0 && s.DataCenter != center
		})
		fitting = slices.DeleteFunc(fitting, func(s erasure.Scheme) bool { return !fits(s, p, usable) })
	}
	return fitting
}

// fits spreads the shards evenly, and reports whether they survive the lost servers, racks and data centers that the copies survive.
func fits(scheme erasure.Scheme, p blob.Placement, servers []wire.ServerOverview) bool {
	if scheme.Parity < p.Copies()-1 || len(servers) < scheme.Shards() {
		return false
	}
	centers, racks, machines := map[string]int{}, map[string]int{}, map[string]int{}
	onMachine := func(s *wire.ServerOverview) string { return cmp.Or(s.Machine, s.Address) }
	rackOf := func(s *wire.ServerOverview) string { return s.DataCenter + "\x00" + s.Rack }
	left := slices.Clone(servers)
	for range scheme.Shards() {
		slices.SortFunc(left, func(a, b wire.ServerOverview) int {
			return cmp.Or(centers[a.DataCenter]-centers[b.DataCenter], racks[rackOf(&a)]-racks[rackOf(&b)], machines[onMachine(&a)]-machines[onMachine(&b)])
		})
		centers[left[0].DataCenter]++
		racks[rackOf(&left[0])]++
		machines[onMachine(&left[0])]++
		left = left[1:]
	}
	worstLoss := func(shards map[string]int, places uint8) (lost int) {
		counts := slices.Sorted(maps.Values(shards))
		for _, n := range counts[max(0, len(counts)-int(places)):] {
			lost += n
		}
		return lost
	}
	lostMachines := uint8(min(p.Copies(), len(machines)) - 1) // the copies of a single machine survive only its disks
	return max(worstLoss(centers, p.DataCenters), worstLoss(racks, p.DataCenters+p.Racks), worstLoss(machines, lostMachines)) <= scheme.Parity
}
