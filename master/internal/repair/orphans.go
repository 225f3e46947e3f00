package repair

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/node"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

const (
	// comparedAtOnce bounds the orphan replicas that are compared or deleted in one heartbeat interval.
	comparedAtOnce = 256
	// retryPulses is the number of heartbeat intervals after which a comparison without a verdict is repeated.
	retryPulses = 3
)

// Orphans has the primaries compare orphan replicas with their volumes. It deletes the copies that hold nothing else, and protects the copies
// with records that their volumes lack. The verdicts come from the copies' own files, so each leader finds the same.
type Orphans struct {
	rp *Controller

	mu       sync.Mutex
	findings map[blob.VolumeID]map[state.ServerID]finding
}

// finding is the result of a comparison.
type finding struct {
	of      compared
	at      time.Time
	verdict wire.OrphanVerdict
	// reclaimed says that an operator has had the volume take over the orphan's records. The orphan may be replaced or deleted now.
	reclaimed bool
}

// compared is what a verdict depends on.
type compared struct {
	extent topology.Extent // of the orphan
	epoch  uint64          // of the volume
	short  bool            // see wire.CompareOrphan
}

func (o *Orphans) stateOf(v *state.Volume, s *topology.Stray) compared {
	return compared{topology.ExtentOf(&s.Info), v.Epoch, isOlder(o.rp.term.Tree, v)}
}

// isOlder reports whether the last member of a volume with several copies lacks records that were committed. Further copies of that
// member would hide the loss.
func isOlder(tree *topology.Tree, v *state.Volume) bool {
	return v.Copies() > 1 && tree.TroubleOf(v.ID) == topology.Older
}

func (o *Orphans) findingOf(id blob.VolumeID, server state.ServerID) finding {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.findings[id][server]
}

// note keeps a finding, and returns the finding that counts.
func (o *Orphans) note(id blob.VolumeID, server state.ServerID, f finding) finding {
	o.mu.Lock()
	defer o.mu.Unlock()
	before := o.findings[id][server]
	if before.of.extent == f.of.extent { // a comparison that has failed, or was slow, does not undo what is known of the same files
		if f.reclaimed = f.reclaimed || before.reclaimed; f.verdict == "" && before.verdict == wire.OrphanAhead {
			f.verdict = wire.OrphanAhead
		}
	}
	if f.reclaimed {
		f.verdict = wire.OrphanUnproven
	}
	if f.verdict == wire.OrphanAhead && before.verdict != f.verdict {
		o.rp.term.Log.Error("an orphan replica has acknowledged writes that its volume lacks: volume.reclaim in weed shell brings them back",
			"volume", uint32(id), "server", o.rp.term.AddressOf(server))
	}
	if o.findings[id] == nil {
		o.findings[id] = map[state.ServerID]finding{}
	}
	o.findings[id][server] = f
	return f
}

// VerdictOf implements health.Orphans.
func (o *Orphans) VerdictOf(id blob.VolumeID, server state.ServerID) wire.OrphanVerdict {
	return o.findingOf(id, server).verdict
}

// Ahead implements health.Orphans.
func (o *Orphans) Ahead(id blob.VolumeID) (servers []state.ServerID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for server, f := range o.findings[id] {
		if f.verdict == wire.OrphanAhead {
			servers = append(servers, server)
		}
	}
	slices.Sort(servers)
	return servers
}

