package volume

import (
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/outage"
	"weed/internal/wire"
	"weed/volume/report"
)

const (
	// leaveTimeout bounds the last one, so that a dead master does not hold up the shutdown.
	leaveTimeout = 2 * time.Second
	// knownTimeout bounds how long a put that is refused waits for the master to hear why.
	knownTimeout = time.Second
	// hangUpInterval is how often a server looks whether its master has closed the connection.
	hangUpInterval = 250 * time.Millisecond
	// maxSpaceInterval bounds how long nobody looks at the room on the disks.
	maxSpaceInterval = time.Second
)

// heartbeat tells the leading master what is here, as package report decides. It owns the goroutine that run is called on.
type heartbeat struct {
	s    *Server
	wake chan struct{} // capacity 1: something changed that the master should hear of at once

	away        *outage.Outage // of all masters
	incarnation uint64
	registered  atomic.Bool
	current     atomic.Pointer[string]            // the master to turn to
	known       atomic.Pointer[[]wire.VolumeInfo] // what the leader has taken in, in order of ids; never changed
	refusal     atomic.Pointer[string]            // why no master takes this server in, nil if none says so
	cluster     membership                        // of masters, that this server belongs to
	lastKey     atomic.Uint64                     // the highest key that masters give out, 0 if none has said so

	mu      sync.Mutex    // guards learned
	learned chan struct{} // closed and replaced when known is

	// Owned by run.
	report   *report.Reporter
	refusals []string        // that the log has since a leader took this server in
	upgraded map[string]bool // masters that take in a server at another address than its name

	// judged is closed when a master has taken this server in, or none can say anything: before that it speaks to no other
	// volume server, for whom a copy of one that runs would be that one's next life.
	judged  chan struct{}
	judging sync.Once

	end       context.CancelFunc // of the server, until it begins anew with otherName
	otherName string             // that the masters have for this server; "" for none
	copyOf    string             // where the server runs whose directories these are a copy of; "" for nowhere
}

func newHeartbeat(s *Server) *heartbeat {
	h := &heartbeat{
		s:        s,
		away:     outage.New(s.cfg.Logger, outage.Grace, "no master takes this server in", "a master takes this server in"),
		wake:     make(chan struct{}, 1),
		report:   report.New(s.cfg.Masters, s.cfg.Pulse),
		upgraded: map[string]bool{},
		learned:  make(chan struct{}),
		judged:   make(chan struct{}),
	}
	h.incarnation = h.report.Incarnation()
	h.known.Store(&[]wire.VolumeInfo{})
	h.current.Store(&s.cfg.Masters[0])
	return h
}

// kick asks for a heartbeat at once.
func (h *heartbeat) kick() {
	select {
	case h.wake <- struct{}{}:
	default:
	}
}

// run beats until ctx ends, and says goodbye then.
func (h *heartbeat) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	look := time.NewTicker(hangUpInterval)
	defer look.Stop()
	refused := false // by a master, since all were tried
	for {
		wake := h.wake
		if h.report.Lost() {
			wake = nil // there is nobody to hear what is new
		}
		select {
		case <-ctx.Done():
			h.leave()
			return
		case <-timer.C:
		case <-wake:
		case <-look.C:
			// A master that has lost its directory may be back before the next pulse. It waits only briefly for servers with
			// volumes, and then gives their ids out again. In a large cluster some report in that time anyhow.
			if h.report.Lost() || h.report.Large() || !h.s.reporting.HungUp(h.report.Master()) {
				continue
			}
		}
		master := h.report.Master()
		err := h.beat(ctx, master)
		if err != nil && ctx.Err() == nil {
			refused = h.missed(master, err) || refused
			var answer *client.StatusError
			stays := errors.As(err, &answer) && answer.Status == http.StatusServiceUnavailable && h.report.Stays()
			if !stays && h.report.Missed(errors.Is(err, context.DeadlineExceeded)) {
				if !refused {
					h.judging.Do(func() { close(h.judged) }) // without masters what is stored is served all the same
				}
				refused = false
			}
		}
		next := h.report.Master()
		if next != master {
			h.s.reporting.CloseIdle(master)
		}
		h.current.Store(&next)
		timer.Reset(h.report.Wait())
	}
}

