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

// Of returns all problems, the gravest first. o is nil while the masters have no leader.
func Of(masters *client.ClusterStatus, o *wire.Overview, now time.Time) []Problem {
	all := ofMasters(masters, now)
	if o != nil {
		all = slices.Concat(all, OfServers(masters, o, now), ofUnready(o), ofUnreached(o), ofFailures(o), ofVolumes(o), OfSharedDevices(o), ofSpace(o), ofCopies(o),
			ofForecast(o), ofSurvive(o), ofOutgrown(o), ofMetadataSpace(o), ofWork(o), ofScrubs(o), ofStores(o), ofBackup(o.Backup, now), ofClock(o, now),
			ofHosts(o), ofCertificates(o, now), ofShortfall(o))
		if o.LostGateway != "" {
			all = append(all, New(NoGateway, Fields{"address": o.LostGateway}))
		}
		if o.Exposed {
			all = append(all, New(Exposed, nil))
		}
		all = withSlowServers(withoutRunningRepair(withEmptyDisks(withDeniedFiles(withoutUnrestored(all, o), o), o), o), o)
	}
	slices.SortStableFunc(all, func(a, b Problem) int { return a.Kind.rank() - b.Kind.rank() })
	return all
}

func ofMasters(s *client.ClusterStatus, now time.Time) (all []Problem) {
	voters, leaderless := 0, NoLeader
	for _, m := range s.Members {
		if m.Voter {
			voters++
		}
		if m.Machine != "" {
			leaderless = NoLeaderOnDisks
		}
		f := Fields{"server": m.Address, "trouble": m.Trouble, "subject": m.Store, "store": m.WantedStore}
		if m.Trouble != "" {
			all = append(all, New(MasterUnfit, f).unsafeIf(m.Voter))
		}
		if kind := MasterDown; m.MissingSeconds > 0 {
			if m.Foreign || wire.AdviceNamesStranger(s.Advice, m.Address) {
				kind = MasterForeign
			}
			p := New(kind, f).unsafeIf(m.Voter).since(now.Add(-time.Duration(m.MissingSeconds) * time.Second))
			if kind == MasterDown && m.Machine != "" { // with -disks, an operator can't start a single master
				p.Then = "weed server starts it again by itself. If that does not happen, check its machine."
			}
			all = append(all, p)
		}
	}
	if f := (Fields{}); s.Leader == "" {
		if voters > 0 { // there are none before the first election
			f["majority"], f["voters"] = amount.Number(voters/2+1), amount.Number(voters)
		}
		if slices.ContainsFunc(all, func(p Problem) bool { return p.Kind == MasterForeign }) { // a recovery would throw the real masters away
			leaderless = NoLeaderAmongOthers
		}
		all = append(all, New(leaderless, f))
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
		f := Fields{"server": servers[0], "names": servers[0], "count": amount.Of(len(servers), "server"), "reason": strings.TrimSuffix(reason, ".")}
		if len(servers) > 1 {
			f["names"] += fmt.Sprintf(" and %d more", len(servers)-1)
		}
		all = append(all, New(ServerUnready, f).unsafeIf(!anyServes))
	}
	return all
}

func ofSpace(o *wire.Overview) []Problem {
	var up, slots, withSpace int
	for i := range o.Servers {
		if s := &o.Servers[i]; s.Role == wire.RoleVolume && s.DownSince == 0 {
			up, slots = up+1, slots+s.FreeSlots
			if len(s.Disks) == 0 || slices.ContainsFunc(s.Disks, func(d wire.Disk) bool { return !d.IsBroken() && (!d.IsFull() || d.Freeing) }) {
				withSpace++
			}
		}
	}
	// Slots and places come back with the space.
	freeing := slices.ContainsFunc(o.Servers, func(s wire.ServerOverview) bool {
		return slices.ContainsFunc(s.Disks, func(d wire.Disk) bool { return d.Freeing })
	})
	fresh, _ := blob.ParsePlacement(o.DefaultReplication) // one copy if it can't be read
	switch {
	case up == 0:
		return []Problem{New(NoVolumeServer, nil)}
	case withSpace < min(fresh.Copies(), up):
		return []Problem{New(TooFewDisks, Fields{"needed": amount.Of(fresh.Copies(), "volume server")})}
	case o.Survival != nil && o.Survival.Partial && slots == 0: // a new leader does not know the slots yet
	case len(o.Unreached) > 0: // their slots are not counted, and ofUnreached names the cause
	case freeing && withSpace >= fresh.Copies() && fresh.Racks+fresh.DataCenters == 0:
	case o.Unplaced != "":
		return []Problem{New(ReplicationUnplaced, Fields{"replication": o.DefaultReplication, "reason": o.Unplaced})}
	case slots == 0:
		return []Problem{New(NoFreeSlot, nil)}
	case len(o.OwnUnplaced) > 0:
		u := o.OwnUnplaced[0]
		return []Problem{New(FilerUnplaced, Fields{"address": u.Server, "replication": u.Replication, "reason": u.Reason})}
	}
	return nil
}

