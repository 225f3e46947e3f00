package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"weed/internal/blob"
	"weed/internal/wire"
)

// Complaint is a reason that some volumes share.
type Complaint struct {
	wire.Diagnosis
	Volumes int             `json:"volumes"`
	First   []blob.VolumeID `json:"first"` // the first few of these volumes
	Pulses  int             `json:"-"`     // heartbeat intervals for which the oldest case has lasted
}

const (
	maxComplaints = 50 // further volumes join a complaint of their kind
	maxNamed      = 10 // volumes named in one complaint
	// patientPulses is the number of heartbeat intervals for which a volume may be degraded before that is reported.
	// Most volumes recover by then. A volume without any files is reported at once.
	patientPulses = 2
)

// complaints are the reasons why volumes have been degraded for longer than patientPulses.
type complaints struct {
	now atomic.Pointer[[]Complaint]
	// Owned by noteTroubles.
	since  map[blob.VolumeID]int // heartbeat intervals for which each volume has been degraded
	logged map[string]bool
}

// A tally has complaints by their reasons.
type tally map[string]*Complaint

// of returns the complaint that counts a volume. No volume is left out for lack of space, because it may be the one that can't be read.
func (t tally) of(d wire.Diagnosis) *Complaint {
	if t[d.Reason] == nil && len(t) >= maxComplaints {
		d.Servers, d.Reason = nil, fmt.Sprintf("further volumes have the trouble %q: volume.list shows their reasons", d.Kind)
	}
	if t[d.Reason] == nil {
		t[d.Reason] = &Complaint{Diagnosis: d}
	}
	t[d.Reason].Causes |= d.Causes
	return t[d.Reason]
}

// noteTroubles computes the complaints, and logs the new complaints.
func (h *Controller) noteTroubles() {
	c := &h.complaints
	since := map[blob.VolumeID]int{}
	byReason := tally{}
	for _, id := range h.degraded() {
		since[id] = c.since[id] + 1
		var d wire.Diagnosis
		lasts := since[id] > patientPulses && !h.term.Warming()
		if v, ok := h.term.Machine.Volume(id); ok && (lasts || h.hasNoFiles(v)) {
			d = h.diagnose(v)
		} else if lasts {
			d, _ = h.runner.Sets.Diagnose(id)
		}
		if d.Reason == "" {
			continue // the volume has recovered, or may do so in a moment
		}
		about := byReason.of(d)
		about.Pulses = max(about.Pulses, since[id])
		if about.Volumes++; len(about.First) < maxNamed {
			about.First = append(about.First, id)
		}
	}
	all := []Complaint{}
	logged := map[string]bool{}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		about := byReason[reason]
		all, logged[reason] = append(all, *about), true
		if !c.logged[reason] {
			h.term.Log.Warn("volumes are degraded", "volumes", about.Volumes, "first", about.First, "reason", reason)
		}
	}
	c.since, c.logged = since, logged
	c.now.Store(&all)
}

// Current returns why volumes have been degraded for longer than a moment.
func (h *Controller) Current() []Complaint { return *cmp.Or(h.complaints.now.Load(), new([]Complaint)) }

// AnyDegraded reports whether a volume is degraded now, also if that has not lasted long enough for a complaint.
func (h *Controller) AnyDegraded() bool {
	for _, id := range h.degraded() {
		if v, ok := h.term.Machine.Volume(id); ok && h.ReasonOf(v) != "" {
			return true
		}
	}
	return false
}
