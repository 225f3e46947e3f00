package console

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/console/internal/traffic"
	"weed/internal/blob"
	"weed/internal/wire"
)

// capacityFact counts all copies and shards, and only the servers that are up.
func capacityFact(o *wire.Overview) (fact, meter) {
	var used, free uint64
	for i := range o.Servers {
		if s := &o.Servers[i]; s.Role == wire.RoleVolume && s.DownSince == 0 {
			used += s.Bytes
			for _, d := range s.Disks {
				free += d.SpareBytes
			}
		}
	}
	return fact{"Free space", size(free).Text, size(used).Text + " used by all copies and shards"}, meter{used, used + free}
}

// A meter is a bar below the first fact of a page.
type meter struct{ Value, Max uint64 }

func bucketFacts(counted *census) []fact {
	if counted == nil || !counted.listed {
		note := "They are being counted."
		if counted != nil {
			note = "The console can't count them now: see Buckets."
		}
		return []fact{{"Buckets", "–", note}, {"Objects", "–", ""}}
	}
	var sum bucketSize
	for _, b := range counted.buckets {
		sum.Objects, sum.Bytes, sum.More = sum.Objects+b.Objects, sum.Bytes+b.Bytes, sum.More || b.More
	}
	buckets := bucketSize{More: len(counted.buckets) >= maxEntries}
	sum.More = sum.More || buckets.More
	var unlisted bucketSize
	for _, u := range counted.unlisted {
		unlisted.Bytes, unlisted.More = unlisted.Bytes+u.OldVersionBytes+u.UploadBytes, unlisted.More || u.More
	}
	bytes := sum.qualify(size(sum.Bytes)).Text
	if unlisted.Bytes > 0 {
		bytes += ", and " + unlisted.qualify(size(unlisted.Bytes)).Text + " in old versions and open uploads"
	}
	return []fact{{"Buckets", buckets.qualify(number(len(counted.buckets))).Text, ""}, {"Objects", sum.qualify(number(sum.Objects)).Text, bytes}}
}

// A margin is how many machines may fail, and which part of the cluster sets that limit.
type margin struct {
	machines int
	reason   string
}

// marginOf returns the number of machines that may fail at once, whichever they are, while all data stays readable.
func marginOf(masters *client.ClusterStatus, o *wire.Overview, volumes []client.Volume, stores []wire.StoreStatus) margin {
	var all []margin
	for i := range volumes {
		if len(volumes[i].Shards()) > 0 {
			all = append(all, shardMargin(volumes[i].Erasure))
		}
	}
	all = append(all, dataMargin(o, volumes), masterMargin(masters))
	for _, s := range stores {
		if len(s.UsedBy) == 0 || s.Copies == 0 { // the copies of an external database are not known
			continue
		}
		m := margin{(s.Copies - 1) / 2, "The metadata is on " + several(s.Copies, "machine") + ", and needs a majority."}
		if s.Copies == 1 {
			m.reason = "The metadata has one copy."
		} else if s.Degraded != "" {
			m = margin{max(m.machines-1, 0), "A copy of the metadata is missing or behind."}
		}
		all = append(all, m)
	}
	return slices.MinFunc(all, func(a, b margin) int { return a.machines - b.machines })
}

func masterMargin(masters *client.ClusterStatus) margin {
	voters, up, on := 0, 0, map[string]int{}
	for _, m := range masters.Members {
		if m.Voter {
			if voters++; m.MissingSeconds == 0 && m.Trouble == "" {
				up++
				on[machineOf(m.Address)]++
			}
		}
	}
	m := margin{reason: fmt.Sprintf("%d of %s up. The cluster needs a majority.", up, several(voters, "master"))}
	for _, lost := range slices.Backward(slices.Sorted(maps.Values(on))) { // the worst machine first
		if up -= lost; up <= voters/2 {
			break
		}
		m.machines++
	}
	return m
}

func dataMargin(o *wire.Overview, volumes []client.Volume) margin {
	fresh, _ := blob.ParsePlacement(o.DefaultReplication) // one copy if it can't be read
	machines := map[string]bool{}
	for _, address := range o.Running(wire.RoleVolume) {
		machines[machineOf(address)] = true
	}
	copies := len(machines)
	hasData := false
	for i := range volumes {
		v := &volumes[i]
		if len(v.Copies) > 0 && v.Copies[0].FileCount == 0 {
			continue
		}
		clear(machines)
		for _, c := range v.Copies {
			if !c.Stray {
				machines[machineOf(c.Server)] = true
			}
		}
		copies, hasData = min(copies, len(machines)), true
	}
	if !hasData {
		copies = min(copies, fresh.Copies())
	}
	switch {
	case o.OneCopy.Blobs > 0 || copies == 1: // the list of volumes may be cut short
		return margin{0, "Some data is on one machine only."}
	case copies == 0:
		return margin{0, "Some data has no copy that is up."}
	case o.Settling: // a copy that is catching up is listed, but can't replace another copy yet
		return margin{copies - 2, "A copy of some data is missing or behind."}
	}
	return margin{copies - 1, "All data is on at least " + several(copies, "machine") + "."}
}

func (v *clusterVisit) marginFact(masters *client.ClusterStatus, o *wire.Overview) fact {
	const name = "Machines that may fail"
	volumes, err := v.volumes.get(v.asking)
	stores, storesErr := v.cfg.Client.Stores(v.asking)
	if err != nil || storesErr != nil {
		return fact{name, "–", "The leader has not reported the copies."}
	}
	m := marginOf(masters, o, volumes, stores.Stores)
	return fact{name, number(m.machines).Text, m.reason}
}

func duration(d time.Duration) string {
	if d == 0 {
		return "–"
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", d.Seconds()*1000), ".0") + " ms"
}

// trafficCharts draws the rates that were measured while somebody looked.
func trafficCharts(rates []traffic.Rate) []chart {
	perSecond := func(n float64) cell {
		if n >= 10 || n == 0 {
			return number(uint64(n + 0.5))
		}
		return cell{Text: fmt.Sprintf("%.1f", n), order: n}
	}
	bytes := func(r traffic.Rate, n float64) cell {
		if !r.HasBytes && r.Requests > 0 {
			return cell{Text: "–"}
		}
		return size(uint64(n))
	}
	line := func(name, note string, value func(traffic.Rate) cell) chart {
		c := chart{Name: name, Now: "–", Note: note}
		var all []point
		for _, r := range rates {
			c.Now, all = value(r).Text, append(all, point{r.At.UnixMilli(), value(r).order})
		}
		c.Points = polyline(all)
		return c
	}
	latency := "99th percentile"
	if len(rates) > 0 && rates[len(rates)-1].Median > 0 {
		latency += "; median " + duration(rates[len(rates)-1].Median)
	}
	return []chart{
		line("Requests per second", "", func(r traffic.Rate) cell { return perSecond(r.Requests) }),
		line("Upload per second", "", func(r traffic.Rate) cell { return bytes(r, r.BytesIn) }),
		line("Download per second", "", func(r traffic.Rate) cell { return bytes(r, r.BytesOut) }),
		line("Errors per second", "status 5xx", func(r traffic.Rate) cell { return perSecond(r.Errors) }),
		line("Latency", latency, func(r traffic.Rate) cell { return cell{Text: duration(r.P99), order: r.P99.Seconds()} }),
	}
}
