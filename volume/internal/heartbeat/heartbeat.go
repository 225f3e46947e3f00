package heartbeat

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"weed/client"
	"weed/internal/cluster/address"
	"weed/internal/cluster/clusterid"
	"weed/internal/task/outage"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/storage"
	"weed/volume/internal/core"
	"weed/volume/report"
)

const (
	// leaveTimeout bounds the last heartbeat, so that a dead master does not hold up the shutdown.
	leaveTimeout = 2 * time.Second
	// knownTimeout bounds how long a put that is refused waits for the master to hear why.
	knownTimeout = time.Second
	// hangUpInterval is how often a server looks whether its master has closed the connection.
	hangUpInterval = 250 * time.Millisecond
	// maxSpaceInterval bounds the time between two checks of free space.
	maxSpaceInterval = time.Second
)

// Reporter sends heartbeats to the leading master, as package report decides. It owns the goroutine that calls Run.
type Reporter struct {
	cfg       Config
	node      *core.Node
	reporting *client.Client
	addScrub  func([]wire.Disk, []storage.PlacedStatus)
	wake      chan struct{} // capacity 1: something changed that the master should hear of at once

	away        *outage.Outage // of all masters
	incarnation uint64
	accepted    atomic.Bool
	current     atomic.Pointer[string]            // the master to turn to
	taken       atomic.Pointer[[]wire.VolumeInfo] // what the leader has accepted, sorted by id; never changed
	refused     atomic.Pointer[string]            // why no master takes this server in, nil if none says so
	cluster     membership                        // of masters, that this server belongs to
	asked       func()                            // ends the hold of the pin
	heardOwn    bool                              // a master of the own store has responded since the last refusal; owned by Run
	hasChoice   atomic.Bool                       // see Watched
	highestKey  atomic.Uint64                     // the highest key that masters give out, 0 if none has said so

	mu      sync.Mutex    // guards learned
	learned chan struct{} // closed and replaced whenever taken changes

	// Owned by Run.
	move     *move // nil unless the server has a new address, and is isolated
	report   *report.Reporter
	refusals []string        // the refusals that were logged since a leader last accepted this server
	upgraded map[string]bool // masters that accept a server at another address than its name

	// judgement is closed when a master has accepted this server, or when no master can decide. Before that it connects to no
	// other volume server. Those would mistake a clone of a running server for that server's next incarnation.
	judgement chan struct{}
	judging   sync.Once

	end       context.CancelFunc // stops the server, which may restart as otherName
	otherName string             // the name that the masters have for this server; "" for none
	copyOf    string             // the running server whose directories were cloned here; "" for none
}

// Config is what a server reports about itself, and to which masters.
type Config struct {
	URL, PublicURL   string
	DataCenter, Rack string
	Machine          string
	Machines         int
	Masters          []string
	Pin              *clusterid.Pin // which the reporter sets
	Pulse            time.Duration
	Now              func() time.Time // the machine's clock
}

// New returns a reporter that is not running yet. reporting is the client for calls to masters. addScrub fills in
// what the scrub knows about the disks.
func New(cfg Config, node *core.Node, reporting *client.Client, addScrub func([]wire.Disk, []storage.PlacedStatus)) *Reporter {
	h := &Reporter{cfg: cfg, node: node, reporting: reporting, addScrub: addScrub}
	h.Reset()
	return h
}

// Reset forgets all that masters have said, for a start under another name. Nothing else may use h meanwhile.
func (h *Reporter) Reset() {
	*h = Reporter{
		cfg: h.cfg, node: h.node, reporting: h.reporting, addScrub: h.addScrub,
		cluster:   membership{node: h.node, masters: h.cfg.Masters, pin: h.cfg.Pin},
		away:      outage.New(h.node.Log, outage.Grace, "no master accepts this server", "a master accepts this server"),
		wake:      make(chan struct{}, 1),
		report:    report.New(h.cfg.Masters, h.cfg.Pulse),
		upgraded:  map[string]bool{},
		learned:   make(chan struct{}),
		judgement: make(chan struct{}),
	}
	h.incarnation = h.report.Incarnation()
	h.taken.Store(&[]wire.VolumeInfo{})
	h.current.Store(&h.cfg.Masters[0])
}

// Kick asks for a heartbeat at once.
func (h *Reporter) Kick() {
	select {
	case h.wake <- struct{}{}:
	default:
	}
}

