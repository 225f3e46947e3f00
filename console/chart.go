package console

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// The box of a chart, as assets/page.html has it.
const chartWidth, chartHeight = 300, 60

// A chart shows a figure over time. The vertical axis goes from 0 to Top, and the horizontal axis from Begin to End.
type chart struct {
	Name, Now, Note string
	Top, Begin, End string
	Line, BadLine   string // SVG paths. Without a Line there are no axes
}

// A point is a measured value.
type point struct {
	at     time.Time
	value  float64
	joined bool // the time since the previous point was measured, too
}

// A unit says how the values of a chart are written.
type unit struct {
	text func(float64) string
	step float64 // between two prefixes, such as KiB and MiB
}

var (
	inBytes   = unit{func(n float64) string { return size(uint64(n)).Text }, 1024}
	inNumbers = unit{decimal, 1000}
	inMillis  = unit{func(n float64) string { return decimal(n) + " ms" }, 1000}
)

// decimal keeps two digits of a small number, so that one error in a minute is not shown as 0.
func decimal(n float64) string {
	if n >= 10 {
		return number(uint64(n + 0.5)).Text
	}
	return fmt.Sprintf("%.2g", n)
}

// roundUp returns a round number for the top of an axis. The number is at least 1.
func (u unit) roundUp(n float64) float64 {
	for scale := 1.0; ; scale *= u.step {
		for _, round := range []float64{1, 2, 5, 10, 20, 50, 100, 200, 500} {
			if top := round * scale; top >= n || math.IsInf(top, 1) {
				return top
			}
		}
	}
}

// plot draws the time from begin to end. The values of badLine are a part of the values of line.
func (c *chart) plot(u unit, begin, end time.Time, line, badLine []point) {
	if len(line) == 0 || !begin.Before(end) {
		return
	}
	var top float64
	for _, p := range line {
		top = max(top, p.value)
	}
	top = u.roundUp(top)
	c.Top, c.Line, c.BadLine = strings.Replace(u.text(top), ".0 ", " ", 1), pathOf(line, begin, end, top), pathOf(badLine, begin, end, top)
	first, last := "15:04", "15:04 UTC"
	if span := end.Sub(begin); span < 2*time.Minute {
		first, last = time.TimeOnly, time.TimeOnly
	} else if span > day/2 {
		first = "Mon 15:04"
	}
	c.Begin, c.End = begin.UTC().Format(first), end.UTC().Format(last)
}

func pathOf(line []point, begin, end time.Time, top float64) string {
	var path strings.Builder
	previous := ""
	for i, p := range line {
		x := chartWidth * max(p.at.Sub(begin).Seconds(), 0) / end.Sub(begin).Seconds()
		at := fmt.Sprintf("%.0f,%.0f", x, chartHeight*(1-p.value/top))
		if i == 0 || !p.joined {
			path.WriteString("M" + at + "h0") // a lone point becomes a dot
		} else if at != previous {
			path.WriteString("L" + at)
		}
		previous = at
	}
	return path.String()
}
