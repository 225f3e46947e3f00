package repair

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/task/outage"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

const (
	// StallTimeout is how long a copy may make no progress before it is tried elsewhere.
	StallTimeout = 2 * time.Minute
	// avoidTime is how long a server gets no new copy of a volume after such a copy has failed there.
	avoidTime = 10 * time.Minute
)

// Purpose is why a copy is created.
type Purpose string

const (
	ForRepair  Purpose = "repair"  // a copy has been missing for too long
	ForReturn  Purpose = "return"  // a server holds a copy that is missing
	forAdopt   Purpose = "adopt"   // like ForReturn, at an operator's request
	forMove    Purpose = "move"    // an operator wants it elsewhere
	forDrain   Purpose = "drain"   // a server is to be emptied
	forReplica Purpose = "replica" // an operator does not want to wait for the repair
	forChange  Purpose = "change"  // the volume is to have another placement
	forSpread  Purpose = "spread"  // a machine holds more than its share, a volume leaves its rack, or a member has no space for a vacuum
)

// limited reports whether a copy waits for replication capacity. An operator's job does not wait, but it counts.
func (p Purpose) limited() bool {
	return p == ForRepair || p == forDrain || p == ForReturn || p == forChange || p == forSpread
}

// needless reports whether the copy is no longer needed, because the volume has enough members.
func (p Purpose) needless(v *state.Volume) bool {
	if p == forChange {
		return !v.Change.Pending()
	}
	return p != forMove && p != forDrain && p != forSpread && len(v.Members) >= v.Copies()
}

// A Job makes a server a member of a volume, and then removes the member that it replaces, if any. Records and reports drive
// it, so each step may be repeated, also by the next leader.
type Job struct {
	ID   blob.VolumeID
	To   state.ServerID // becomes a member
	from state.ServerID // is then excluded, and its copy is deleted; "" for none
	Why  Purpose

	reads     state.ServerID // the primary when it began
	units     int            // its share of the replication capacity
	began     time.Time
	addressOf func(state.ServerID) string // for messages
	compared  bool                        // the server's copy may be overwritten; owned by the step that runs

	mu        sync.Mutex            // guards what follows
	plan      *topology.Reservation // the slot for the copy until it is created; nil if the copy exists
	made      bool                  // this job created the copy
	tried     bool                  // the server has been sent a command for this job
	canceled  bool                  // a better copy has appeared
	bytes, of int64                 // bytes of the log that have arrived, and its length
	counted   int64                 // bytes of the copy's file that have arrived
	measured  bool                  // the primary has reported the progress at least once
	moved     time.Time             // time of the last progress
	doing     string
}

// Progress is a replication job as reports show it.
type Progress struct {
	VolumeID blob.VolumeID `json:"volumeId"`
	From     string        `json:"from,omitempty"` // host:port, as is To
	To       string        `json:"to,omitempty"`
	Why      Purpose       `json:"why,omitempty"`
	Doing    string        `json:"doing,omitempty"`
	Bytes    int64         `json:"bytes"` // of the log that have arrived
	Of       int64         `json:"of"`
	Done     bool          `json:"done"`
}

// Progress returns the progress of the job.
func (c *Job) Progress() Progress {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Progress{VolumeID: c.ID, From: c.addressOf(c.from), To: c.addressOf(c.To), Why: c.Why, Doing: c.doing, Bytes: c.bytes, Of: c.of}
}

// does says what the replication job waits for. It names servers by their addresses.
func (c *Job) does(format string, args ...any) {
	for i, arg := range args {
		if server, is := arg.(state.ServerID); is {
			args[i] = c.addressOf(server)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.doing = fmt.Sprintf(format, args...)
}

func (c *Job) isMade() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.made
}

// cancel marks the job. Call it through Jobs.cancel, which also triggers the next step.
func (c *Job) cancel() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.canceled = true
}

// noteProgress notes how many bytes have arrived.
func (c *Job) noteProgress(bytes, of int64, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if bytes > c.bytes {
		c.moved = now
	}
	c.bytes, c.of, c.tried = bytes, of, true
	c.doing = fmt.Sprintf("%s: %s has %d of %d bytes", c.Why, c.addressOf(c.To), bytes, of)
}

func (c *Job) idleFor(now time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return now.Sub(c.moved)
}

