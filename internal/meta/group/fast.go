package group

import "time"

const (
	// A leader on a slower disk hands over after firstWait. The wait doubles with each handover, in case the SSD can't keep the office.
	firstWait, longestWait = 2 * time.Second, 10 * time.Minute
	// forgetAfter is how long after a handover the next one counts as the first.
	forgetAfter = time.Hour
)

// preference decides when a leader hands over to a member on an SSD, which serves reads without a seek.
type preference struct {
	heir  string
	since time.Time // that heir has been fit
	wait  time.Duration
	last  time.Time // of the last handover
}

// isDue takes raftstore.Store.FastHeir, and reports whether to hand over to that member now.
func (p *preference) isDue(heir string, now time.Time) bool {
	if heir != p.heir {
		p.heir, p.since = heir, now
	}
	if now.Sub(p.last) > forgetAfter {
		p.wait = firstWait
	}
	if heir == "" || now.Sub(p.since) < p.wait {
		return false
	}
	p.since, p.last, p.wait = now, now, min(2*p.wait, longestWait)
	return true
}
