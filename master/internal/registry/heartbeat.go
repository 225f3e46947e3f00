package registry

import (
	"errors"
	"fmt"
	"strings"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/topology"
)

// maxReportedID is the highest volume id that raises the sequence of ids. A higher id comes from a file that was named by hand, and would
// use up the sequence. The sequence never gets that far by itself.
const maxReportedID blob.VolumeID = 1 << 31

// AnswerHeartbeat accepts a volume server's report, and fills in the reply.
func (rg *Controller) AnswerHeartbeat(hb *wire.Heartbeat, reply *wire.HeartbeatReply) error {
	began := rg.term.Clock.Now()
	resend, err := rg.takeHeartbeat(hb)
	rg.term.Lag.Note(rg.term.Clock.Now().Sub(began))
	if hb.Full {
		rg.reportSlots.end(hb.URL)
	}
	var taken *nameTaken
	var copied copied
	switch {
	case errors.As(err, &taken):
		reply.Name = taken.instead
		return nil
	case errors.As(err, &copied):
		reply.CopyOf = copied.of
		return nil
	case err != nil:
		return err
	}
	reply.Resend, reply.Clock = resend, rg.term.Clocks.Hear(hb.Clock, rg.term.Now())
	reply.Later = resend && !rg.reportSlots.begin(hb.URL, hb.Held, rg.term.Clock.Now())
	reply.Configs, reply.LastKey = rg.to.Groups.ConfigsFor(hb.URL), uint64(max(rg.term.Machine.LastKey(), 1))
	reply.Places = rg.places.since(hb.Places, rg.term.Machine.Places())
	if !resend { // otherwise the server may remember peers that this master has not heard of yet
		reply.Fellows = rg.peers.of(hb.URL, hb.Fellows, rg.term.Machine.View(), rg.term.Now(), rg.term.Newcomers.Recorded)
	}
	return nil
}

// takeHeartbeat accepts a volume server's report. It raises the sequences above the reported keys and volume ids before any blob can be
// assigned to these volumes.
func (rg *Controller) takeHeartbeat(hb *wire.Heartbeat) (resend bool, err error) {
	rg.term.Metrics.Heartbeats.Inc()
	if hb.Full {
		rg.term.Metrics.Reports.Inc()
	}
	if resend, err := rg.settle(hb); err != nil || resend {
		return resend, err
	}
	if v, err := rg.identify(hb); err != nil || v == asked {
		return v == asked, err
	}
	if err := rg.to.Recovery.Remember(hb); err != nil {
		return false, err
	}
	if err := rg.raise(hb.Volumes, hb.Unserved); err != nil {
		return false, fmt.Errorf("raise the sequences above those of %s: %w", hb.URL, err)
	}
	if err := rg.record(hb); err != nil {
		return false, err
	}
	out, err := rg.term.Tree.Heartbeat(rg.term.Now(), hb)
	if err != nil {
		return false, err
	}
	if err := rg.to.Reconcile.NoteStates(hb); err != nil {
		return false, fmt.Errorf("record the states of the volumes on %s: %w", hb.URL, err)
	}
	if out.Joined {
		log := rg.term.Log.Info
		if hb.Machine != "" && len(hb.Volumes) == 0 { // a line for each empty disk would bury the addresses at a first start
			log = rg.term.Log.Debug
		}
		log("volume server joined", "server", out.At.URL, "publicUrl", out.At.PublicURL,
			"dataCenter", out.At.DataCenter, "rack", out.At.Rack, "slots", hb.Max, "volumes", len(hb.Volumes))
		rg.warnOfSharing(out.At)
		rg.to.Allocate.Welcome(out.At)
	}
	if out.At != nil && !out.Left {
		rg.to.Allocate.Heard(out.At, hb.Identity)
	}
	for _, warning := range out.DiskWarnings {
		rg.term.Log.Warn("a volume server has come back without the mount of its directory", "server", out.At.URL, "reason", warning)
	}
	if out.Left {
		rg.term.Log.Info("volume server left", "server", out.At.URL, "dataCenter", out.At.DataCenter, "rack", out.At.Rack)
		rg.to.Recovery.LoseSight(out.At.Name)
		rg.to.Reconcile.Lengths.Share() // the masters may stop next
	}
	if !out.Resend {
		rg.to.Reconcile.Inherit(hb)
		rg.to.Redundancy.NoteHeartbeat(hb)
	}
	rg.to.Reconcile.TakeStrays(out.Conflicts)
	if out.Joined || out.Left || len(hb.Gone) > 0 {
		async.Kick(rg.term.SettlingDue)
	}
	if out.Joined || rg.bringsBack(hb) {
		async.Kick(rg.term.DeletionsDue)
	}
	for _, key := range out.Crowded {
		rg.to.Allocate.GrowAhead(key)
	}
	switch s, ok := rg.term.Machine.Server(state.ServerID(hb.URL)); {
	case !ok: // ForgetServers may remove the record just after the server has returned. Only a full report gives it a new one
		out.Resend = out.Resend || !hb.Full && !hb.Leaving
	case rg.to.Recovery.KnowsOthers():
		rg.to.Recovery.NoteServer(s)
		// The record "awaited" may have been proposed just before the server's full report, and committed after it. Only another full report
		// ends that wait.
		out.Resend = out.Resend || !node.HasReported(s) && !hb.Full && !hb.Leaving
	}
	rg.term.News.Tell()
	return out.Resend, nil
}

