package s3

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/security/auth"
)

// scrapeHandler returns the handler of /metrics. In an open cluster everybody may read metrics, but this port faces strangers there,
// too. So the metrics that name buckets need a key.
func scrapeHandler(g *httpx.Guard, all prometheus.Gatherer) fasthttp.RequestHandler {
	whole := httpx.Std(promhttp.HandlerFor(all, promhttp.HandlerOpts{}))
	nameless := httpx.Std(promhttp.HandlerFor(prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := all.Gather()
		return slices.DeleteFunc(families, namesBuckets), err
	}), promhttp.HandlerOpts{}))
	return func(ctx *fasthttp.RequestCtx) {
		switch {
		case !g.Demand(ctx, auth.Monitor):
		case g.Closed() || g.Caller(ctx).May(auth.Monitor, ""):
			whole(ctx)
		default:
			nameless(ctx)
		}
	}
}

func namesBuckets(family *dto.MetricFamily) bool {
	return slices.ContainsFunc(family.Metric, func(m *dto.Metric) bool {
		return slices.ContainsFunc(m.Label, func(l *dto.LabelPair) bool { return l.GetName() == "bucket" })
	})
}
