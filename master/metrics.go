package master

import (
	"errors"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"weed/internal/wire"
	"weed/master/internal/leadership"
	"weed/master/internal/node"
	"weed/master/internal/redundancy"
	"weed/topology"
)

// newMetrics registers what /metrics shows of a master, and returns the counters among that.
func newMetrics(registry *prometheus.Registry, ls *leadership.Watcher, n *node.Node) (node.Counters, error) {
	backups := &n.Backups
	var errs []error
	add := func(c prometheus.Collector) { errs = append(errs, registry.Register(c)) }
	counter := func(name, help string) prometheus.Counter {
		c := prometheus.NewCounter(prometheus.CounterOpts{Name: "weed_master_" + name, Help: help})
		add(c)
		return c
	}
	gauge := func(name, help string, value func() float64) {
		add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "weed_master_" + name, Help: help}, value))
	}
	sum := func(name, help string, field func(topology.Counts) int) {
		gauge(name, help, func() float64 {
			if t := ls.Latest(); t != nil {
				return float64(field(t.Term.Tree.Counts()))
			}
			return 0
		})
	}
	gauge("leading", "1 while this master leads, else 0.", func() float64 {
		if ls.Latest() != nil {
			return 1
		}
		return 0
	})
	sum("servers", "Volume servers that report to this leader.", func(c topology.Counts) int { return c.Servers })
	gauge("down_servers", "Volume servers that are down and have copies of volumes that were not re-created elsewhere.", func() float64 {
		if t := ls.Latest(); t != nil {
			return float64(len(t.Registry.Down()))
		}
		return 0
	})
	gauge("broken_disks", "Disks that are read-only, have failed or are missing. Without a leader, each master counts its own.", func() (broken float64) {
		t := ls.Latest()
		if t == nil {
			if _, led := n.Store.Leader(); !led && n.Store.DiskIsBroken() {
				return 1
			}
			return 0
		}
		t.Term.Tree.WalkServers(func(s topology.ServerStatus) { broken += float64(len(topology.BrokenDisks(s.Disks))) })
		for _, d := range t.Registry.StateDisks.List(t.Term.Now(), t.Term.Cfg.Pulse) {
			if d.IsBroken() {
				broken++
			}
		}
		return broken
	})
	sum("volumes", "Volumes that are known to this leader.", func(c topology.Counts) int { return c.Volumes })
	sum("volume_copies", "Copies of volumes that are known to this leader.", func(c topology.Counts) int { return c.Copies })
	sum("slots", "Volume slots of all servers.", func(c topology.Counts) int { return c.Max })
	sum("free_slots", "Volume slots that are free.", func(c topology.Counts) int { return c.Free })
	add(outlookMetrics{ls})
	for trouble, name := range topology.Troubles {
		add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "weed_master_troubled_volumes",
			Help:        "Degraded volumes. Volumes that are away or unsynced can't be read.",
			ConstLabels: prometheus.Labels{"trouble": name}}, func() float64 {
			if t := ls.Latest(); t != nil {
				return float64(t.Term.Tree.CountTroubles()[trouble])
			}
			return 0
		}))
	}
	for _, kind := range []string{wire.StoreMissing, wire.StoreDifferent, wire.StoreShared, wire.StoreOneCopy, wire.StoreDegraded} {
		add(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "weed_master_store_warning",
			Help:        "1 while this leader has a warning of this kind about metadata stores, else 0.",
			ConstLabels: prometheus.Labels{"kind": kind}}, func() float64 {
			if t := ls.Latest(); t != nil && slices.ContainsFunc(t.Stores.Warnings(), func(w wire.StoreWarning) bool { return w.Kind == kind }) {
				return 1
			}
			return 0
		}))
	}
	gauge("backup_timestamp_seconds", "Unix time of the last good point of a backup, 0 if there is none.", func() float64 { return float64(backups.Status().Time) })
	gauge("backup_interval_seconds", "Expected time between two backups, 0 if none was tried.", func() float64 { return float64(backups.Status().IntervalSeconds) })
	s := node.Counters{
		Assigned:   counter("assigned_fids_total", "Fids handed out."),
		Refused:    counter("refused_assigns_total", "Assigns that failed."),
		Submitted:  counter("submitted_blobs_total", "Blobs stored by way of /submit."),
		Grown:      counter("made_volumes_total", "Volumes created."),
		Heartbeats: counter("heartbeats_total", "Heartbeats received from volume servers."),
		Reports:    counter("full_heartbeats_total", "Heartbeats that listed all volumes of a server."),
		ReadBytes:  counter("heartbeat_bytes_total", "Bytes of heartbeats that were decoded."),
	}
	return s, errors.Join(errs...)
}

// outlookMetrics shows the figures of the planner, which one pass over its outlooks gives.
type outlookMetrics struct{ ls *leadership.Watcher }

func (m outlookMetrics) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, out) }

func (m outlookMetrics) Collect(out chan<- prometheus.Metric) {
	var s redundancy.Summary
	coded := 0
	if t := m.ls.Latest(); t != nil {
		s, coded = t.Redundancy.Summary(), t.Redundancy.CountCoded()
	}
	gauge := func(name, help string, value int) {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc("weed_master_"+name, help, nil, nil), prometheus.GaugeValue, float64(value))
	}
	gauge("copyings", "Copies of volumes that are being created or are catching up.", len(s.Transfers))
	gauge("coded_volumes", "Volumes that have shards.", coded)
	gauge("missing_shards", "Shards that are missing, damaged, or on a server that is down.", s.MissingShards)
	gauge("unreadable_coded_volumes", "Volumes that have too few shards, so that some of their blobs can't be read.", s.Unreadable)
	gauge("orphans_with_records", "Volumes that lack acknowledged records which an orphan replica has.", s.Behind)
}