// beat sends one heartbeat to a master.
func (h *heartbeat) beat(ctx context.Context, master string) error {
	message := h.compose()
	ctx, cancel := context.WithTimeout(ctx, h.report.Timeout())
	defer cancel()
	if err := h.checkMaster(ctx, master, message); err != nil {
		return err
	}
	var reply wire.HeartbeatReply
	if err := h.s.reporting.PostJSON(ctx, master, h.report.Path(), message, &reply); err != nil {
		return err
	}
	if err := checkReply(&reply); err != nil {
		return err
	}
	if err := h.cluster.follow(h.s, master, &reply); err != nil {
		return err
	}
	h.answered(master, &reply)
	return nil
}

// missed notes that a master did not take a heartbeat; it is true for one that has refused this server.
func (h *heartbeat) missed(master string, err error) (refused bool) {
	h.missMaster(master, err)
	refused = h.noteRefusal(master, err)
	if h.registered.Swap(false) && !refused {
		h.s.cfg.Logger.Debug("master does not answer", "master", master, "error", err) // see missMaster
	}
	return refused
}

// noteRefusal reports whether a master has refused this server. It keeps the reason, and logs each once: only here there is
// something to do about it.
func (h *heartbeat) noteRefusal(master string, err error) bool {
	var refused *client.StatusError
	if !errors.As(err, &refused) || refused.Status != http.StatusConflict {
		return false
	}
	h.refusal.Store(&refused.Message)
	if !slices.Contains(h.refusals, refused.Message) {
		h.refusals = append(h.refusals, refused.Message)
		h.s.cfg.Logger.Error("master refuses this server", "master", master, "reason", refused.Message)
	}
	return true
}

// checkMaster refuses to report to a master of a version that would send everybody to the address which is the name of
// this server, if it is at another one.
func (h *heartbeat) checkMaster(ctx context.Context, master string, message *wire.Heartbeat) error {
	if message.Address == "" || h.upgraded[master] {
		return nil
	}
	err := h.s.reporting.GetJSON(ctx, master, wire.PathCommands, nil)
	if errors.Is(err, client.ErrNotFound) {
		return &client.StatusError{Status: http.StatusConflict, Message: "this server was at " + message.URL + " before, and a master of this " +
			"version does not take in one that has moved: upgrade the masters, " + master + " first, or start this server at its former address"}
	}
	h.upgraded[master] = err == nil
	return err
}

// compose makes the next heartbeat.
func (h *heartbeat) compose() *wire.Heartbeat {
	s := h.s
	message := &wire.Heartbeat{
		URL: s.self.Name, Identity: s.self.ID, PublicURL: s.cfg.PublicURL, DataCenter: s.cfg.DataCenter, Rack: s.cfg.Rack,
		Places: s.places.Load().Hash, Cluster: h.cluster.cluster(s).String(),
	}
	if s.cfg.URL != s.self.Name {
		message.Address = s.cfg.URL
	}
	for _, d := range s.store.Directories() {
		message.Max += d.MaxVolumes
		message.Blocked += max(d.MaxVolumes-d.Volumes, 0) - d.FreeSlots
		message.Disks = append(message.Disks, wire.Disk{Dir: d.Path, ShortBytes: d.ShortBytes, CopyBytes: d.CopyBytes, SpareBytes: d.SpareBytes,
			Punches: true})
	}
	volumes := s.store.Volumes()
	now := make([]wire.VolumeInfo, len(volumes))
	for i, v := range volumes {
		if now[i] = s.volumeInfo(v); s.scrub.isDamaged(v.ID) && now[i].Disk < len(message.Disks) {
			message.Disks[now[i].Disk].Damaged++
		}
	}
	h.report.Compose(message, now)
	memory, fellows := h.cluster.recall(s, h.lastKey.Load())
	if memory != nil {
		h.report.Among(len(memory.Servers))
	}
	if message.Fellows = fellows; message.Full {
		message.Memory = memory
		for _, id := range s.store.Unserved() {
			message.Unserved = append(message.Unserved, uint32(id))
		}
	}
	return message
}

