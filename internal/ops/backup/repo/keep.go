package repo

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Keep says which points stay: for each unit, the last point in so many of the latest periods that have one. The unit "" counts points.
// An empty Keep keeps all.
type Keep map[string]int

var keepRule = regexp.MustCompile(`^([1-9]\d{0,5})([hdwmy]?)$`)

// ParseKeep reads a list such as 7d,4w,12m.
func ParseKeep(text string) (Keep, error) {
	k := Keep{}
	if text == "" {
		return k, nil
	}
	for rule := range strings.SplitSeq(text, ",") {
		m := keepRule.FindStringSubmatch(strings.TrimSpace(rule))
		if m == nil || k[m[2]] != 0 {
			return nil, fmt.Errorf("%q is no rule: give a list like 10,24h,7d,4w,12m,5y, with each unit once. A number alone counts points", rule)
		}
		k[m[2]], _ = strconv.Atoi(m[1]) // it has six digits at most
	}
	return k, nil
}

var periodLayouts = map[string]string{"h": "2006010215", "d": "20060102", "m": "200601", "y": "2006"}

func periodOf(e *Entry, unit string) string {
	switch unit {
	case "":
		return e.Run
	case "w":
		return fmt.Sprint(e.Time.ISOWeek())
	}
	return e.Time.Format(periodLayouts[unit])
}

// surplus returns the points that no rule keeps. points are in the order of Points. The last one always stays.
func (k Keep) surplus(points []Entry, now time.Time) []Entry {
	if len(k) == 0 {
		return nil
	}
	kept := map[string]bool{}
	for unit, count := range k {
		last := ""
		for i := len(points) - 1; i >= 0 && count > 0; i-- {
			// A point of the future must not push the real ones out. Its period is not known, so it stays until later points fill all rules.
			if points[i].Time.After(now) {
				kept[points[i].Run] = true
			} else if period := periodOf(&points[i], unit); period != last {
				kept[points[i].Run], last = true, period
				count--
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(points), func(e Entry) bool { return kept[e.Run] })
}
