package master

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// maxReportedID is the highest volume id that raises the ids given out. A higher one, of a file that somebody
// has named so, would use them up; they never get there.
const maxReportedID blob.VolumeID = 1 << 31

// serveHeartbeat answers POST /internal/heartbeat and /internal/heartbeat/packed. A master that does not lead names the one that
// does.
func (m *Master) serveHeartbeat(ctx *fasthttp.RequestCtx) {
	if !httpx.Allow(ctx, fasthttp.MethodPost) {
		return
	}
	var hb wire.Heartbeat
	var err error
	// Older volume servers that have lost their leader tell all masters everything, again and again. Only a leader reads that.
	heard := !isLong(ctx) || m.leading() != nil
	if heard {
		err = m.readHeartbeat(ctx, &hb)
	}
	if err == nil {
		err = m.checkServer(&hb)
	}
	if err != nil {
		m.fail(ctx, err)
		return
	}
	reply := wire.HeartbeatReply{Cluster: m.clusterID().String(), VolumeSizeLimitBytes: m.cfg.VolumeSizeLimitBytes,
		PulseMillis: m.cfg.Pulse.Milliseconds(), Packed: true}
	if _, known := m.machine.Server(state.ServerID(hb.URL)); !known {
		reply.Stranger = m.machine.LastVolumeID() > 0
	}
	for _, member := range m.store.Members() {
		reply.Masters = append(reply.Masters, member.ID)
	}
	if t := m.leading(); t != nil && heard {
		reply.Leader = m.cfg.Address
		err = t.answerHeartbeat(&hb, &reply)
	} else if leader, ok := m.store.Leader(); ok && leader != m.cfg.Address {
		reply.Leader = leader
	} else {
		if t := m.term.Load(); t != nil {
			t.lag.refused.Store(true)
		}
		err = errNoLeader
	}
	if err != nil {
		m.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &reply)
}

// longBytes is the length from which heartbeats are read a few at a time, and by a leader only. One that tells of no volumes
// is far below.
const longBytes = 16 << 10

func isLong(ctx *fasthttp.RequestCtx) bool { return ctx.Request.Header.ContentLength() > longBytes }

// readHeartbeat reads and decodes the body of a request. Errors: those of httpx.ReadBody, ErrBadHeartbeat.
func (m *Master) readHeartbeat(ctx *fasthttp.RequestCtx, hb *wire.Heartbeat) error {
	body, err := httpx.ReadBody(ctx, m.beats, heartbeatLimit)
	if err != nil {
		return err
	}
	defer body.Release()
	if len(body.Bytes) > longBytes {
		m.decoding <- struct{}{} // those that wait go on in the order in which they came
		defer func() { <-m.decoding }()
	}
	m.metrics.readBytes.Add(float64(len(body.Bytes)))
	if err := json.Unmarshal(body.Bytes, hb); err != nil {
		return fmt.Errorf("%w: %w", topology.ErrBadHeartbeat, err)
	}
	if string(ctx.Path()) != wire.PathHeartbeatPacked {
		return nil
	}
	if hb.Volumes, err = wire.UnpackVolumes(hb.Packed); err != nil {
		return fmt.Errorf("%w: %w", topology.ErrBadHeartbeat, err)
	}
	hb.Packed = nil
	return nil
}

