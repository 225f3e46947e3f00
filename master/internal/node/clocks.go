package node

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"weed/internal/cluster/trustedtime"
	"weed/internal/wire"
)

// maxClocks bounds the reports that a leader remembers.
const maxClocks = 16 << 10

// serverName keeps sentences out of the names that status shows.
var serverName = regexp.MustCompile(`^[!-~]{1,300}$`)

// Clocks is the trusted time of a master, and what the master has heard of the servers' clocks while it leads. The time is not in the Raft log:
// a new kind of command would keep a cluster from going back to an earlier release, and a master needs the time before it has a leader.
type Clocks struct {
	*trustedtime.Clock
	cfg *Config

	mu     sync.Mutex
	heard  map[string]heardClock // by server
	pruned time.Time
}

type heardClock struct {
	wire.ClockReport
	at time.Time
}

// OwnReport returns the report of this master. Only masters report a failed save, because other servers get the time from them.
func (c *Clocks) OwnReport(now time.Time) *wire.ClockReport {
	r := c.Report(c.cfg.Address, now)
	r.Unsaved = c.Unsaved()
	return r
}

// Hear takes a server's report to the leader, which may be nil, and returns the time that the server is to follow.
func (c *Clocks) Hear(r *wire.ClockReport, now time.Time) wire.TrustedTime {
	if r == nil || !serverName.MatchString(r.Server) || len(r.Ahead) > wire.MaxClockNames {
		return c.Reading(now)
	}
	// A report alone must not expire data, because anybody may report to an open cluster. So the leader takes no time that is far beyond
	// its own two times, unless its clock knows nothing.
	if time.UnixMilli(r.Trusted.Time).Sub(c.Stamp(now)) <= trustedtime.MaxSkew || trustedtime.IsUnset(now) {
		c.Consider(r.Trusted, now)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.prune(now)
	if delete(c.heard, r.Server); len(c.heard) < maxClocks {
		c.heard[r.Server] = heardClock{*r, now}
	}
	return c.Reading(now)
}

// prune forgets the servers that are silent. c.mu is held.
func (c *Clocks) prune(now time.Time) {
	if interval := max(c.cfg.Pulse, wire.StoreReportInterval); now.Sub(c.pruned).Abs() >= interval {
		c.pruned = now
		maps.DeleteFunc(c.heard, func(_ string, h heardClock) bool { return now.Sub(h.at).Abs() > 3*interval })
	}
}

// Status compares the clocks of the leader and of the running servers with the trusted time.
func (c *Clocks) Status(now time.Time) (s wire.ClockStatus) {
	trusted := c.Trusted(now)
	add := func(r wire.ClockReport) {
		s.Expires, s.Ahead = s.Expires || r.Expires, append(s.Ahead, r.Ahead...)
		if r.Unsaved {
			s.Unsaved = r.Server
		}
		switch {
		case trustedtime.Agree(time.UnixMilli(r.Machine), trusted):
			s.Witness = r.Server
		case len(s.Doubted) == 0:
			s.Trusted, s.Machine, s.Doubted = trusted.UnixMilli(), r.Machine, []string{r.Server}
		case len(s.Doubted) < wire.MaxClockNames:
			s.Doubted = append(s.Doubted, r.Server)
		}
	}
	add(*c.OwnReport(now))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.prune(now)
	for _, server := range slices.Sorted(maps.Keys(c.heard)) {
		add(c.heard[server].ClockReport)
	}
	slices.Sort(s.Ahead)
	s.Ahead = slices.Compact(s.Ahead)
	if s.Ahead = s.Ahead[:min(len(s.Ahead), wire.MaxClockNames)]; len(s.Doubted) == 0 {
		return wire.ClockStatus{Ahead: s.Ahead, Unsaved: s.Unsaved}
	}
	return s
}

// ConfirmDate ends the doubt about the leader's clock. The administrator names today's date, so an old command can't confirm another jump.
// Errors: ErrMalformed, ErrRefused.
func (c *Clocks) ConfirmDate(date string, now time.Time) (changed bool, err error) {
	const anyZone = 26 * time.Hour // from noon in UTC to the ends of that day in all time zones
	day, err := time.Parse(time.DateOnly, date)
	switch s, shown := c.Status(now), now.UTC().Format(time.DateOnly); {
	case err != nil:
		return false, fmt.Errorf("%w date %.40q: give today's date as YYYY-MM-DD", ErrMalformed, date)
	case now.Sub(day.Add(12*time.Hour)).Abs() > anyZone:
		return false, fmt.Errorf("%w: the clock of the leader %s shows %s, not %s: correct that clock, or give today's date", ErrRefused, c.cfg.Address, shown, date)
	case len(s.Doubted) == 0:
		return false, nil
	case s.Witness != "":
		return false, fmt.Errorf("%w: the clocks of %s and %s differ by more than 30 days: correct the wrong clock first", ErrRefused, s.Doubted[0], s.Witness)
	case trustedtime.IsUnset(now) || !c.Confirm(now):
		return false, fmt.Errorf("%w: the date %s can't be right: correct the clock of %s", ErrRefused, shown, c.cfg.Address)
	}
	return true, nil
}