// startJob begins a replication job. If the volume already has a job, startJob only releases the new job's plan.
func (rp *Controller) startJob(c *Job) {
	now := rp.term.Now()
	c.addressOf = rp.term.AddressOf
	var claims space.Claims
	if v, ok := rp.term.Machine.Volume(c.ID); ok {
		if c.reads, c.units = v.Primary, rp.unitsOf(v, c.To); c.plan != nil {
			claims = space.Claims{string(c.To): {Takes: int64(copyBytes(rp.term.Tree, v))}}
		}
	}
	c.began, c.moved, c.doing = now, now, string(c.Why)+": begins"
	rp.Copies.mu.Lock()
	_, busy := rp.Copies.open[c.ID]
	if !busy {
		rp.Copies.open[c.ID] = c
		rp.Copies.touched[c.ID] = struct{}{}
		rp.Copies.load.add(c, 1)
		rp.term.Ledger.Set(space.Copying, c.ID, claims)
		delete(rp.Copies.failed, c.ID)
		delete(rp.Copies.refused, c.ID)
	}
	rp.Copies.mu.Unlock()
	if busy {
		if c.plan != nil {
			rp.term.Tree.Release(c.plan)
		}
		return
	}
	rp.term.Log.Info("a copy of a volume is being created", "volume", uint32(c.ID), "why", string(c.Why), "to", rp.term.AddressOf(c.To), "from", rp.term.AddressOf(c.from))
	async.Kick(rp.Copies.Due)
}

// advanceJobs starts the jobs that are due, and takes the next step of each job with news. Once per heartbeat interval it advances all jobs.
func (rp *Controller) advanceJobs(pulse bool) {
	if pulse {
		rp.Copies.noteHardware(rp.term.Tree.WalkServers)
	}
	rp.startDrains()
	rp.startRepairs()
	rp.dropSurplus()
	rp.spreader.start(pulse)
	rp.racks.start()
	for _, c := range rp.Copies.next(pulse) {
		rp.Copies.steps.Start(c.ID, func() error {
			over, err := rp.advance(c)
			if over || err != nil {
				rp.endJob(c, err)
			}
			return err
		})
	}
}

var notCopied = outage.Kind{Began: "a copy of a volume could not be created"}

// endJob closes a replication job, which has failed if err is not nil.
func (rp *Controller) endJob(c *Job, err error) {
	c.mu.Lock()
	plan, tried := c.plan, c.tried
	c.plan = nil
	c.mu.Unlock()
	if plan != nil {
		rp.term.Tree.Release(plan)
	}
	rp.Copies.mu.Lock()
	delete(rp.Copies.open, c.ID)
	rp.Copies.load.add(c, -1)
	rp.term.Ledger.Set(space.Copying, c.ID, nil)
	if err != nil {
		rp.Copies.failed[c.ID] = failedJob{c.from, c.To, err}
		if tried {
			rp.Copies.avoid[term.CopyKey{Volume: c.ID, Server: c.To}] = rp.term.Now()
		}
	}
	rp.Copies.mu.Unlock()
	rp.term.Troubles.Note(&notCopied, term.CopyKey{Volume: c.ID, Server: c.To}, err, "volume", uint32(c.ID), "why", string(c.Why), "to", rp.term.AddressOf(c.To))
	if err == nil {
		rp.term.Log.Info("a volume has the right copies", "volume", uint32(c.ID), "why", string(c.Why), "to", rp.term.AddressOf(c.To),
			"from", rp.term.AddressOf(c.from), "seconds", int(rp.term.Now().Sub(c.began).Seconds()))
	}
	async.Kick(rp.Copies.Due)
	async.Kick(rp.Changes.due)
	async.Kick(rp.term.SettlingDue)
}

// advance takes the steps that are possible now. over is true when nothing is left to do. An error ends the job too.
func (rp *Controller) advance(c *Job) (over bool, err error) {
	var epoch uint64
	for { // a step that has changed the record may be followed by the next step at once
		v, ok := rp.term.Machine.Volume(c.ID)
		if !ok || !node.Served(v) {
			return true, nil
		}
		if v.Epoch == epoch {
			return false, nil
		}
		epoch = v.Epoch
		c.mu.Lock()
		canceled := c.canceled
		c.mu.Unlock()
		isMember := slices.Contains(v.Members, c.To)
		switch {
		case c.Why == forSpread && isMember && len(v.Members) <= v.Copies() && slices.Contains(v.Members, c.from):
			return true, nil // another member was lost meanwhile, so the volume needs the old copy
		case !isMember && (canceled || c.Why.needless(v) || rp.isGone(c) || c.Why == ForReturn && rp.term.Deserted(v)):
			rp.abandon(c)
			return true, nil
		case !isMember && c.from == "" && rp.term.Deserted(v) && !rp.term.HasCopy(v.ID, string(c.To)):
			// Nothing is left to copy from. The job would keep other volumes waiting, and its empty copy would be in the way of a restore.
			return true, nil
		case !isMember:
			err = rp.bring(c, v)
		case c.from == "":
			return rp.handovers.share(c, v), nil
		case slices.Contains(v.Members, c.from):
			rp.takeOut(c, v)
		case rp.removeLeft(c, v):
			return true, nil
		}
		if err != nil {
			rp.abandon(c) // the primary may have begun already
			return false, err
		}
		if c.idleFor(rp.term.Now()) > StallTimeout {
			if !isMember {
				rp.abandon(c)
			}
			return true, fmt.Errorf("there is no progress: %s", c.Progress().Doing)
		}
	}
}