// Run sends heartbeats until ctx ends, and then says goodbye. It calls end when the masters want the server to stop: see Outcome.
func (h *Reporter) Run(ctx context.Context, end context.CancelFunc) {
	h.end = end
	defer h.asked()
	timer := time.NewTimer(0)
	defer timer.Stop()
	refused := false // by a master, since all were tried
	for {
		wake := h.wake
		if h.report.Lost() {
			wake = nil // no master would receive the change
		}
		select {
		case <-ctx.Done():
			h.leave()
			return
		case <-timer.C:
		case <-wake:
		case <-pause.Tick(hangUpInterval):
			// A master that has lost its directory may be back before the next heartbeat. It waits only briefly for servers with volumes,
			// and then reuses their volume ids. In a large cluster some servers report in that time anyway.
			if h.report.Lost() || h.report.Large() || !h.reporting.HungUp(h.report.Master()) {
				continue
			}
		}
		if original := h.findOriginal(ctx); original != "" {
			h.copyOf = original
			end()
			return
		}
		master := h.report.Master()
		err := h.beatOrAppeal(ctx, master)
		if err != nil && ctx.Err() == nil {
			refused = h.missed(master, err) || refused
			var answer *client.StatusError
			stays := errors.As(err, &answer) && answer.Status == http.StatusServiceUnavailable && h.report.Stays()
			if !stays && h.report.Missed(errors.Is(err, context.DeadlineExceeded)) {
				if !refused && h.move == nil {
					h.judging.Do(func() { close(h.judgement) }) // without masters what is stored is served all the same
				}
				refused = false
			}
		}
		next := h.report.Master()
		if next != master {
			h.reporting.CloseIdle(master)
		}
		h.current.Store(&next)
		timer.Reset(h.report.Wait())
	}
}

// beat sends one heartbeat to a master.
func (h *Reporter) beat(ctx context.Context, master string) error {
	message := h.compose()
	ctx, cancel := context.WithTimeout(ctx, h.report.Timeout())
	defer cancel()
	ctx = h.Watched(ctx)
	if err := h.checkMaster(ctx, master, message); err != nil {
		return err
	}
	var reply wire.HeartbeatReply
	if err := h.reporting.PostJSON(ctx, master, h.report.Path(), message, &reply); err != nil {
		return err
	}
	if err := checkReply(&reply); err != nil {
		return err
	}
	if err := h.cluster.follow(master, &reply, h.cluster.isRecreated(ctx, master, &reply)); err != nil {
		return err
	}
	h.answered(master, &reply)
	return nil
}

// missed notes that a master did not take a heartbeat; it is true for one that has refused this server.
func (h *Reporter) missed(master string, err error) (refused bool) {
	h.missMaster(master, err)
	refused = h.noteRefusal(master, err)
	if h.accepted.Swap(false) && !refused {
		h.node.Log.Debug("master does not respond", "master", master, "error", err) // see missMaster
	}
	return refused
}

// noteRefusal reports whether a master has refused this server. It keeps the reason, and logs each reason once,
// because the operator has to act on this server.
func (h *Reporter) noteRefusal(master string, err error) bool {
	var refused *client.StatusError
	if !errors.As(err, &refused) || refused.Status != http.StatusConflict {
		return false
	}
	h.refused.Store(&refused.Message)
	if !slices.Contains(h.refusals, refused.Message) {
		h.refusals = append(h.refusals, refused.Message)
		h.node.Log.Error("master refuses this server", "master", master, "reason", refused.Message)
	}
	return true
}

// checkMaster refuses to report to an older master if this server has moved. That master would send clients to the address
// that is the server's name. Likewise, an older master would ignore the server's machine, and put all copies on that machine.
// It would also put a second scheme before a public address that has one.
func (h *Reporter) checkMaster(ctx context.Context, master string, message *wire.Heartbeat) error {
	hasScheme := address.HasScheme(message.PublicURL)
	if message.Address == "" && message.Machine == "" && !hasScheme || h.upgraded[master] {
		return nil
	}
	var known wire.KnownCommands
	err := h.reporting.GetJSON(ctx, master, wire.PathCommands, &known)
	if hasScheme && (errors.Is(err, client.ErrNotFound) || err == nil && !known.Schemes) {
		return &client.StatusError{Status: http.StatusConflict, Message: "the -publicUrl of this server has a scheme, and a master of this " +
			"version would send clients to a wrong address: upgrade all servers, " + master + " first, or leave the scheme out"}
	}
	if message.Machine != "" && (errors.Is(err, client.ErrNotFound) || err == nil && known.Kinds < wire.MachineKinds) {
		return &client.StatusError{Status: http.StatusConflict, Message: "this server names its machine (-machine or -disks), and a master of this " +
			"version knows no machines: upgrade all masters, " + master + " first"}
	}
	if errors.Is(err, client.ErrNotFound) {
		return &client.StatusError{Status: http.StatusConflict, Message: "this server was at " + message.URL + " before, and a master of this " +
			"version does not accept a server that has moved: upgrade the masters, " + master + " first, or start this server at its former address"}
	}
	h.upgraded[master] = err == nil
	return err
}

// askForVacuum names a volume in the report of its disk. Volumes take turns, so that one that can't be vacuumed does not hide the others.
func askForVacuum(d *wire.Disk, id uint32) {
	if d.NeedsVacuum == 0 || rand.N(2) == 0 {
		d.NeedsVacuum = id
	}
}

