package console

import (
	"fmt"
	"strings"
	"time"

	"weed/console/internal/traffic"
	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

// capacityFact counts the space as clients can use it.
func capacityFact(o *wire.Overview) (fact, meter) {
	space := problems.SpaceOf(o)
	return fact{"Free space", size(space.UsableBytes).Text, space.String()}, meter{space.UsedBytes(), space.UsedBytes() + space.UsableBytes}
}

// A meter is a bar below the first fact of a page.
type meter struct{ Value, Max uint64 }

func bucketFacts(counted *census) []fact {
	if counted == nil || !counted.listed {
		note := "They are being counted."
		if counted != nil {
			note = "The console can't count them now: see Buckets."
		}
		return []fact{{"Buckets", "–", note}, {"Objects", "–", ""}}
	}
	var sum bucketSize
	for _, b := range counted.buckets {
		sum.Objects, sum.Bytes, sum.More = sum.Objects+b.Objects, sum.Bytes+b.Bytes, sum.More || b.More
	}
	buckets := bucketSize{More: len(counted.buckets) >= maxEntries}
	sum.More = sum.More || buckets.More
	var unlisted bucketSize
	for _, u := range counted.unlisted {
		unlisted.Bytes, unlisted.More = unlisted.Bytes+u.OldVersionBytes+u.UploadBytes, unlisted.More || u.More
	}
	bytes := sum.qualify(size(sum.Bytes)).Text
	if unlisted.Bytes > 0 {
		bytes += ", and " + unlisted.qualify(size(unlisted.Bytes)).Text + " in old versions and open uploads"
	}
	return []fact{{"Buckets", buckets.qualify(number(len(counted.buckets))).Text, ""}, {"Objects", sum.qualify(number(sum.Objects)).Text, bytes}}
}

func duration(d time.Duration) string {
	if d == 0 {
		return "–"
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", d.Seconds()*1000), ".0") + " ms"
}

// trafficCharts draws the rates that were measured while somebody looked.
func trafficCharts(rates []traffic.Rate) []chart {
	perSecond := func(n float64) cell {
		if n >= 10 || n == 0 {
			return number(uint64(n + 0.5))
		}
		return cell{Text: fmt.Sprintf("%.1f", n), order: n}
	}
	bytes := func(r traffic.Rate, n float64) cell {
		if !r.HasBytes && r.Requests > 0 {
			return cell{Text: "–"}
		}
		return size(uint64(n))
	}
	line := func(name, note string, value func(traffic.Rate) cell) chart {
		c := chart{Name: name, Now: "–", Note: note}
		var all []point
		for _, r := range rates {
			c.Now, all = value(r).Text, append(all, point{r.At.UnixMilli(), value(r).order})
		}
		c.Points = polyline(all)
		return c
	}
	latency := "99th percentile"
	if len(rates) > 0 && rates[len(rates)-1].Median > 0 {
		latency += "; median " + duration(rates[len(rates)-1].Median)
	}
	return []chart{
		line("Requests per second", "", func(r traffic.Rate) cell { return perSecond(r.Requests) }),
		line("Upload per second", "", func(r traffic.Rate) cell { return bytes(r, r.BytesIn) }),
		line("Download per second", "", func(r traffic.Rate) cell { return bytes(r, r.BytesOut) }),
		line("Errors per second", "status 5xx", func(r traffic.Rate) cell { return perSecond(r.Errors) }),
		line("Latency", latency, func(r traffic.Rate) cell { return cell{Text: duration(r.P99), order: r.P99.Seconds()} }),
	}
}