// with returns the volume of each orphan replica with a verdict, in order.
func (o *Orphans) with(verdict wire.OrphanVerdict) (ids []blob.VolumeID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for id, servers := range o.findings {
		for _, f := range servers {
			if f.verdict == verdict {
				ids = append(ids, id)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// Lacking implements health.Orphans.
func (o *Orphans) Lacking() []blob.VolumeID { return slices.Compact(o.with(wire.OrphanAhead)) }

// CountUnproven counts the orphan replicas that no volume needs, and that only an operator removes.
func (o *Orphans) CountUnproven() (n int) {
	for _, id := range o.with(wire.OrphanUnproven) {
		if v, ok := o.rp.term.Machine.Volume(id); ok && len(v.Members) >= v.Copies() && !o.rp.IsCopying(id) {
			n++
		}
	}
	return n
}

// on returns the orphan replica of a volume on a server.
func (o *Orphans) on(id blob.VolumeID, server state.ServerID) (topology.Stray, bool) {
	orphans := o.rp.term.Tree.Strays(id)
	if i := slices.IndexFunc(orphans, func(s topology.Stray) bool { return s.At.Name == string(server) }); i >= 0 {
		return orphans[i], true
	}
	return topology.Stray{}, false
}

// ask sends a command about an orphan replica to the primary. A primary that is too old for it gives no verdict.
func (o *Orphans) ask(v *state.Volume, server string, reclaim bool) (status wire.OrphanStatus, err error) {
	order := wire.CompareOrphan{ID: uint32(v.ID), Server: server, Short: isOlder(o.rp.term.Tree, v), Reclaim: reclaim}
	if err = o.rp.term.Order(string(v.Primary), wire.PathOrphanCompare, order, &status); errors.Is(err, client.ErrNotFound) {
		return status, nil
	}
	return status, err
}

func (o *Orphans) compare(v *state.Volume, s *topology.Stray) (finding, error) {
	of := o.stateOf(v, s)
	status, err := o.ask(v, s.At.Name, false)
	return o.note(v.ID, state.ServerID(s.At.Name), finding{of: of, at: o.rp.term.Now(), verdict: status.Verdict}), err
}

var errAhead = fmt.Errorf("%w: the copy there has acknowledged writes that the volume lacks: volume.reclaim brings them back", node.ErrRefused)

// mayReplace returns nil if the copy on a server may be overwritten or deleted. The error is errAhead, or says why the primary can't tell now.
func (o *Orphans) mayReplace(v *state.Volume, server state.ServerID) error {
	s, ok := o.on(v.ID, server)
	if !ok {
		return nil
	}
	f, err := o.compare(v, &s)
	if f.verdict == wire.OrphanAhead {
		return errAhead
	}
	return err
}

// sweep runs once per heartbeat interval.
func (o *Orphans) sweep() {
	t := o.rp.term
	o.forgetGone()
	if t.CatchingUp() {
		return
	}
	var due []func()
	var last blob.VolumeID // a volume has one veto, so its orphans take turns
	for _, s := range t.Tree.Strays(0) {
		v, known := t.Machine.Volume(blob.VolumeID(s.Info.ID))
		if len(due) == comparedAtOnce {
			break
		}
		if !known || v.ID == last || !node.Served(v) || s.Silent || !belongsTo(v, &s) || !t.Tree.Presence(v.ID, string(v.Primary)).InSync {
			continue
		}
		if to, _ := o.rp.Target(v.ID); to == state.ServerID(s.At.Name) {
			continue // its job compares it
		}
		f := o.findingOf(v.ID, state.ServerID(s.At.Name))
		if f.of != o.stateOf(v, &s) || f.verdict == "" && t.Now().Sub(f.at) >= retryPulses*t.Cfg.Pulse ||
			f.verdict == wire.OrphanSuperseded && o.isNeedless(v, &s) {
			due, last = append(due, func() { o.settle(v, &s) }), v.ID
		}
	}
	async.Each(o.rp.term.Clock, len(due), func(i int) { due[i]() })
}

// belongsTo reports whether an orphan replica has the layout of a volume, and is not on a member.
func belongsTo(v *state.Volume, s *topology.Stray) bool {
	return len(term.Fitting(v, []topology.Stray{*s})) == 1 && !slices.Contains(v.Members, state.ServerID(s.At.Name))
}

// forgetGone drops the findings of copies that are no longer orphans. A volume still lacks its records while the orphan's server is down.
func (o *Orphans) forgetGone() {
	t := o.rp.term
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.findings, func(id blob.VolumeID, servers map[state.ServerID]finding) bool {
		maps.DeleteFunc(servers, func(server state.ServerID, f finding) bool {
			_, there := o.on(id, server)
			return !there && (f.verdict != wire.OrphanAhead || t.Tree.Serves(string(server)))
		})
		_, known := t.Machine.Volume(id)
		return !known || len(servers) == 0
	})
}

func (o *Orphans) settle(v *state.Volume, s *topology.Stray) {
	f, err := o.compare(v, s)
	if err == nil && f.verdict == wire.OrphanSuperseded && o.isNeedless(v, s) && deleteOrphan(o.rp, v, state.ServerID(s.At.Name)) {
		o.rp.term.Log.Info("deleted an old copy that holds nothing else: the volume was rebuilt meanwhile", "volume", uint32(v.ID), "server", s.At.URL)
	}
}

// isNeedless reports whether an orphan replica is a former member, and the volume has all its copies.
func (o *Orphans) isNeedless(v *state.Volume, s *topology.Stray) bool {
	former := s.Info.WholeIn > 0 && s.Info.WholeIn < v.Epoch && !term.Newer(&s.Info, v)
	return former && v.Copies() > 1 && len(v.Members) >= v.Copies() && !o.hasDamagedMember(v) && !o.isCatchingUp(v)
}

// hasDamagedMember reports whether a volume may still need an old copy for a repair.
func (o *Orphans) hasDamagedMember(v *state.Volume) bool {
	return len(o.rp.Changes.blocked(v, wire.ReadOnlyAnyDamage)) > 0
}

func (o *Orphans) isCatchingUp(v *state.Volume) bool {
	return o.rp.IsCopying(v.ID) || o.rp.notInSync(v, "") != ""
}

// Reclaim takes the next step of an operator's command: the volume takes over the records that only an orphan replica has. The orphan then
// becomes a member if the volume lacks one, and is deleted otherwise. The caller repeats the call until the progress is done.
func (o *Orphans) Reclaim(id blob.VolumeID, server state.ServerID) (Progress, error) {
	rp, t := o.rp, o.rp.term
	t.AwaitServers()
	p := Progress{VolumeID: id, To: t.AddressOf(server)}
	s, there := o.on(id, server)
	v, known := t.Machine.Volume(id)
	switch job := rp.Copies.Of(id); {
	case !t.Tree.Serves(string(server)):
		return p, fmt.Errorf("%w: %s is down: start that server", node.ErrRefused, p.To)
	case job != nil && job.To == server:
		return job.Progress(), nil
	case !there:
		p.Done = true
		return p, nil
	case t.CatchingUp():
		return p, node.ErrCatchingUp
	case !known && t.Machine.View().Removed(id):
		err := t.DeleteCopy(string(server), id, s.Info.Collection)
		if p.Done = err == nil; p.Done {
			t.Tree.Forget(id, string(server))
		}
		return p, err
	case !known || !node.Served(v) || !belongsTo(v, &s) || t.Tree.TroubleOf(id) == topology.Away:
		return p, fmt.Errorf("%w: the copy on %s can't be compared with its volume: volume.list says why", node.ErrRefused, p.To)
	}
	if f := o.findingOf(id, server); !f.reclaimed || f.of.extent != topology.ExtentOf(&s.Info) {
		if running, err := o.takeRecords(v, &s); running || err != nil {
			p.Doing = "the volume takes over the records that only " + p.To + " has"
			return p, err
		}
	}
	switch {
	case o.hasDamagedMember(v):
		return p, fmt.Errorf("%w: a member is damaged, so the orphan replica stays: volume.list says what to do", node.ErrRefused)
	case o.isCatchingUp(v):
		p.Doing = "its members are catching up"
	case len(v.Members) < v.Copies() && !term.Newer(&s.Info, v):
		return rp.Follow(id, "", server, func() (bool, error) { rp.BringIn(v, server); return false, nil })
	case deleteOrphan(rp, v, server):
		t.Log.Info("an operator has removed an orphan replica", "volume", uint32(id), "server", p.To)
		p.Done = true
	default:
		p.Doing = p.To + " does not delete its copy yet"
	}
	return p, nil
}

func (o *Orphans) takeRecords(v *state.Volume, s *topology.Stray) (running bool, err error) {
	t := o.rp.term
	status, err := o.ask(v, s.At.Name, true)
	switch {
	case err != nil:
		return false, fmt.Errorf("%w: the primary %s does not take over the records: %s", node.ErrRefused, t.AddressOf(v.Primary), reasonOf(err))
	case status.Running:
		return true, nil
	case status.Verdict == "":
		return false, fmt.Errorf("%w: %s and %s can't compare their copies: upgrade both servers, and check their disks", node.ErrRefused, t.AddressOf(v.Primary), s.At.URL)
	case status.Verdict == wire.OrphanUnrelated:
		return false, fmt.Errorf("%w: the copy on %s has another log, and may come from another cluster: weed export saves its blobs", node.ErrRefused, s.At.URL)
	}
	o.note(v.ID, state.ServerID(s.At.Name), finding{of: o.stateOf(v, s), at: t.Now(), reclaimed: true})
	return false, nil
}

// deleteOrphan deletes a copy that is no member, unless the volume's members have changed. It reports whether the copy is gone.
func deleteOrphan(rp *Controller, seen *state.Volume, server state.ServerID) bool {
	defer rp.groups.Veto(seen.ID, server)()
	if v, ok := rp.term.Machine.Volume(seen.ID); !ok || v.Epoch != seen.Epoch {
		return false
	}
	if rp.term.DeleteCopy(string(server), seen.ID, seen.Collection) != nil {
		return false // the next heartbeat interval tries again
	}
	rp.term.Tree.Forget(seen.ID, string(server))
	return true
}