// answered takes in what a master replied.
func (h *heartbeat) answered(master string, reply *wire.HeartbeatReply) {
	if reply.Name != "" {
		h.s.cfg.Logger.Warn("the address of this server is the name of another one: it takes a name of its own", "address", h.s.cfg.URL,
			"name", reply.Name)
		h.otherName = reply.Name
		h.end()
		return
	}
	if reply.Leader == "" || reply.Leader == master { // others take everybody in, and send them on
		h.refusal.Store(nil)
		h.refusals = nil
	}
	if reply.CopyOf != "" {
		h.copyOf = reply.CopyOf
		h.end()
		return
	}
	if reply.Places != nil {
		h.s.places.Store(h.s.places.Load().After(reply.Places))
	}
	if limit := reply.VolumeSizeLimitBytes; limit > 0 {
		if err := h.s.store.SetSizeLimit(int64(min(limit, math.MaxInt64))); err != nil {
			h.s.cfg.Logger.Error("size limit of volumes will not outlive a restart", "error", err)
		}
	}
	if reply.LastKey > h.lastKey.Load() { // only answered stores it
		h.lastKey.Store(reply.LastKey)
	}
	if reply.Fellows != nil {
		h.cluster.remember(h.s, reply.Fellows, reply.LastKey)
	}
	for _, c := range reply.Configs {
		h.s.configured(c)
	}
	if !h.report.Answered(reply) {
		return
	}
	h.away.Note(nil)
	h.judging.Do(func() { close(h.judged) })
	taken := h.report.Taken()
	if !h.registered.Swap(true) {
		h.s.cfg.Logger.Info("registered", "master", master, "volumes", len(taken))
	}
	h.known.Store(&taken)
	h.mu.Lock()
	defer h.mu.Unlock()
	close(h.learned)
	h.learned = make(chan struct{})
}

// tell asks for a heartbeat unless the master knows already that a volume takes no puts.
func (h *heartbeat) tell(id blob.VolumeID) {
	if !h.knownReadOnly(id) {
		h.kick()
	}
}

// knownReadOnly reports whether the leader knows that a volume takes no puts.
func (h *heartbeat) knownReadOnly(id blob.VolumeID) bool {
	info, ok := report.Find(*h.known.Load(), uint32(id))
	return ok && info.ReadOnly
}

// awaitKnown waits until the master knows that a volume takes no puts, so that whoever is refused one and asks
// for another fid gets it elsewhere.
func (h *heartbeat) awaitKnown(id blob.VolumeID) {
	h.await(func() bool { return h.knownReadOnly(id) })
}

// await waits until the master has learned something, or all that is here now. It does not wait for a master that is
// away, and not for long.
func (h *heartbeat) await(learnedIt func() bool) {
	ctx, cancel := context.WithTimeout(context.Background(), knownTimeout)
	defer cancel()
	for range 2 { // the first that is answered may have been made before
		h.mu.Lock()
		learned := h.learned
		h.mu.Unlock()
		if learnedIt() || !h.registered.Load() {
			return
		}
		h.kick()
		select {
		case <-learned:
		case <-ctx.Done():
			return
		}
	}
}

// postReport tells the master what is here now.
func (s *Server) postReport(ctx *fasthttp.RequestCtx) {
	s.beat.await(func() bool { return false })
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}

// watchSpace looks at the room on the disks until ctx ends, whether masters answer or not.
func (s *Server) watchSpace(ctx context.Context) {
	ticker := time.NewTicker(min(s.cfg.Pulse, maxSpaceInterval))
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if s.store.CheckSpace() {
			s.beat.kick()
		}
	}
}

// leader returns the master that answered last.
func (h *heartbeat) leader() string { return *h.current.Load() }

// leave tells the master that this server stops, so that nobody is sent here any more.
func (h *heartbeat) leave() {
	if !h.registered.Swap(false) {
		return
	}
	message := h.compose()
	message.Leaving = true
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	switch err := h.s.client.PostJSON(ctx, h.report.Master(), h.report.Path(), message, nil); {
	case errors.Is(err, syscall.ECONNREFUSED): // it has ended, as one of the same process does first: nobody is to be told
	case err != nil:
		h.s.cfg.Logger.Info("master was not told that this server stops", "master", h.report.Master(), "error", err)
	}
}