// compose makes the next heartbeat.
func (h *Reporter) compose() *wire.Heartbeat {
	message := &wire.Heartbeat{
		URL: h.node.Self.Name, Identity: h.node.Self.ID, PublicURL: h.cfg.PublicURL, DataCenter: h.cfg.DataCenter, Rack: h.cfg.Rack,
		Machine: h.cfg.Machine, Machines: h.cfg.Machines,
		Places: h.node.Places.Load().Hash, Cluster: h.Cluster(), Shards: h.node.Shelf.Revision(), Columns: true,
	}
	if h.cfg.URL != h.node.Self.Name {
		message.Address = h.cfg.URL
	}
	message.Disks = h.node.Disks()
	for _, d := range message.Disks {
		message.Max += d.Slots
		message.Blocked += max(d.Slots-d.Volumes, 0) - d.FreeSlots
	}
	volumes, clock := h.node.Store.Volumes(), h.surveyClock()
	now := make([]wire.VolumeInfo, 0, len(volumes))
	for _, v := range volumes {
		// A volume whose disk is just leaving or coming back has no group here, and would look like a copy that never had one.
		before, _ := h.node.Store.Volume(v.ID)
		info := h.node.VolumeInfo(v)
		if _, after := h.node.Store.Volume(v.ID); before == nil || !after {
			continue
		}
		if epoch, ok := h.node.Inherits(&info); ok {
			message.Former, message.Inherited = h.node.Self.Former, append(message.Inherited, wire.Inherited{ID: info.ID, Epoch: epoch})
		}
		if before.NeedsHeadroom() && v.Directory < len(message.Disks) {
			askForVacuum(&message.Disks[v.Directory], info.ID)
		}
		now = append(now, info)
		clock.add(before.Volume, &info)
	}
	message.Clock = clock.report
	h.addScrub(message.Disks, volumes)
	h.report.Compose(message, now)
	memory, peers := h.cluster.recall(h.highestKey.Load())
	if memory != nil {
		h.report.Among(len(memory.Servers))
	}
	if message.Fellows = peers; message.Full {
		message.Memory, message.Aliases = memory, h.cluster.aliases()
		for _, id := range h.node.Store.Unserved() {
			message.Unserved = append(message.Unserved, uint32(id))
		}
	}
	return message
}

// answered applies the reply of a master.
func (h *Reporter) answered(master string, reply *wire.HeartbeatReply) {
	if reply.Name != "" {
		h.node.Log.Info("the name of this server belongs to other directories: this server chooses a new name", "address", h.cfg.URL,
			"name", reply.Name)
		h.otherName = reply.Name
		h.end()
		return
	}
	if reply.Leader == "" || reply.Leader == master { // followers accept every server, and name the leader
		h.refused.Store(nil)
		h.refusals = nil
	}
	if reply.CopyOf != "" {
		h.copyOf = reply.CopyOf
		h.end()
		return
	}
	h.node.Clock.Follow(reply.Clock, h.cfg.Now())
	if reply.Places != nil {
		h.node.Places.Store(h.node.Places.Load().After(reply.Places))
	}
	if limit := reply.VolumeSizeLimitBytes; limit > 0 {
		if err := h.node.Store.SetSizeLimit(int64(min(limit, math.MaxInt64))); err != nil {
			h.node.Log.Error("size limit of volumes was not saved, and is lost at a restart", "error", err)
		}
	}
	if reply.LastKey > h.highestKey.Load() { // only answered stores it
		h.highestKey.Store(reply.LastKey)
	}
	if reply.Fellows != nil {
		h.cluster.remember(reply.Fellows, reply.LastKey)
	}
	for _, c := range reply.Configs {
		h.node.Configured(c)
	}
	h.hasChoice.Store(len(reply.Masters) > 1 && !h.report.Large())
	if !h.report.Answered(reply) {
		return
	}
	h.away.Note(nil)
	if h.completeMove() {
		h.judging.Do(func() { close(h.judgement) })
	}
	taken := h.report.Taken()
	if !h.accepted.Swap(true) {
		h.node.Log.Debug("registered", "master", master, "volumes", len(taken)) // the master logs it, and an outage has its own lines
	}
	h.taken.Store(&taken)
	h.mu.Lock()
	defer h.mu.Unlock()
	close(h.learned)
	h.learned = make(chan struct{})
}

// WatchSpace checks the free space on the disks until ctx ends, whether masters answer or not.
func (h *Reporter) WatchSpace(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-pause.Tick(min(h.cfg.Pulse, maxSpaceInterval)):
		}
		if h.node.Store.CheckSpace() {
			h.Kick()
		}
	}
}

// leave reports to the master that this server stops, so that no more clients are sent here.
func (h *Reporter) leave() {
	if !h.accepted.Swap(false) {
		return
	}
	message := h.compose()
	message.Leaving = true
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	switch err := h.node.Client.PostJSON(ctx, h.report.Master(), h.report.Path(), message, nil); {
	case errors.Is(err, syscall.ECONNREFUSED): // the master has stopped, as a master in the same process does first
	case err != nil:
		h.node.Log.Info("master was not told that this server stops", "master", h.report.Master(), "error", err)
	}
}
