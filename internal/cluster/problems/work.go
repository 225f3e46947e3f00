package problems

import (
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
	return []Problem{{Weight: Warning, Server: server,
		What: "The scrub of " + amount.Of(late, "disk") + " can't meet its deadline of " + seconds(worst.Scrub.DeadlineSeconds) + ".",
		Then: "Data in " + worst.Dir + " on " + server + " has not been verified for " + seconds(worst.Scrub.OldestSeconds) + ", and that server verifies " +
			amount.Bytes(uint64(worst.Scrub.BytesPerSecond)) + "/s. Damage may stay hidden until another copy is lost. " +
			"A server that was down catches up by itself. Otherwise lower the load of the disks, or raise -volume.scrubDays."}}
}
