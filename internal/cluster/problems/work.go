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
	if w.BytesPerSecond == 0 && w.Running {
		return "It has only just begun."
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
		f := Fields{"work": string(w.Kind), "reason": w.Stuck}
		if w.StuckVolume != 0 {
			f["volume"] = fmt.Sprint(w.StuckVolume)
		}
		switch {
		case w.Stuck == "":
		case w.Kind == wire.WorkRepair:
			all = append(all, New(RepairStuck, f))
		default:
			all = append(all, New(WorkStuck, f))
		}
	}
	return all
}

// IsRepairing reports whether a repair has begun. The leader also lists a repair that still waits for a server to come back.
func IsRepairing(o *wire.Overview) bool {
	advances := func(w wire.Work) bool { return w.Kind == wire.WorkRepair && (w.Running || w.BytesPerSecond > 0) }
	repairs := func(c wire.Copying) bool { // the rate is known only after a while
		return slices.ContainsFunc(o.Troubles, func(t wire.Trouble) bool { return slices.Contains(t.First, c.Volume) })
	}
	return slices.ContainsFunc(o.Work, advances) || slices.ContainsFunc(o.Copyings, repairs)
}

// withoutRunningRepair removes the advice to start a repair that has begun.
func withoutRunningRepair(all []Problem, o *wire.Overview) []Problem {
	running := "The repair is running."
	for _, w := range o.Work {
		if w.Filling != "" {
			running = "The repair is running, and fills " + diskNames(o, strings.Fields(w.Filling)) + "."
		}
	}
	for i := range all {
		if p := &all[i]; (p.Kind == CopiesMissing || p.Kind == ColumnsMissing) && IsRepairing(o) {
			p.Command, p.Then, p.Details = "", running, "" // the leader's reason has that advice, too
		}
	}
	return all
}

// diskNames names some servers by their disks, where that is clear.
func diskNames(o *wire.Overview, servers []string) string {
	var names []string
	for _, name := range slices.Compact(slices.Sorted(slices.Values(servers))) {
		i := slices.IndexFunc(o.Servers, func(s wire.ServerOverview) bool { return s.Address == name && len(s.Disks) == 1 })
		if i >= 0 {
			name = o.Servers[i].Disks[0].Dir + " on " + hostOf(name)
		}
		names = append(names, inOneLine(name))
	}
	return some(names, ", ")
}

// Progress says where some background work writes, how far it is, and when it will end.
func Progress(o *wire.Overview, w wire.Work) string {
	text := amount.Bytes(w.LeftBytes) + " left"
	if w.Filling != "" {
		text += " for " + diskNames(o, strings.Fields(w.Filling))
	}
	if w.DoneBytes > 0 {
		text += fmt.Sprintf(", %d %% done", 100*w.DoneBytes/(w.DoneBytes+w.LeftBytes))
	}
	if w.Kind == wire.WorkRepair && w.Stuck == "" && !IsRepairing(o) && slices.ContainsFunc(Servers(o), hasLoss) {
		return text + ". It waits for a disk that is out of service."
	}
	return text + ". " + Outlook(w)
}

// WorkLines describes the work in the background. With details, each volume that is being copied has a line.
func WorkLines(o *wire.Overview, details bool) (lines []string) {
	covered := false
	for _, w := range o.Work {
		lines = append(lines, WorkName(w.Kind)+": "+Progress(o, w))
		covered = covered || w.Filling != "" || w.Kind == wire.WorkDrain
	}
	for _, p := range slices.Concat(ofSurvive(o), ofCopies(o)) {
		if p.Kind == SurviveStuck || p.Kind == ReplicationStuck || p.Kind == ReplicationChanging {
			lines = append(lines, p.What)
		}
	}
	var targets []string
	for _, c := range o.Copyings {
		if details || c.To == "" {
			lines = append(lines, fmt.Sprintf("Volume %d: %s", c.Volume, c.Doing))
		} else if !covered {
			targets = append(targets, c.To)
		}
	}
	if targets != nil {
		lines = append(lines, "Copying data to "+diskNames(o, targets)+".")
	}
	return lines
}