// HasSingleCopies reports whether some data has one copy although new data gets more.
func HasSingleCopies(o *wire.Overview) bool {
	fresh, err := blob.ParsePlacement(o.DefaultReplication)
	return err == nil && fresh.Copies() > 1 && o.OneCopy.Blobs > 0
}

func ofCopies(o *wire.Overview) (all []Problem) {
	if kind := ReplicationChanging; o.Changing > 0 {
		if o.ChangeStuck != "" {
			kind = ReplicationStuck
		}
		all = append(all, New(kind, Fields{"volumes": amount.Of(o.Changing, "volume"), "reason": o.ChangeStuck}))
	}
	if HasSingleCopies(o) {
		all = append(all, New(OneCopy, Fields{"size": amount.Bytes(o.OneCopy.Bytes), "volumes": amount.Of(o.OneCopy.Volumes, "volume"),
			"replication": o.DefaultReplication}))
	}
	return all
}

var storeKinds = map[string]Kind{
	wire.StoreMissing:       MetadataMissing,
	wire.StoreDifferent:     MetadataDifferent,
	wire.StoreShared:        MetadataShared,
	wire.StoreDegraded:      MetadataDegraded,
	wire.StoreSiteTrouble:   MirrorTrouble,
	wire.StoreUnknownChunks: ChunksWithoutMetadata,
	wire.StoreAtRisk:        DatabaseUnsafe,
	wire.StoreOneCopy:       MetadataOneCopy,
	wire.StoreUnchecked:     MetadataUnchecked,
	wire.StoreUnverified:    StripesUnverified,
	wire.StoreLeaked:        PiecesLeaked,
	wire.StoreRestoring:     RestoreUnfinished,
	wire.StoreLostFiles:     FilesLost,

	wire.StoreStrangeVolumes:  StrangeVolumes,
	wire.StoreStrangeMetadata: StrangeMetadata,
	wire.StoreUnaccepted:      StoreUnaccepted,
}

func ofStores(o *wire.Overview) (all []Problem) {
	for _, w := range o.StoreWarnings {
		all = append(all, OfStoreWarning(w.OrWords()))
	}
	return all
}

// OfStoreWarning returns a warning as a problem. A kind of a later release keeps the leader's sentences.
func OfStoreWarning(w wire.StoreWarning) Problem {
	return New(cmp.Or(storeKinds[w.Kind], MetadataOther), Fields{"subject": w.Subject, "server": w.Server, "store": cmp.Or(w.Store, "ID"),
		"what": w.What, "advice": w.Advice})
}

// lateAfter is added to two intervals before a backup counts as late. The alert uses the same rule.
const lateAfter = 10 * time.Minute

func ofBackup(b wire.BackupStatus, now time.Time) []Problem {
	switch age := now.Sub(time.Unix(b.Time, 0)); {
	case b.Failure != "":
		return []Problem{New(BackupFailed, Fields{"reason": b.Failure})}
	case b.Time != 0 && age > 2*time.Duration(b.IntervalSeconds)*time.Second+lateAfter:
		return []Problem{New(BackupLate, Fields{"age": amount.Age(age)})}
	}
	return nil
}
