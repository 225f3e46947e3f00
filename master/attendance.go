package master

import (
	"github.com/prometheus/client_golang/prometheus"

	"weed/master/internal/leadership"
	"weed/raftstore"
)

// attendance is what /metrics shows of the masters of the cluster, as the one knows them that is asked.
type attendance struct{ store *raftstore.Store }

var (
	missingDesc = prometheus.NewDesc("weed_master_member_missing_seconds",
		"For how long this master has missed a master, or has seen it with a bad disk or without progress; otherwise 0.", []string{"master"}, nil)
	votesDesc = prometheus.NewDesc("weed_master_member_votes",
		"1 for a master that votes, 0 for one that only follows.", []string{"master"}, nil)
)

// Describe sends the descriptions of the metrics.
func (a attendance) Describe(to chan<- *prometheus.Desc) {
	to <- missingDesc
	to <- votesDesc
}

// Collect sends the metrics of each master.
func (a attendance) Collect(to chan<- prometheus.Metric) {
	for _, m := range leadership.ReportMembers(a.store) {
		votes := 0.0
		if m.Voter {
			votes = 1
		}
		to <- prometheus.MustNewConstMetric(missingDesc, prometheus.GaugeValue, float64(max(m.MissingSeconds, m.TroubleSeconds)), m.Address)
		to <- prometheus.MustNewConstMetric(votesDesc, prometheus.GaugeValue, votes, m.Address)
	}
}
