package s3

import (
	"strconv"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics are the figures of /metrics, besides those of the filer below.
type metrics struct {
	requests [5][6]atomic.Uint64 // by method and class of status
}

var methods = [5]string{"get", "head", "put", "post", "delete"}

// count counts an answer. OPTIONS counts as get.
func (m *metrics) count(method string, status int) {
	i := 0
	switch method {
	case "HEAD":
		i = 1
	case "PUT":
		i = 2
	case "POST":
		i = 3
	case "DELETE":
		i = 4
	}
	if class := status / 100; class < len(m.requests[i]) {
		m.requests[i][class].Add(1)
	}
}

var requestsDesc = prometheus.NewDesc("weed_s3_requests_total", "Requests answered, by method and class of status.", []string{"method", "class"}, nil)

func newMetrics(registry *prometheus.Registry) *metrics {
	m := &metrics{}
	registry.MustRegister(m)
	return m
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(ch chan<- *prometheus.Desc) { ch <- requestsDesc }

// Collect implements prometheus.Collector.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	for i := range m.requests {
		for class := range m.requests[i] {
			if n := m.requests[i][class].Load(); n > 0 {
				ch <- prometheus.MustNewConstMetric(requestsDesc, prometheus.CounterValue, float64(n), methods[i], strconv.Itoa(class)+"xx")
			}
		}
	}
}
