package problems

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/internal/text/amount"
	"weed/internal/wire"
)

func seconds(n int64) string { return amount.Age(time.Duration(n) * time.Second) }

// WorkName returns the name of a kind of background work, as a line begins with it.
func WorkName(kind wire.WorkKind) string { return strings.TrimSuffix(Sentence(string(kind)), ".") }

// Outlook says how fast some background work is, and when it will end.
func Outlook(w wire.Work) string {
	if w.Stuck != "" { // a problem has the reason
		return "It is stuck."
	}
	if w.BytesPerSecond == 0 {
		return "It is waiting, or has only just begun."
	}
	return "At " + amount.Bytes(w.BytesPerSecond) + "/s, it ends in about " + seconds(w.LeftSeconds) + "."
}

// Unverified says for how long the oldest data of a disk has not been verified. It returns "" if that is not known.
func Unverified(s wire.DiskScrub) string {
	switch {
	case s.OldestSeconds == 0:
		return ""
	case s.Late:
		return seconds(s.OldestSeconds) + ", late"
	}
	return seconds(s.OldestSeconds)
}

// ofScrubs has one problem for all disks whose scrub is late, because the disks of a store are mostly late together.
func ofScrubs(o *wire.Overview) []Problem {
	var worst wire.Disk
	server, late := "", 0
	for i := range o.Servers {
		for _, d := range o.Servers[i].Disks {
			if !d.Scrub.Late || d.IsBroken() {
				continue
			}
			if late++; d.Scrub.OldestSeconds >= worst.Scrub.OldestSeconds {
				worst, server = d, o.Servers[i].Address
			}
		}
	}
	if late == 0 {
		return nil
	}
	return []Problem{New(ScrubLate, Fields{"server": server, "dir": worst.Dir, "disks": amount.Of(late, "disk"),
		"deadline": seconds(worst.Scrub.DeadlineSeconds), "age": seconds(worst.Scrub.OldestSeconds), "rate": amount.Bytes(uint64(worst.Scrub.BytesPerSecond))})}
}

// ofWork returns the background work that can't go on.
func ofWork(o *wire.Overview) (all []Problem) {
	for _, w := range o.Work {
		switch f := (Fields{"work": string(w.Kind), "reason": w.Stuck}); {
		case w.Stuck == "":
		case w.Kind == wire.WorkRepair:
			all = append(all, New(RepairStuck, f))
		default:
			all = append(all, New(WorkStuck, f))
		}
	}
	return all
}

// WorkLines describes the work in the background.
func WorkLines(o *wire.Overview) (lines []string) {
	for _, w := range o.Work {
		lines = append(lines, fmt.Sprintf("%s: %s left. %s", WorkName(w.Kind), amount.Bytes(w.LeftBytes), Outlook(w)))
	}
	for _, p := range slices.Concat(ofSurvive(o), ofCopies(o)) {
		if p.Kind == SurviveStuck || p.Kind == ReplicationStuck || p.Kind == ReplicationChanging {
			lines = append(lines, p.What)
		}
	}
	for _, c := range o.Copyings {
		lines = append(lines, fmt.Sprintf("Volume %d: %s", c.Volume, c.Doing))
	}
	return lines
}