// answerHeartbeat takes in what a volume server reports, and tells it what it has to know.
func (t *term) answerHeartbeat(hb *wire.Heartbeat, reply *wire.HeartbeatReply) error {
	began := time.Now()
	resend, err := t.takeHeartbeat(hb)
	t.lag.note(time.Since(began))
	if hb.Full {
		t.turns.end(hb.URL)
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
	reply.Resend = resend
	reply.Later = resend && !t.turns.begin(hb.URL, hb.Held, time.Now())
	reply.Configs, reply.LastKey = t.configsFor(hb.URL), uint64(max(t.machine.LastKey(), 1))
	reply.Places = t.places.since(hb.Places, t.machine.Places())
	if !resend { // else it may remember others that this master has yet to hear of
		reply.Fellows = t.fellows.of(hb.URL, hb.Fellows, t.machine.View(), t.deps.Now())
	}
	return nil
}

// takeHeartbeat takes in what a volume server reports. Before anything can be assigned to its volumes, the
// keys and volume ids that they use are out of reach.
func (t *term) takeHeartbeat(hb *wire.Heartbeat) (resend bool, err error) {
	t.metrics.heartbeats.Inc()
	if hb.Full {
		t.metrics.reports.Inc()
	}
	if resend, err := t.settlePlace(hb); err != nil || resend {
		return resend, err
	}
	if v, err := t.identify(hb); err != nil || v == asked {
		return v == asked, err
	}
	if err := t.remember(hb); err != nil {
		return false, err
	}
	if err := t.raise(hb.Volumes, hb.Unserved); err != nil {
		return false, fmt.Errorf("raise the sequences above those of %s: %w", hb.URL, err)
	}
	if err := t.record(hb); err != nil {
		return false, err
	}
	out, err := t.tree.Heartbeat(t.deps.Now(), hb)
	if err != nil {
		return false, err
	}
	if err := t.noteStates(hb); err != nil {
		return false, fmt.Errorf("record the states of the volumes on %s: %w", hb.URL, err)
	}
	if out.Joined {
		t.log.Info("volume server joined", "server", out.At.URL, "publicUrl", out.At.PublicURL,
			"dataCenter", out.At.DataCenter, "rack", out.At.Rack, "slots", hb.Max, "volumes", len(hb.Volumes))
		t.warnOfSharing(out.At)
	}
	if out.Left {
		t.log.Info("volume server left", "server", out.At.URL, "dataCenter", out.At.DataCenter, "rack", out.At.Rack)
		t.loseSight(out.At.Name)
	}
	t.takeStrays(out.Conflicts)
	t.copies.touch(func(yield func(blob.VolumeID) bool) {
		for i := range hb.Volumes {
			if !yield(blob.VolumeID(hb.Volumes[i].ID)) {
				return
			}
		}
	})
	if out.Joined || out.Left || len(hb.Gone) > 0 {
		kick(t.settlingDue)
	}
	if out.Joined || t.bringsBack(hb) {
		kick(t.deletionsDue)
	}
	for _, key := range out.Crowded {
		t.growAhead(key)
	}
	if s, ok := t.machine.Server(state.ServerID(hb.URL)); ok && t.awaited.noted.Load() {
		t.noteServer(s)
	}
	t.news.tell()
	return out.Resend, nil
}

// record makes what a server reports known to all masters, as far as it is new.
func (t *term) record(hb *wire.Heartbeat) error {
	if hb.Leaving || hb.URL == "" || hb.Max < 0 {
		return nil // nothing new, or nothing that can be recorded
	}
	if s, ok := t.machine.Server(state.ServerID(hb.URL)); !hb.Full && (!ok || !hasReported(s)) {
		return nil // its record is to say that it has told what it holds
	}
	if err := t.putServer(hb); err != nil {
		return err
	}
	if err := t.adopt(hb); err != nil {
		return fmt.Errorf("record the volumes on %s: %w", hb.URL, err)
	}
	return nil
}

// takeStrays decides at once on copies that turn out to be strays, and tells the log of those that stay so.
func (t *term) takeStrays(found []topology.Conflict) {
	if len(found) == 0 {
		return
	}
	ids := make([]blob.VolumeID, len(found))
	for i := range found {
		ids[i] = found[i].ID
	}
	t.settleStrays(ids...)
	for _, c := range found {
		if !t.tree.Presence(c.ID, c.Server).Holds && !t.takesBack(c) && !t.waitsForReturn(c) {
			t.log.Warn("a copy of a volume is a stray: it is not served", "volume", uint32(c.ID), "server", c.URL, "reason", c.Reason)
		}
	}
}

// takesBack reports whether a stray is about to become its volume's copy.
func (t *term) takesBack(c topology.Conflict) bool {
	if open := t.copies.of(c.ID); open != nil && open.to == state.ServerID(c.Server) {
		return true
	}
	return t.unknown.has(c.ID)
}

// waitsForReturn reports whether a stray is of a volume that lacks a copy, and waits for room in the load. Servers that come back
// bring thousands.
func (t *term) waitsForReturn(c topology.Conflict) bool {
	v, ok := t.machine.Volume(c.ID)
	return ok && len(v.Members) < v.Copies() && slices.ContainsFunc(fitting(v.Layout, t.tree.Strays(c.ID)), func(s topology.Stray) bool {
		return s.At.Name == c.Server && !newer(&s.Info, v)
	})
}

// bringsBack reports whether a server reports a copy of a volume in deletion.
func (t *term) bringsBack(hb *wire.Heartbeat) bool {
	for i := range hb.Volumes {
		if v, ok := t.machine.Volume(blob.VolumeID(hb.Volumes[i].ID)); ok && v.State == state.Deleting {
			return true
		}
	}
	return false
}

// raise lifts the sequences above all keys and ids that are reported.
func (t *term) raise(volumes []wire.VolumeInfo, unserved []uint32) error {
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
	if maxID > t.machine.LastVolumeID() {
		if _, err := propose(t.ctx, t.store, state.RaiseVolumeID(maxID)); err != nil {
			return err
		}
	}
	return t.keys.raise(maxKey)
}
