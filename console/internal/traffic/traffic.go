// Package traffic computes the load of the S3 gateways from their metrics.
package traffic

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/encoding/protodelim"
)

const (
	// minInterval keeps many open pages from asking the gateways more often than one page does.
	minInterval = 1500 * time.Millisecond
	// Window is how long rates are kept.
	Window = 24 * time.Hour
	// Step is the time that one kept rate covers at least. The owner of a Meter measures that often.
	Step = time.Minute
	// maxInterval is the longest time between two readings that counts as measured.
	maxInterval     = 2 * Step
	scrapeTimeout   = time.Second
	maxMetricsBytes = 16 << 20
)

// A Rate is the load between two readings, per second.
type Rate struct {
	From, To                            time.Time
	Requests, Errors, BytesIn, BytesOut float64
	// HasBytes is false if a gateway hides its bytes. It shows them only to holders of the secret, because they name buckets.
	HasBytes bool
	// P99 is an upper bound of the time until a response begins; 0 without requests.
	P99 time.Duration
}

// counters are the totals of one gateway since its start.
type counters struct {
	requests, errors, bytesIn, bytesOut float64
	hasBytes                            bool
	within                              map[float64]float64 // requests that took at most so many seconds
}

// An interval is what all gateways have counted between two readings.
type interval struct {
	from, to time.Time
	counters
}

func newInterval(from time.Time) interval {
	return interval{from, from, counters{within: map[float64]float64{}}}
}

// extend adds what one gateway has counted until a reading.
func (i *interval) extend(to time.Time, before, after *counters) {
	i.to, i.hasBytes = to, i.hasBytes || after.hasBytes
	i.requests += after.requests - before.requests
	i.errors += max(after.errors-before.errors, 0)
	i.bytesIn += max(after.bytesIn-before.bytesIn, 0)
	i.bytesOut += max(after.bytesOut-before.bytesOut, 0)
	for bound, n := range after.within {
		i.within[bound] += n - before.within[bound]
	}
}

func (i *interval) isEmpty() bool { return !i.to.After(i.from) }

func (i *interval) rate() Rate {
	seconds := i.to.Sub(i.from).Seconds()
	r := Rate{From: i.from, To: i.to, Requests: i.requests / seconds, Errors: i.errors / seconds,
		BytesIn: i.bytesIn / seconds, BytesOut: i.bytesOut / seconds, HasBytes: i.hasBytes}
	if i.requests > 0 && i.within[math.Inf(1)] > 0 { // gateways up to 0.6.0 also time health checks, and these readings
		r.P99 = quantile(i.within, 0.99)
	}
	return r
}

// A Meter keeps the rates of the last Window. The zero value is ready.
type Meter struct {
	mu     sync.Mutex
	at     time.Time
	last   map[string]*counters // by address
	silent int
	latest interval // between the last two readings
	open   interval // grows until it covers a Step, so that an open page needs no more memory
	past   []Rate
}

// maxPast bounds the rates if gaps keep cutting them short.
const maxPast = 2 * int(Window/Step)

// Load is what a Meter has measured.
type Load struct {
	Now    *Rate  // nil if the last two readings could not be compared
	Past   []Rate // the oldest first. A time that no rate covers was not measured
	Silent int    // the gateways that the last reading lacks
}

// Measure reads the gateways. A gateway that does not respond is left out.
func (m *Meter) Measure(ctx context.Context, transport http.RoundTripper, addresses []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if now := time.Now(); now.Sub(m.at) >= minInterval {
		m.add(now, scrapeAll(ctx, transport, addresses))
		m.silent = len(addresses) - len(m.last)
	}
}

// Since returns the load after a time.
func (m *Meter) Since(begin time.Time) Load {
	m.mu.Lock()
	defer m.mu.Unlock()
	load := Load{Past: slices.Clone(m.past), Silent: m.silent}
	if !m.latest.isEmpty() {
		load.Now, load.Past = new(m.latest.rate()), append(load.Past, m.open.rate())
	}
	load.Past = slices.DeleteFunc(load.Past, func(r Rate) bool { return !r.To.After(begin) })
	return load
}