// isGone reports whether the existing copy that a job relies on has disappeared, for example because the heartbeat that reported it was
// older than its deletion. The copy is not created again, because another server may be the better choice now. A returning copy also counts
// as gone while its server is down: otherwise waiting for it would block the repair. A new job begins when that server is back.
func (rp *Controller) isGone(c *Job) bool {
	switch {
	case c.Why == forChange || c.Why == forSpread: // another server may take the copy at once
		return !rp.term.Tree.Serves(string(c.To))
	case c.Why != ForReturn && c.Why != forAdopt:
		return false
	case !rp.term.Tree.Serves(string(c.To)):
		return c.Why == ForReturn
	}
	return !rp.term.HasCopy(c.ID, string(c.To))
}

// bring creates an empty copy on the job's server if necessary, and tells the primary to bring that copy up to date. Transient failures are
// retried until the job stalls.
func (rp *Controller) bring(c *Job, v *state.Volume) error {
	to, primary := string(c.To), string(v.Primary)
	for _, server := range []state.ServerID{v.Primary, c.To} {
		if !rp.term.Tree.Serves(string(server)) {
			c.does("%s: %s does not respond", c.Why, server)
			return nil
		}
	}
	if rp.term.LostEnd(v) && len(v.Members) == 1 {
		return node.ErrLostEnd
	}
	if !rp.term.HasCopy(v.ID, to) {
		if there, err := rp.makeCopy(c, v); err != nil || !there {
			return err
		}
	}
	var status wire.ReplicationStatus
	c.mu.Lock()
	found := !c.made
	c.mu.Unlock()
	if found && !c.compared {
		if err := rp.Orphans.mayReplace(v, c.To); errors.Is(err, errAhead) {
			if c.Why == ForReturn { // no operator waits for this job, and the volume's reason says what to do
				rp.Copies.cancel(c)
				return nil
			}
			return err
		} else if err != nil {
			c.does("%s: the primary %s does not compare the copy on %s yet: %s", c.Why, v.Primary, c.To, reasonOf(err))
			return nil
		}
		c.compared = true
	}
	compare := found && slices.ContainsFunc(rp.term.Tree.Strays(v.ID), func(s topology.Stray) bool { return s.At.Name == to && term.NeverMember(&s.Info) })
	coded := slices.ContainsFunc(rp.term.Tree.Strays(v.ID), func(s topology.Stray) bool { return s.At.Name == to && s.Info.Code != 0 })
	add := wire.ChangeCopies{ID: uint32(v.ID), Add: to, Compare: compare, Coded: coded}
	if err := rp.term.Order(primary, wire.PathVolumeCopies, add, &status); err != nil {
		c.does("%s: the primary %s does not copy yet: %s", c.Why, v.Primary, reasonOf(err))
		return nil
	}
	if slices.Contains(status.Members, to) {
		rp.noteProgress(c, status.Length, status.Length)
	} else {
		rp.noteProgress(c, status.Learners[to], status.Length)
	}
	return nil
}

