package s3

import (
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/s3/request"
)

// metrics are the figures of /metrics, besides those of the filer below.
type metrics struct {
	requests [5][6]atomic.Uint64 // by method and class of status
	registry *prometheus.Registry
	buckets  sync.Map // *bucketCounts by name
	named    atomic.Int64
}

// maxNamedBuckets bounds those with figures of their own. The others share the name "".
const maxNamedBuckets = 1000

type bucketCounts struct{ requests, in, out atomic.Uint64 }

func (m *metrics) ofBucket(name string) *bucketCounts {
	counts, ok := m.buckets.Load(name)
	if !ok {
		if m.named.Load() >= maxNamedBuckets {
			name = ""
		}
		if counts, ok = m.buckets.LoadOrStore(name, new(bucketCounts)); !ok {
			m.named.Add(1)
		}
	}
	return counts.(*bucketCounts)
}

// count goes by the lengths that are declared: a download has not begun yet.
func (b *bucketCounts) count(ctx *fasthttp.RequestCtx) {
	if b == nil {
		return
	}
	if b.requests.Add(1); ctx.Response.StatusCode() >= 300 || ctx.IsHead() {
		return
	}
	out := ctx.Response.Header.ContentLength()
	if !ctx.Response.IsBodyStream() {
		out = len(ctx.Response.Body())
	}
	b.in.Add(uint64(max(ctx.Request.Header.ContentLength(), 0)))
	b.out.Add(uint64(max(out, 0)))
}

var (
	bucketRequestsDesc = prometheus.NewDesc("weed_s3_bucket_requests_total", "Requests served, by bucket.", []string{"bucket"}, nil)
	bucketBytesDesc    = prometheus.NewDesc("weed_s3_bucket_bytes_total", "Declared bytes of successful requests and their responses.", []string{"bucket", "direction"}, nil)
)

// countTraffic leaves out the listings and settings that the console and the shell read: an open page would look like load.
// Only a connection that has proved the cluster's secret is the store's own. A server error always counts, because an alert watches those.
func (c *exchange) countTraffic() {
	status := c.http.Response.StatusCode()
	if c.Op != request.GetObject && httpx.IsRead(c.http) && status < fasthttp.StatusInternalServerError && httpx.Trusted(c.http) {
		httpx.Untimed(c.http)
		return
	}
	c.server.metrics.count(c.Method, status)
	c.counts.count(c.http)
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

var requestsDesc = prometheus.NewDesc("weed_s3_requests_total", "Requests served, by method and class of status.", []string{"method", "class"}, nil)

func newMetrics(registry *prometheus.Registry) *metrics {
	m := &metrics{registry: registry}
	registry.MustRegister(m)
	return m
}

// Describe implements prometheus.Collector.
func (m *metrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- requestsDesc
	ch <- bucketRequestsDesc
	ch <- bucketBytesDesc
}

// Collect implements prometheus.Collector.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	for key, value := range m.buckets.Range {
		name, b := key.(string), value.(*bucketCounts)
		ch <- prometheus.MustNewConstMetric(bucketRequestsDesc, prometheus.CounterValue, float64(b.requests.Load()), name)
		ch <- prometheus.MustNewConstMetric(bucketBytesDesc, prometheus.CounterValue, float64(b.in.Load()), name, "in")
		ch <- prometheus.MustNewConstMetric(bucketBytesDesc, prometheus.CounterValue, float64(b.out.Load()), name, "out")
	}
	for i := range m.requests {
		for class := range m.requests[i] {
			if n := m.requests[i][class].Load(); n > 0 || class == 5 { // rate() misses the first errors of a series that begins with them
				ch <- prometheus.MustNewConstMetric(requestsDesc, prometheus.CounterValue, float64(n), methods[i], strconv.Itoa(class)+"xx")
			}
		}
	}
}
