package console

import (
	"context"
	"time"

	"weed/console/internal/traffic"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// overviewRest bounds what watch costs the leader of a large cluster: it rests so many times as long as an overview took.
const overviewRest = 2000

// watch measures the traffic and the progress of work while no page is open, until the Console ends.
func (c *Console) watch() {
	var gateways []string
	var due time.Time
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-time.After(traffic.Step):
		}
		ctx, cancel := context.WithTimeout(c.ctx, patience)
		if begun := time.Now(); !begun.Before(due) {
			if o, err := c.overview.get(ctx); err == nil { // without a leader, the known gateways are still measured
				gateways, due = o.Running(wire.RoleGateway), begun.Add(min(overviewRest*time.Since(begun), sampleEvery))
				c.progress.tasksOf(&o)
			}
		}
		cancel()
		c.traffic.Measure(c.ctx, c.gateways, gateways)
	}
}

// A trafficView is the part of the overview about S3 requests.
type trafficView struct {
	Charts []chart
	Note   string
	Switch cell // to the other span of time
}

func (v *clusterVisit) trafficOf(gateways []string) *trafficView {
	v.traffic.Measure(v.asking, v.gateways, gateways)
	view, span := &trafficView{Switch: cell{Text: "Show the last hour", Link: link("", "last", "hour")}}, traffic.Window
	if v.param("last") == "hour" {
		view.Switch, span = cell{Text: "Show the last day", Link: link("")}, time.Hour
	}
	load := v.traffic.Since(time.Now().Add(-span))
	switch {
	case len(gateways) == 0 && len(load.Past) == 0:
		return nil
	case len(gateways) == 0:
		view.Note = "No S3 gateway is running."
	case load.Silent > 0:
		view.Note = "The figures lack " + amount.Of(load.Silent, "gateway") + " that did not respond."
	}
	view.Charts = trafficCharts(load, time.Now())
	return view
}

// A figure takes one value from a rate, and reports whether that value was measured.
type figure func(*traffic.Rate) (float64, bool)

// line has a step for each rate. A slope would show traffic in a minute that had none.
func (f figure) line(rates []traffic.Rate) (line []point) {
	for i := range rates {
		r := &rates[i]
		if value, ok := f(r); ok {
			joined := len(line) > 0 && line[len(line)-1].at.Equal(r.From)
			line = append(line, point{r.From, value, joined}, point{r.To, value, true})
		}
	}
	return line
}

func trafficCharts(load traffic.Load, now time.Time) []chart {
	draw := func(name string, u unit, f figure, badLine []point) chart {
		c := chart{Name: name, Now: "–"}
		if load.Now != nil {
			if value, ok := f(load.Now); ok {
				c.Now = u.text(value)
			}
		}
		if len(load.Past) > 0 {
			c.plot(u, load.Past[0].From, now, f.line(load.Past), badLine)
		}
		return c
	}
	failed := figure(func(r *traffic.Rate) (float64, bool) { return r.Errors, r.Errors > 0 }).line(load.Past)
	requests := draw("Requests per second", inNumbers, func(r *traffic.Rate) (float64, bool) { return r.Requests, true }, failed)
	var failures float64
	for _, r := range load.Past {
		failures += r.Errors * r.To.Sub(r.From).Seconds()
	}
	if failures > 0 {
		requests.Note = "Red: " + amount.Of(uint64(failures+0.5), "server error") + " in this time."
	}
	return []chart{
		requests,
		draw("Upload per second", inBytes, func(r *traffic.Rate) (float64, bool) { return r.BytesIn, r.HasBytes || r.Requests == 0 }, nil),
		draw("Download per second", inBytes, func(r *traffic.Rate) (float64, bool) { return r.BytesOut, r.HasBytes || r.Requests == 0 }, nil),
		draw("Latency of 99%", inMillis, func(r *traffic.Rate) (float64, bool) { return r.P99.Seconds() * 1000, r.P99 > 0 }, nil),
	}
}