// makeCopy tells the server to create the empty copy. there is true when the server has created it. If the server already has a copy that it
// has not reported yet, the job waits for the report: that copy may be good.
func (rp *Controller) makeCopy(c *Job, v *state.Volume) (there bool, err error) {
	// Without a size, the server would take the copy of a volume that is being moved for a new volume.
	order := wire.CreateVolume{ID: uint32(v.ID), Collection: v.Collection, Replication: v.Placement.String(), TTL: v.TTL.String(),
		Bytes: max(copyBytes(rp.term.Tree, v), 1), Reserve: mayBorrow(v)}
	var info wire.VolumeInfo
	err = rp.term.CreateCopy(string(c.To), order, &info)
	var refused *client.StatusError
	if errors.As(err, &refused) && refused.Status == http.StatusConflict {
		c.does("%s: %s has a copy that it has yet to report", c.Why, c.To)
		return false, nil
	}
	if refused != nil {
		c.noteProgress(0, 0, rp.term.Now())
		return false, fmt.Errorf("%s does not create the copy: %s", rp.term.AddressOf(c.To), refused.Message)
	}
	if err != nil {
		c.does("%s: %s does not respond", c.Why, c.To)
		return false, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.made = true
	if c.plan != nil {
		rp.term.Tree.Settle(rp.term.Now(), c.plan, []wire.VolumeInfo{info})
		c.plan = nil
	}
	return true, nil
}

// takeOut excludes the replaced member, once all other members have everything that is committed.
func (rp *Controller) takeOut(c *Job, v *state.Volume) {
	if waits := rp.notInSync(v, c.from); waits != "" {
		c.does("%s: %s is not in sync yet", c.Why, waits)
		return
	}
	order := wire.ChangeCopies{ID: uint32(v.ID), Drop: string(c.from)}
	if v.Primary == c.from {
		order = wire.ChangeCopies{ID: uint32(v.ID), Lead: string(c.To)}
	}
	c.does("%s: %s is being removed", c.Why, c.from)
	if err := rp.term.Order(string(v.Primary), wire.PathVolumeCopies, order, nil); err != nil {
		c.does("%s: the primary %s does not remove %s yet: %s", c.Why, v.Primary, c.from, reasonOf(err))
	}
}

// notInSync returns a member that has not reported, in the current epoch, that it has everything that is committed. It ignores the member
// but, and returns "" if all others are in sync.
func (rp *Controller) notInSync(v *state.Volume, but state.ServerID) state.ServerID {
	for _, member := range v.Members {
		if p := rp.term.Tree.Presence(v.ID, string(member)); member != but && (!p.Heard || !p.InSync) {
			return member
		}
	}
	return ""
}

// removeLeft deletes the copy on the server that the volume was moved from. over is true when that copy is gone.
func (rp *Controller) removeLeft(c *Job, v *state.Volume) (over bool) {
	from := string(c.from)
	if !rp.term.Tree.Serves(from) || !rp.term.HasCopy(v.ID, from) {
		return true
	}
	if waits := rp.notInSync(v, ""); waits != "" || len(v.Members) == 0 {
		c.does("%s: %s is not in sync yet", c.Why, waits)
		return false
	}
	if err := rp.term.DeleteCopy(from, v.ID, v.Collection); err != nil {
		c.does("%s: %s does not delete its copy: %s", c.Why, c.from, reasonOf(err))
		return false
	}
	rp.term.Tree.Forget(v.ID, from)
	return true
}

// abandon withdraws the command to make a server a member. It deletes a copy that the job created, unless the server has just become a
// member, or the volume might need the copy.
func (rp *Controller) abandon(c *Job) {
	defer rp.groups.Veto(c.ID, c.To)()
	v, ok := rp.term.Machine.Volume(c.ID)
	if !ok || slices.Contains(v.Members, c.To) {
		return
	}
	primary, to := string(v.Primary), string(c.To)
	if err := rp.term.Order(primary, wire.PathVolumeCopies, wire.ChangeCopies{ID: uint32(v.ID), Forget: to}, nil); err != nil {
		rp.term.Log.Warn("a primary continues a replication job that is no longer needed", "volume", uint32(v.ID), "primary", rp.term.AddressOf(v.Primary), "to", rp.term.AddressOf(c.To), "err", err)
		return
	}
	c.mu.Lock()
	made := c.made
	c.mu.Unlock()
	if !made || !rp.term.Tree.Presence(v.ID, primary).Holds {
		return
	}
	if err := rp.term.DeleteCopy(to, v.ID, v.Collection); err != nil {
		rp.term.Log.Warn("an unfinished copy is left as an orphan replica", "volume", uint32(v.ID), "server", rp.term.AddressOf(c.To), "err", err)
		return
	}
	rp.term.Tree.Forget(v.ID, to)
}

// reasonOf returns a server's error message, or says that the server did not respond.
func reasonOf(err error) string {
	var refused *client.StatusError
	if errors.As(err, &refused) {
		return refused.Message
	}
	return "it can't be reached"
}