func (m *Meter) add(now time.Time, current map[string]*counters) {
	m.latest = newInterval(m.at)
	for address, c := range current {
		before := m.last[address]
		isNew := before == nil || c.requests < before.requests || c.within[math.Inf(1)] < before.within[math.Inf(1)] // or has restarted
		if !isNew && now.Sub(m.at) <= maxInterval {
			m.latest.extend(now, before, c)
		}
	}
	switch {
	case m.latest.isEmpty(): // a gap
		m.reopen(now)
	case m.open.to.Sub(m.open.from) >= Step:
		m.reopen(m.at)
		fallthrough
	default:
		m.open.extend(now, &counters{}, &m.latest.counters)
	}
	m.at, m.last = now, current
}

// reopen keeps the rate of the open interval, and begins the next interval.
func (m *Meter) reopen(from time.Time) {
	if !m.open.isEmpty() {
		m.past = append(m.past, m.open.rate())
	}
	for len(m.past) > maxPast || len(m.past) > 0 && from.Sub(m.past[0].To) > Window {
		m.past = m.past[1:]
	}
	m.open = newInterval(from)
}

// quantile returns the lowest bound that covers a share of the requests, or else the highest finite bound.
func quantile(within map[float64]float64, share float64) (d time.Duration) {
	for _, bound := range slices.Sorted(maps.Keys(within)) {
		if math.IsInf(bound, 1) {
			break
		}
		if d = time.Duration(bound * float64(time.Second)); within[bound] >= share*within[math.Inf(1)] {
			break
		}
	}
	return d
}

func scrapeAll(ctx context.Context, transport http.RoundTripper, addresses []string) map[string]*counters {
	ctx, cancel := context.WithTimeout(ctx, scrapeTimeout)
	defer cancel()
	found := make([]*counters, len(addresses))
	var group sync.WaitGroup
	for i, address := range addresses {
		group.Go(func() { found[i], _ = scrape(ctx, transport, address) }) // the overview reports servers that are down
	}
	group.Wait()
	all := map[string]*counters{}
	for i, c := range found {
		if c != nil {
			all[addresses[i]] = c
		}
	}
	return all
}

func scrape(ctx context.Context, transport http.RoundTripper, address string) (*counters, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/metrics", http.NoBody)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited")
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("metrics of %s: %s", address, response.Status)
	}
	c, body := &counters{within: map[float64]float64{}}, bufio.NewReader(io.LimitReader(response.Body, maxMetricsBytes))
	for {
		var family dto.MetricFamily
		if err := protodelim.UnmarshalFrom(body, &family); errors.Is(err, io.EOF) {
			return c, nil
		} else if err != nil {
			return nil, err
		}
		for _, metric := range family.Metric {
			c.add(family.GetName(), metric)
		}
	}
}

func (c *counters) add(name string, m *dto.Metric) {
	has := func(label, value string) bool {
		return slices.ContainsFunc(m.Label, func(l *dto.LabelPair) bool { return l.GetName() == label && l.GetValue() == value })
	}
	switch n := m.GetCounter().GetValue(); {
	case name == "weed_s3_requests_total":
		if c.requests += n; has("class", "5xx") {
			c.errors += n
		}
	case name == "weed_s3_bucket_bytes_total" && has("direction", "in"):
		c.bytesIn, c.hasBytes = c.bytesIn+n, true
	case name == "weed_s3_bucket_bytes_total":
		c.bytesOut += n
	case name == "weed_request_seconds" && has("server", "s3"):
		c.within[math.Inf(1)] += float64(m.GetHistogram().GetSampleCount())
		for _, b := range m.GetHistogram().GetBucket() {
			c.within[b.GetUpperBound()] += float64(b.GetCumulativeCount())
		}
	}
}