// record replicates the new parts of a server's report to all masters.
func (rg *Controller) record(hb *wire.Heartbeat) error {
	if hb.Leaving || hb.URL == "" || hb.Max < 0 {
		return nil // nothing new, or nothing that can be recorded
	}
	if s, ok := rg.term.Machine.Server(state.ServerID(hb.URL)); !hb.Full && (!ok || !node.HasReported(s)) {
		return nil // a record means that the server has sent a full report
	}
	if err := rg.putServer(hb); err != nil {
		return err
	}
	if err := rg.to.Reconcile.Adopt(hb); err != nil {
		return fmt.Errorf("record the volumes on %s: %w", hb.URL, err)
	}
	return nil
}

// bringsBack reports whether a server reports a copy of a volume in deletion.
func (rg *Controller) bringsBack(hb *wire.Heartbeat) bool {
	for i := range hb.Volumes {
		if v, ok := rg.term.Machine.Volume(blob.VolumeID(hb.Volumes[i].ID)); ok && v.State == state.Deleting {
			return true
		}
	}
	return false
}

// raise lifts the sequences above all keys and ids that are reported.
func (rg *Controller) raise(volumes []wire.VolumeInfo, unserved []uint32) error {
	var maxKey blob.Key
	var maxID blob.VolumeID
	for i := range volumes {
		if key := blob.Key(volumes[i].MaxKey); key <= blob.MaxKey {
			maxKey = max(maxKey, key)
		}
		if id := blob.VolumeID(volumes[i].ID); id <= maxReportedID {
			maxID = max(maxID, id)
		}
	}
	for _, id := range unserved {
		if blob.VolumeID(id) <= maxReportedID {
			maxID = max(maxID, blob.VolumeID(id))
		}
	}
	if maxID > rg.term.Machine.LastVolumeID() {
		if _, err := node.Propose(rg.term.Ctx, rg.term.Store, state.RaiseVolumeID(maxID)); err != nil {
			return err
		}
	}
	return rg.keys.Raise(maxKey)
}

// putServer replicates a volume server's record if anything in it has changed. The number of slots varies with the free disk space, so only
// a change of more than an eighth counts.
func (rg *Controller) putServer(hb *wire.Heartbeat) error {
	at := topology.LocationOf(hb)
	s := state.Server{ID: state.ServerID(at.Name), PublicURL: at.PublicURL, DataCenter: at.DataCenter, Rack: at.Rack,
		Slots: uint32(min(hb.Max, topology.MaxSlots))}
	if at.Machine != "" {
		s.Machine, s.Machines = at.Machine, uint32(min(max(hb.Machines, 0), state.MaxServers))
		if err := rg.mastersKnowMachines(); err != nil {
			return err
		}
		defer rg.term.SyncMachines() // before the topology places a copy on this server
	}
	if known, ok := rg.term.Machine.Server(s.ID); !ok {
		rg.term.Newcomers.Add(at.Name)
	} else {
		same := s
		same.Slots = known.Slots
		if *known == same && max(known.Slots, s.Slots)-min(known.Slots, s.Slots) <= known.Slots/8 {
			return nil
		}
	}
	_, err := node.Propose(rg.term.Ctx, rg.term.Store, state.PutServer(s))
	if errors.Is(err, state.ErrMalformed) {
		return fmt.Errorf("%w: %w", topology.ErrBadHeartbeat, err)
	}
	if err != nil {
		return fmt.Errorf("record server %s: %w", at.URL, err)
	}
	return nil
}

// mastersKnowMachines returns a refusal unless all masters can record the machine of a server.
func (rg *Controller) mastersKnowMachines() error {
	if rg.term.Machine.View().NamesMachines() { // all masters knew the command when it was first used
		return nil
	}
	if lacking := rg.term.MastersLacking(state.MachineKind); len(lacking) > 0 {
		return refusal(fmt.Sprintf("this volume server names its machine (-machine or -disks), which can't be recorded yet: the masters %s don't respond, "+
			"or are too old. Start or upgrade them, or remove them with cluster.remove if they are gone", strings.Join(lacking, ", ")))
	}
	return nil
}
