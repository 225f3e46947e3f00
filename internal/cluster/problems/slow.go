package problems

import (
	"slices"
	"time"

	"weed/internal/task/pause"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// ofAbsence are the kinds that follow from the silence of volume servers.
var ofAbsence = []Kind{VolumesUnreadable, StripesUnreadable, VolumesUnsynced, CopiesMissing, ColumnsMissing, CopiesBehind, RepairStuck, Settling,
	NoVolumeServer, ServerUnreachable, ReplicationUnplaced, FilerUnplaced, NoFreeSlot, WritesUnstriped}

// areOnlySlow reports whether some volume servers are slow, while no other is down and no disk is broken.
func areOnlySlow(o *wire.Overview) bool {
	return slices.ContainsFunc(o.Servers, func(s wire.ServerOverview) bool { return s.Slow }) &&
		!slices.ContainsFunc(Servers(o), func(s wire.ServerOverview) bool { return hasLoss(s) && !s.Slow })
}

// withSlowServers lets one warning stand for the servers that may only be busy, and for the data on them. Requests still wait for those
// servers, so nothing has failed yet. Beside a real loss all problems stay, and so does any problem that is older than the silence.
func withSlowServers(all []Problem, o *wire.Overview) []Problem {
	if !areOnlySlow(o) {
		return all
	}
	var slow []string
	var since time.Time
	for i := range o.Servers {
		if s := &o.Servers[i]; s.Slow {
			slow = append(slow, s.Address)
			if at := time.Unix(s.DownSince, 0); since.IsZero() || at.Before(since) {
				since = at
			}
		}
	}
	all = slices.DeleteFunc(all, func(p Problem) bool {
		isRecent := p.Since.IsZero() || since.Sub(p.Since) < pause.Limit // a group drops a member before the masters miss its server
		return (p.Kind == ServerDown || p.Kind == EmptyServerDown) && slices.Contains(slow, p.Server) || slices.Contains(ofAbsence, p.Kind) && isRecent
	})
	return append(all, New(ServersSlow, Fields{"server": slow[0], "count": amount.Of(len(slow), "volume server"), "names": some(slow, ", ")}).since(since))
}
