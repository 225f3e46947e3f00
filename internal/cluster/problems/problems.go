// Package problems is the one judgement of a cluster's health. The console, weed status, weed health -synced and the metrics all read it.
//
// It is a pure function of what the masters report. It does not run in the leader alone, because the leader may be of an older release,
// or missing.
package problems

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// A Weight says how bad a problem is.
type Weight string

// The weights.
const (
	Warning Weight = "warning" // somebody should look at it
	Error   Weight = "error"   // something has failed, or is exposed
)

// A Problem is one thing that is wrong.
type Problem struct {
	Weight Weight
	// Unsafe says that no machine may be stopped now: a copy is missing, or clients already fail. A failed part whose work the others
	// have taken over is an Error, and is not unsafe.
	Unsafe     bool
	What, Then string    // sentences
	Command    string    // the command line that repairs it or says more; "" if no command helps
	Since      time.Time // zero if that is not known

	Server      string   // that it is about, or ""
	Volumes     []uint32 // some that it is about
	LacksCopies bool     // it says that copies or shards are missing, but not why
	NeedsServer bool     // another volume server would end it
}

// Of returns all problems. o is nil while the masters have no leader.
func Of(masters *client.ClusterStatus, o *wire.Overview, now time.Time) []Problem {
	all := ofMasters(masters, now)
	if o == nil {
		return all
	}
	all = slices.Concat(all, OfServers(o), ofUnready(o), ofVolumes(o), OfSharedDevices(o), ofSpace(o), ofCopies(o), ofSurvive(o), ofOutgrown(o),
		ofScrubs(o), ofStores(o), ofBackup(o.Backup, now))
	if o.Exposed {
		all = append(all, Problem{Weight: Error, What: "The S3 keys do not protect this store: anyone who can reach its other ports may read and delete all objects.",
			Then: "Start weed server with -closed, or give all servers a -secretFile without -secretOptional. If the store is meant to be open, add -open."})
	}
	return all
}

// Sentence turns a server's message into a sentence.
func Sentence(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + strings.TrimSuffix(text[1:], ".") + "."
}

func ofMasters(s *client.ClusterStatus, now time.Time) (all []Problem) {
	if s.Leader == "" {
		p := Problem{Weight: Error, Unsafe: true, What: "The masters have no leader.", Then: "Nothing new can be stored until a majority of the masters is up."}
		if slices.ContainsFunc(s.Members, func(m client.Member) bool { return m.Machine != "" }) {
			p.Then += " If their disks are lost, bring those back. Empty disks do not help: see weed help recover."
		}
		all = append(all, p)
	}
	for _, m := range s.Members {
		if m.MissingSeconds > 0 {
			all = append(all, Problem{Weight: Error, Unsafe: m.Voter, What: "The master " + m.Address + " does not respond.", Then: "It catches up when it is back.",
				Since: now.Add(-time.Duration(m.MissingSeconds) * time.Second)})
		}
	}
	for _, advice := range s.Advice {
		all = append(all, Problem{Weight: Warning, What: Sentence(advice)})
	}
	return all
}

