package problems

import (
	"fmt"
	"strings"
	"time"

	"weed/internal/cluster/trustedtime"
	"weed/internal/text/amount"
	"weed/internal/text/spelling"
	"weed/internal/wire"
)

func minuteOf(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// isHarmlessJump reports whether the store may just have been off, and has nothing that waits for the new time.
func isHarmlessJump(c *wire.ClockStatus) bool {
	return len(c.Doubted) > 0 && doubtOf(c).Kind == ClockJumped && c.Machine > c.Trusted && !c.Expires
}

func doubtOf(c *wire.ClockStatus) Problem {
	machine, kind := time.UnixMilli(c.Machine).UTC(), ClockJumped
	if c.Witness != "" || trustedtime.IsUnset(machine) {
		kind = ClockWrong
	}
	return New(kind, Fields{"name": c.Doubted[0], "others": strings.Join(c.Doubted[1:], ", "), "witness": c.Witness,
		"clock": minuteOf(machine), "trusted": minuteOf(time.UnixMilli(c.Trusted)), "date": machine.Format(time.DateOnly)})
}

func ofClock(o *wire.Overview, now time.Time) (all []Problem) {
	if len(o.Clock.Doubted) > 0 && !isHarmlessJump(&o.Clock) {
		all = append(all, doubtOf(&o.Clock))
	}
	if o.Clock.Unsaved != "" {
		all = append(all, New(ClockUnsaved, Fields{"name": o.Clock.Unsaved}))
	}
	latest := time.UnixMilli(max(now.UnixMilli(), o.Clock.Trusted, o.Clock.Machine))
	if at := time.Unix(o.Backup.Time, 0); at.Sub(latest) > trustedtime.MaxSkew {
		all = append(all, New(BackupMisdated, Fields{"date": minuteOf(at)}))
	}
	return all
}

func clockNotes(c *wire.ClockStatus, style spelling.Style) (notes []string) {
	if isHarmlessJump(c) {
		p := doubtOf(c)
		notes = append(notes, p.What+" Nothing in the store expires. If the clock is right: "+style.Command(p.Command))
	}
	if len(c.Ahead) > 0 {
		ids := strings.ReplaceAll(strings.Trim(fmt.Sprint(c.Ahead), "[]"), " ", ", ")
		if len(c.Ahead) == wire.MaxClockNames {
			ids += " and maybe more"
		}
		notes = append(notes, "These volumes were vacuumed while a clock was ahead: "+ids+". Their blobs may expire late, and their vacuums may wait for that.")
	}
	return notes
}

// BackupAge says how old a backup is, as in "3 hours ago".
func BackupAge(b wire.BackupStatus, now time.Time) string {
	at := time.Unix(b.Time, 0)
	if at.Sub(now) > trustedtime.MaxSkew {
		return "dated " + minuteOf(at)
	}
	return amount.Age(now.Sub(at)) + " ago"
}
