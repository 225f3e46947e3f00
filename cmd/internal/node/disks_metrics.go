package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"github.com/valyala/fasthttp"
	"google.golang.org/protobuf/encoding/protodelim"

	"weed/cmd/internal/supervisor"
	"weed/internal/http/httpx"
	"weed/internal/wire"
)

const (
	// scrapeTime bounds the wait for a process that hangs. Prometheus waits 10 seconds for the whole page.
	scrapeTime = 4 * time.Second
	// maxScrapeBytes bounds the metrics of one process.
	maxScrapeBytes = 16 << 20
	// ownQuery asks a seat for its own metrics with the label of its disk. Seats move, so only the seat itself knows that disk.
	ownQuery = "own"
)

// A metricSource is one process of a machine with -disks.
type metricSource struct {
	kind       string
	port, disk string // the labels that its metrics get; disk may be ""
	url        string
	optional   bool // it may have ended permanently
}

// machineMetrics serves the metrics of all processes of a machine on one page.
type machineMetrics struct {
	own       metricSource
	all       []metricSource
	guard     *httpx.Guard
	transport http.RoundTripper
	turn      chan struct{} // holds a token while all processes are scraped, which bounds the memory
}

// machineMetrics returns the page of a seat.
func (p *diskPlan) machineMetrics(me *supervisor.Part, transport http.RoundTripper) *machineMetrics {
	source := func(kind string, port int, disk, path string) metricSource {
		return metricSource{kind: kind, port: strconv.Itoa(port), disk: disk, url: "http://" + reachable(p.listen(port)) + path}
	}
	m := &machineMetrics{own: source("master", p.seatPort(me.Seat.Number), p.pathAt(me.Ordinal), "/metrics"), guard: p.guard,
		transport: transport, turn: make(chan struct{}, 1)}
	for seat := range me.Seats {
		s := source("master", p.seatPort(seat), "", wire.PathMachineMetrics+"?"+ownQuery)
		s.optional = seat > 0 && !p.isLone() // a machine that has got peers gives up all seats but the first
		m.all = append(m.all, s)
	}
	for i, path := range p.paths {
		m.all = append(m.all, source("volume", p.flags.volumes.port+i, path, "/metrics"))
	}
	if p.flags.isFiler { // a filer and a gateway in one process show the same metrics
		m.all = append(m.all, source("filer", p.flags.filers.port, "", "/metrics"))
	} else if p.flags.s3.on {
		m.all = append(m.all, source("s3", p.flags.s3.port, "", "/metrics"))
	}
	return m
}

func (m *machineMetrics) serve(ctx *fasthttp.RequestCtx) {
	var page prometheus.Gatherer
	if ctx.QueryArgs().Has(ownQuery) {
		page = prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return m.scrape(m.own) })
	} else {
		select {
		case m.turn <- struct{}{}:
			defer func() { <-m.turn }()
		case <-time.After(scrapeTime + time.Second):
			httpx.Error(ctx, fasthttp.StatusServiceUnavailable, "other scrapes of this machine are running: try again")
			return
		}
		page = m.scrapeAll()
	}
	httpx.Std(promhttp.HandlerFor(page, promhttp.HandlerOpts{}))(ctx)
}

// scrapeAll asks all processes at once. A process that does not respond is missing from the page, and weed_process_up says so.
func (m *machineMetrics) scrapeAll() prometheus.Gatherer {
	up := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "weed_process_up", Help: "1 for a process of this machine that has sent its metrics, else 0."},
		[]string{"kind", "port", "disk"})
	registry := prometheus.NewRegistry()
	registry.MustRegister(up)
	pages := make(prometheus.Gatherers, len(m.all)+1)
	pages[len(m.all)] = registry
	var calls sync.WaitGroup
	for i, source := range m.all {
		calls.Go(func() {
			families, err := m.scrape(source)
			if err == nil {
				up.WithLabelValues(source.kind, source.port, source.disk).Set(1)
			} else if !source.optional {
				up.WithLabelValues(source.kind, source.port, source.disk).Set(0)
			}
			// In an open store everybody may read this page, but a gateway shows the names of buckets only to a key.
			if source.kind == "s3" && !m.guard.Closed() {
				families = slices.DeleteFunc(families, func(f *dto.MetricFamily) bool {
					return slices.ContainsFunc(f.Metric, func(metric *dto.Metric) bool { return hasLabel(metric, "bucket") })
				})
			}
			pages[i] = prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) { return families, nil })
		})
	}
	calls.Wait()
	return pages
}

func hasLabel(m *dto.Metric, name string) bool {
	return slices.ContainsFunc(m.Label, func(l *dto.LabelPair) bool { return l.GetName() == name })
}

// scrape returns the metrics of one process, with its labels.
func (m *machineMetrics) scrape(source metricSource) (families []*dto.MetricFamily, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTime)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, source.url, http.NoBody)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited")
	response, err := m.transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", source.url, response.Status)
	}
	for body := bufio.NewReader(io.LimitReader(response.Body, maxScrapeBytes)); ; {
		family := new(dto.MetricFamily)
		if err := protodelim.UnmarshalFrom(body, family); errors.Is(err, io.EOF) {
			return families, nil
		} else if err != nil {
			return nil, err
		}
		for _, metric := range family.Metric {
			for name, value := range map[string]string{"disk": source.disk, "port": source.port} {
				if value != "" && !hasLabel(metric, name) {
					metric.Label = append(metric.Label, &dto.LabelPair{Name: &name, Value: &value})
				}
			}
		}
		families = append(families, family)
	}
}
