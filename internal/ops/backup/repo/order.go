package repo

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"weed/internal/cluster/trustedtime"
)

// The time of a point comes from a clock, which may have been wrong. So the time in the id of a run never falls: a run takes an id after
// all that the target has. Points are ordered by the later of their two times. With good clocks, that is always the time of the point.

const (
	runTimeLayout = "20060102T150405Z"
	// lastYear keeps a forged name from pushing the ids out of their format.
	lastYear = 9000
)

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func (e *Entry) runTime() time.Time {
	t, _ := time.Parse(runTimeLayout, e.Run[:len(runTimeLayout)]) // an impossible date comes first
	return t
}

func (e *Entry) rank() time.Time { return later(e.Time, e.runTime()) }

func byTime(a, b Entry) int { return a.Time.Compare(b.Time) }

func byRank(a, b Entry) int { return cmp.Or(a.rank().Compare(b.rank()), byTime(a, b)) }

// byWriting orders points and drafts by their last write. The files of a directory have the times of a wrong clock, too.
func byWriting(a, b Entry) int {
	return cmp.Or(later(a.modified, a.runTime()).Compare(later(b.modified, b.runTime())), byTime(a, b))
}

// nextRunTime returns the time for the id of a run that begins now.
func nextRunTime(all []Entry, now time.Time) time.Time {
	next := now
	for i := range all {
		if last := later(all[i].rank(), all[i].modified); all[i].rank().After(now) && last.Year() < lastYear {
			next = later(next, last.Add(time.Second))
		}
	}
	return next
}

// upTo returns the points that are not dated after a time. The point for a restore to that time comes last. points are in the order of Points.
func upTo(points []Entry, at time.Time) []Entry {
	// The order of saving decides, because the date of a point that ran ahead passes one day. But every point can be chosen by its exact date,
	// and a point of 1970 may have been saved at any time.
	fit := func(e Entry) int {
		switch {
		case e.Time.Equal(at):
			return 1
		case trustedtime.IsUnset(e.Time):
			return -1
		}
		return 0
	}
	points = slices.DeleteFunc(slices.Clone(points), func(e Entry) bool { return e.Time.After(at) })
	slices.SortStableFunc(points, func(a, b Entry) int { return fit(a) - fit(b) })
	return points
}

// checkLatest refuses to take a point of the future for the latest point. Releases up to 0.6.0 don't keep the order of runs, so they may have
// saved other points after it. If all points are in the future, this machine has the wrong clock.
func checkLatest(points []Entry, now time.Time) error {
	last := points[len(points)-1]
	for _, e := range slices.Backward(points) {
		switch {
		case e.Time.After(now.Add(trustedtime.MaxSkew)):
		case e.Run == last.Run:
			return nil
		default:
			return fmt.Errorf("the point %s is dated in the future, so a clock was or is wrong, and that point may be outdated: "+
				"give -at=%[1]s for that point, or -at=%s for the latest point of the past", last.Time.Format(TimeLayout), e.Time.Format(TimeLayout))
		}
	}
	return nil
}
