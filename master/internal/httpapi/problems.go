package httpapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

// isExposed reports whether the store has S3 keys, and its other ports are open to other machines.
func (h statusRoutes) isExposed() bool {
	if g := h.api.cfg.Guard; g == nil || !g.Exposed {
		return false
	}
	// The masters do not know the keys of a gateway's configuration, but no gateway runs without keys.
	return len(h.Term.Machine.S3Keys().Keys) > 0 ||
		slices.ContainsFunc(h.Registry.Fronts.List(h.Term.Now(), h.Term.Cfg.Pulse), func(s wire.ServerOverview) bool { return s.Role == wire.RoleGateway })
}

// checkSafe returns the gravest problem that forbids stopping a machine.
func checkSafe(ctx context.Context, c *client.Client, leader string) error {
	var o wire.Overview
	masters, err := c.MasterStatus(ctx, leader)
	if err == nil {
		err = c.GetJSON(ctx, leader, wire.PathOverview, &o)
	}
	if errors.Is(err, client.ErrNotFound) { // the first release has no overview
		return nil
	} else if err != nil {
		return fmt.Errorf("the leader does not report the cluster's state: %w", err)
	}
	return problems.WhyUnsafe(problems.Of(&masters, &o, time.Now()))
}

// ProblemMetrics counts the problems that the console shows. Only the leader has values above 0.
type ProblemMetrics struct{ API *Server }

var (
	problemsDesc = prometheus.NewDesc("weed_master_problems", "Problems that the console shows. While an unsafe problem lasts, no machine may be stopped.",
		[]string{"weight", "unsafe"}, nil)
	exposedDesc = prometheus.NewDesc("weed_master_exposed", "1 if the store has S3 keys, and other machines can use its other ports without a key.", nil, nil)
)

// Describe implements prometheus.Collector.
func (ProblemMetrics) Describe(out chan<- *prometheus.Desc) {
	out <- problemsDesc
	out <- exposedDesc
}

// Collect implements prometheus.Collector.
func (m ProblemMetrics) Collect(out chan<- prometheus.Metric) {
	var all []problems.Problem
	exposed := 0.0
	if t := m.API.leadership.Leading(); t != nil {
		members, o := m.API.leadership.Members(), statusRoutes{m.API, t}.overview()
		masters := client.ClusterStatus{Leader: t.Term.Cfg.Address}
		for _, member := range members {
			masters.Members = append(masters.Members, client.Member{Address: member.Address, Voter: member.Voter, MissingSeconds: member.MissingSeconds,
				Trouble: member.Trouble, Machine: member.Machine, Foreign: member.Foreign})
		}
		if all = problems.Of(&masters, o, time.Now()); o.Exposed {
			exposed = 1
		}
	}
	out <- prometheus.MustNewConstMetric(exposedDesc, prometheus.GaugeValue, exposed)
	for _, weight := range []problems.Weight{problems.Warning, problems.Error} {
		for _, isUnsafe := range []bool{false, true} {
			n := len(slices.DeleteFunc(slices.Clone(all), func(p problems.Problem) bool { return p.Weight != weight || p.Unsafe != isUnsafe }))
			out <- prometheus.MustNewConstMetric(problemsDesc, prometheus.GaugeValue, float64(n), string(weight), strconv.FormatBool(isUnsafe))
		}
	}
}