// ofUnready has one problem for each reason, because the filers and gateways of one store fail together.
func ofUnready(o *wire.Overview) (all []Problem) {
	byReason, anyServes := map[string][]string{}, false
	for i := range o.Servers {
		switch s := &o.Servers[i]; {
		case s.DownSince != 0 || s.Role != wire.RoleFiler && s.Role != wire.RoleGateway:
		case s.Unready == "":
			anyServes = true
		default:
			byReason[s.Unready] = append(byReason[s.Unready], s.Address)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		servers := byReason[reason]
		what := "The server " + servers[0] + " is not ready."
		if len(servers) > 1 {
			what = fmt.Sprintf("The server %s and %d more are not ready.", servers[0], len(servers)-1)
		}
		all = append(all, Problem{Weight: Error, Unsafe: !anyServes, What: what, Then: "Reason: " + reason + ".", Server: servers[0]})
	}
	return all
}

func ofVolumes(o *wire.Overview) (all []Problem) {
	if o.Awaits != "" {
		all = append(all, Problem{Weight: Error, Unsafe: true, What: "The masters wait for volume servers.", Then: Sentence(o.Awaits)})
	}
	for _, t := range o.Troubles {
		all = append(all, Problem{Weight: Error, Unsafe: true, What: "Degraded: " + amount.Of(t.Volumes, "volume") + ".", Since: time.Unix(t.Since, 0),
			Then: "Reason: " + t.Reason + ". " + Sentence(t.Outlook), Volumes: t.First, Command: commandForTrouble(&t),
			LacksCopies: strings.Contains(t.Reason, "volume.replicate") || strings.Contains(t.Reason, "shard")})
	}
	if o.Settling && len(o.Troubles) == 0 {
		all = append(all, Problem{Weight: Warning, Unsafe: true, LacksCopies: true, What: "Some volumes lack a copy, or a copy is catching up.",
			Then: "Do not stop a server meanwhile."})
	}
	if o.Orphans > 0 {
		all = append(all, Problem{Weight: Warning, What: "Old copies take up space: " + amount.Of(o.Orphans, "orphan replica") + ".",
			Then: "They may hold the bytes of deleted objects. The command volume.reclaim removes them.", Command: "weed disk reclaim"})
	}
	return all
}

func ofSpace(o *wire.Overview) []Problem {
	var up, slots, withSpace int
	for i := range o.Servers {
		if s := &o.Servers[i]; s.Role == wire.RoleVolume && s.DownSince == 0 {
			up, slots = up+1, slots+s.FreeSlots
			if len(s.Disks) == 0 || slices.ContainsFunc(s.Disks, func(d wire.Disk) bool { return !d.IsBroken() && !d.IsFull() }) {
				withSpace++
			}
		}
	}
	fresh, _ := blob.ParsePlacement(o.DefaultReplication) // one copy if it can't be read
	switch {
	case up == 0:
		return []Problem{{Weight: Error, Unsafe: true, NeedsServer: true, What: "No volume server is running."}}
	case withSpace < min(fresh.Copies(), up):
		return []Problem{{Weight: Error, Unsafe: true, NeedsServer: true, LacksCopies: true, What: "Too few disks accept new blobs.",
			Then: "Writes fail until " + amount.Of(fresh.Copies(), "volume server") + " can store them."}}
	case slots == 0:
		return []Problem{{Weight: Warning, NeedsServer: true, What: "No slot is free.",
			Then: "No new volume can be created when the others are full. Raise -max of a volume server."}}
	}
	return nil
}

// HasSingleCopies reports whether some data has one copy although new data gets more.
func HasSingleCopies(o *wire.Overview) bool {
	fresh, err := blob.ParsePlacement(o.DefaultReplication)
	return err == nil && fresh.Copies() > 1 && o.OneCopy.Blobs > 0
}

func ofCopies(o *wire.Overview) (all []Problem) {
	if o.Changing > 0 {
		all = append(all, Problem{Weight: Warning, What: "The replication of " + amount.Of(o.Changing, "volume") + " is being changed.",
			Then: Sentence(cmp.Or(o.ChangeStuck, "all data is served meanwhile"))})
	}
	if HasSingleCopies(o) {
		all = append(all, Problem{Weight: Warning, What: fmt.Sprintf("%s in %s still has one copy.", amount.Bytes(o.OneCopy.Bytes), amount.Of(o.OneCopy.Volumes, "volume")),
			Then:    "New data gets more copies. Data with one copy is lost with its disk. The command volume.copies adds the missing copies.",
			Command: "weed disk copies -replication=" + o.DefaultReplication})
	}
	return all
}

func ofStores(o *wire.Overview) (all []Problem) {
	for _, w := range o.StoreWarnings {
		p := Problem{Weight: Warning, What: w.What, Then: w.Advice, Unsafe: w.Kind == wire.StoreDegraded}
		if w.Kind == wire.StoreMissing || w.Kind == wire.StoreShared { // some files can't be read
			p.Weight = Error
		}
		if w.Kind == wire.StoreSiteTrouble {
			p.Command = "weed site status"
		}
		all = append(all, p)
	}
	return all
}

// lateAfter is added to two intervals before a backup counts as late. The alert uses the same rule.
const lateAfter = 10 * time.Minute

func ofBackup(b wire.BackupStatus, now time.Time) []Problem {
	switch age := now.Sub(time.Unix(b.Time, 0)); {
	case b.Failure != "":
		return []Problem{{Weight: Warning, What: "The last backup has reported a problem.", Then: b.Failure}}
	case b.Time != 0 && age > 2*time.Duration(b.IntervalSeconds)*time.Second+lateAfter:
		return []Problem{{Weight: Warning, What: "The last good backup is " + amount.Age(age) + " old.", Then: "Run weed backup -all, or read the log of the leading master."}}
	}
	return nil
}
