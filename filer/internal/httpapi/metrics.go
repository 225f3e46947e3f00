package httpapi

import (
	"net/http"
	"strconv"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics are the figures of /metrics.
type metrics struct {
	api      *Server
	requests [5][6]atomic.Uint64 // by method and class of status
}

var methodNames = [5]string{"get", "put", "post", "delete", "other"}

func (m *metrics) count(method string, status int) {
	i := len(methodNames) - 1
	switch method {
	case http.MethodGet, http.MethodHead:
		i = 0
	case http.MethodPut:
		i = 1
	case http.MethodPost:
		i = 2
	case http.MethodDelete:
		i = 3
	}
	if class := status / 100; class < len(m.requests[i]) {
		m.requests[i][class].Add(1)
	}
}

var (
	requestsDesc = prometheus.NewDesc("weed_filer_requests_total", "Requests served, by method and class of status.", []string{"method", "class"}, nil)
	putBytesDesc = prometheus.NewDesc("weed_filer_put_bytes_total", "Bytes of content that were stored.", nil, nil)
	getBytesDesc = prometheus.NewDesc("weed_filer_get_bytes_total", "Bytes of content that were sent.", nil, nil)
	deletedDesc  = prometheus.NewDesc("weed_filer_chunks_deleted_total", "Chunks that were deleted.", nil, nil)
	waitingDesc  = prometheus.NewDesc("weed_filer_chunks_to_delete", "Chunks that the last pass could not delete.", nil, nil)
	expiredDesc  = prometheus.NewDesc("weed_filer_expired_total", "Entries that were removed because they expired.", nil, nil)
	damagedDesc  = prometheus.NewDesc("weed_filer_store_damaged", "1 if the store has found damage in its own data, otherwise 0.", nil, nil)
	sweptDesc    = prometheus.NewDesc("weed_filer_swept_total", "Entries of removed directories that were cleaned up.", nil, nil)
)

// Describe implements prometheus.Collector.
func (m *metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{requestsDesc, putBytesDesc, getBytesDesc, deletedDesc, waitingDesc, sweptDesc, expiredDesc, damagedDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	for i := range m.requests {
		for class := range m.requests[i] {
			if n := m.requests[i][class].Load(); n > 0 || class == 5 { // always export 5xx: rate() misses the first errors of a series that starts with them
				ch <- prometheus.MustNewConstMetric(requestsDesc, prometheus.CounterValue, float64(n), methodNames[i], strconv.Itoa(class)+"xx")
			}
		}
	}
	now := m.api.Chunks.Stats()
	counter := func(d *prometheus.Desc, v float64) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v)
	}
	counter(putBytesDesc, float64(now.PutBytes))
	counter(getBytesDesc, float64(now.GetBytes))
	counter(deletedDesc, float64(now.Deleted))
	counter(expiredDesc, float64(m.api.Files.Expired()))
	counter(sweptDesc, float64(now.Swept))
	ch <- prometheus.MustNewConstMetric(waitingDesc, prometheus.GaugeValue, float64(now.Waiting))
	damaged := 0.0
	if s := m.api.can.Checker; s != nil && s.Damage() != nil {
		damaged = 1
	}
	ch <- prometheus.MustNewConstMetric(damagedDesc, prometheus.GaugeValue, damaged)
}
