package group

import "github.com/prometheus/client_golang/prometheus"

var (
	leaderDesc   = prometheus.NewDesc("weed_metadata_leader", "1 if this member leads the group that keeps the metadata.", nil, nil)
	positionDesc = prometheus.NewDesc("weed_metadata_commits", "The number of the last commit that this member has applied.", nil, nil)
	votesDesc    = prometheus.NewDesc("weed_metadata_member_votes", "1 if a member of the group responds, votes and makes progress, as this member sees it.", []string{"member"}, nil)
	healthyDesc  = prometheus.NewDesc("weed_metadata_healthy", "0 while this member's copy is damaged or makes no progress, or its disk hangs, is full or fails.", nil, nil)
	repairsDesc  = prometheus.NewDesc("weed_metadata_repairs_total", "How often this member has replaced its damaged copy.", nil, nil)
)

// Describe implements prometheus.Collector.
func (m *Member) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{leaderDesc, positionDesc, votesDesc, healthyDesc, repairsDesc} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (m *Member) Collect(to chan<- prometheus.Metric) {
	flag := func(d *prometheus.Desc, is bool, labels ...string) {
		value := 0.0
		if is {
			value = 1
		}
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	r := m.replica.Load()
	flag(leaderDesc, r.raft.IsLeader())
	flag(healthyDesc, r.isHealthy())
	for _, other := range r.raft.Members() {
		flag(votesDesc, counts(other), other.ID)
	}
	to <- prometheus.MustNewConstMetric(positionDesc, prometheus.GaugeValue, float64(r.machine.Position()))
	to <- prometheus.MustNewConstMetric(repairsDesc, prometheus.CounterValue, float64(m.repairs.Load()))
}
