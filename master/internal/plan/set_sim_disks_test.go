package plan

import (
	"bytes"
	"cmp"
	"errors"
	"hash/crc32"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/master/state"
)

// The volume servers of the simulation of sets. They keep fragments in maps, and follow the rules of package stripe.

type simColumn struct {
	wire.Column
	fragments map[blob.Key]stripe.Fragment
	damaged   map[blob.Key]bool // as far as a scrub has found that
	deleted   map[blob.Key]bool // since the last job began
	length    uint64
	result    stripe.Result
	stored    erasure.ColumnState // only its skipped keys
	twin      bool
	members   []state.ServerID // once the twin is released
	knownIn   uint64           // the last life of its server in which the masters had its set
}

func newSimColumn(c wire.Column) *simColumn {
	return &simColumn{Column: c, fragments: map[blob.Key]stripe.Fragment{}, damaged: map[blob.Key]bool{}, deleted: map[blob.Key]bool{}}
}

func (c *simColumn) append(key blob.Key, f stripe.Fragment) error {
	if c.deleted[key] {
		return stripe.ErrGone
	}
	f.Data = bytes.Clone(f.Data)
	c.fragments[key], c.length = f, c.length+1
	delete(c.damaged, key)
	return nil
}

func (c *simColumn) check(id blob.VolumeID, key blob.Key, f stripe.Fragment) error {
	return stripe.CheckFragment(c.Column, blob.FileID{Volume: id, Key: key}, f.Pairs, len(f.Data), crc32.Checksum(f.Data, crc32.MakeTable(crc32.Castagnoli)))
}

func inOrder[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

type simDisk map[blob.VolumeID]*simColumn

func (d simDisk) clone() simDisk {
	next := simDisk{}
	for id, c := range d {
		next[id] = &simColumn{c.Column, maps.Clone(c.fragments), maps.Clone(c.damaged), map[blob.Key]bool{}, c.length, c.result, c.stored, c.twin, c.members, c.knownIn}
	}
	return next
}

type simHolder struct {
	name            state.ServerID
	down, draining  bool
	life, sequence  uint64
	disk, olderDisk simDisk
	reported        map[blob.VolumeID]uint64 // the epochs of the ordinary copies in its last heartbeat
}

func (w *setSim) holder(name state.ServerID) *simHolder {
	if i := slices.IndexFunc(w.holders, func(h *simHolder) bool { return h.name == name }); i >= 0 {
		return w.holders[i]
	}
	return &simHolder{down: true}
}

// reach returns a column if its server is up, and admits an operation.
func (w *setSim) reach(server state.ServerID, id blob.VolumeID, epoch uint64, op stripe.Operation) *simColumn {
	h := w.holder(server)
	c := h.disk[id]
	switch {
	case h.down || c == nil:
		return nil
	case c.isOrdinary() && epoch == 0 && op == stripe.Read:
	case c.isOrdinary():
		return nil
	case w.bug == ordinaryRequestsPass && epoch == 0, w.bug == putsIgnoreFences && op == stripe.Put:
	case stripe.Admit(c.Column, epoch, op) != nil:
		return nil
	}
	return c
}

func (w *setSim) put(at state.Column, id blob.VolumeID, key blob.Key, f stripe.Fragment) bool {
	c := w.reach(at.Holder, id, at.Epoch, stripe.Put)
	if c == nil || c.check(id, key, f) != nil {
		return false
	}
	if w.isRemoved(blob.VolumeID(c.First)) && c.knownIn != w.holder(at.Holder).life { // see stripe.ErrUnconfirmed
		return false
	}
	if before, has := c.fragments[key]; has && w.bug != keysAreOverwritten {
		return bytes.Equal(before.Data, f.Data)
	}
	delete(c.deleted, key)
	return c.append(key, f) == nil
}

// erase reports whether the column has confirmed the delete.
func (w *setSim) erase(at state.Column, id blob.VolumeID, key blob.Key) bool {
	if at.Ordinary {
		w.eraseOrdinary(id, key)
		return true
	}
	c := w.reach(at.Holder, id, at.Epoch, stripe.Delete)
	if c != nil && !c.twin {
		delete(c.fragments, key)
		delete(c.damaged, key)
		c.deleted[key] = true
	}
	return c != nil && stripe.ConfirmDelete(c.Column) == nil
}

func (h *simHolder) scrub() {
	for id, c := range h.disk {
		for key, f := range c.fragments {
			if c.check(id, key, f) != nil {
				c.damaged[key] = true
			}
		}
	}
}

func (h *simHolder) heartbeat() *wire.Heartbeat {
	h.sequence, h.reported = h.sequence+1, map[blob.VolumeID]uint64{}
	hb := &wire.Heartbeat{URL: string(h.name), Max: 99, Full: true, Columns: true, Incarnation: h.life, Sequence: h.sequence}
	for _, id := range inOrder(h.disk) {
		c := h.disk[id]
		if c.isOrdinary() {
			h.reported[id] = c.Epoch
			continue
		}
		hb.Volumes = append(hb.Volumes, wire.VolumeInfo{ID: uint32(id), Version: 3, Column: c.Column, SizeBytes: c.length, FileCount: uint64(len(c.fragments)),
			Gaps: wire.ColumnGaps{Lacking: uint32(len(c.damaged) + c.result.Lacking), Skipped: uint32(len(c.result.Skipped) - c.result.Lacking)}})
	}
	return hb
}

// simReader is a stripe.Reader. The rest of the world goes on between its calls.
type simReader struct{ *setSim }

func (r simReader) source(s wire.ColumnSource) *simColumn {
	if !r.calm && r.rng.IntN(6) == 0 {
		r.meanwhile()
	}
	return r.reach(state.ServerID(s.Server), blob.VolumeID(s.ID), s.Epoch, stripe.Read)
}

func (r simReader) Keys(s wire.ColumnSource, after, until uint64) (page wire.ColumnKeys, _ error) {
	c := r.source(s)
	if c == nil && r.bug == silentSourcesSeemEmpty {
		return wire.ColumnKeys{Phase: wire.ColumnClosed}, nil
	} else if c == nil {
		return page, errSim
	}
	within := func(keys []blob.Key) (some []uint64) {
		for _, key := range keys {
			if uint64(key) > after && uint64(key) <= until {
				some = append(some, uint64(key))
			}
		}
		return some
	}
	page = wire.ColumnKeys{Phase: c.Phase, Keys: within(inOrder(c.fragments)), Damaged: within(inOrder(c.damaged)),
		Skipped: within(c.stored.Skipped), Later: within(c.stored.LaterKeys())}
	page.Places, page.Sizes = make([]uint32, len(page.Keys)), slices.Repeat([]uint32{simStripeBytes}, len(page.Keys))
	return page, nil
}

func (r simReader) Read(key blob.Key, readings []stripe.Reading, _ bool) {
	offset := -1
	for i := range readings {
		to, c := &readings[i], r.source(readings[i].Source)
		if c == nil {
			to.Err = errSim
			continue
		}
		f, has := c.fragments[key]
		if r.bug == fragmentsMatchByOffset {
			if keys := inOrder(c.fragments); offset < 0 {
				offset = slices.Index(keys, key)
			} else if offset < len(keys) {
				f = c.fragments[keys[offset]]
			}
		}
		switch {
		case !has:
			to.Err = stripe.ErrGone
		case c.damaged[key]:
			to.Err = erasure.ErrDamaged
		default: // damage that no scrub has found is passed on, and the job has to notice it
			to.Pairs, to.Data = f.Pairs, append(to.Data, f.Data...)
		}
	}
}

func (simReader) Buffer(bytes int) ([]byte, func(), error) {
	return make([]byte, bytes), func() {}, nil
}

// obey carries out a command of any leader.
func (w *setSim) obey(o ColumnOrder) (status wire.ColumnStatus, err error) {
	h, id := w.holder(o.Server), blob.VolumeID(o.ID)
	c := w.reach(o.Server, id, o.Column.Epoch, stripe.Read)
	job := &stripe.Job{ID: id, Column: o.Column, Sources: o.Sources, Needless: o.Needless, Short: o.Short, Reader: simReader{w}}
	switch {
	case h.down:
		err = errSim
	case o.Builds() && c == nil:
		err = w.rebuild(h, job, o.Step)
	case o.Step == wire.StepVerify:
		job.Local = wire.ColumnSource{ID: o.ID, Server: string(o.Server)}
		err = job.Verify(func() error { return nil })
	case c == nil, o.Step == wire.StepTwin, o.Step == wire.StepClone, o.Step == wire.StepRelease && !c.twin:
		err = errSim
	case o.Step == wire.StepRelease:
		for _, name := range o.Twins.Members {
			c.members = append(c.members, state.ServerID(name))
		}
	case o.Step == wire.StepReopen:
		if err = stripe.AdmitReopening(c.Column, o.Column.Epoch, o.Next); err == nil {
			c.Epoch, c.Phase = o.Next, wire.ColumnOpen
		}
	case o.Step == wire.StepDiscard:
		delete(h.disk, id)
	case o.Step == wire.StepClose:
		c.Phase = max(c.Phase, o.Column.Phase)
	case o.Step == wire.StepComplete:
		job.Local = wire.ColumnSource{ID: o.ID, Server: string(o.Server), Epoch: c.Epoch}
		status.Covered, err = w.complete(c, job)
	}
	if err == nil {
		w.seen[string(o.Step)]++
	}
	return status, err
}

func (w *setSim) rebuild(h *simHolder, job *stripe.Job, step wire.ColumnStep) (err error) {
	if old := h.disk[job.ID]; old != nil && old.Epoch > job.Column.Epoch || old.isOrdinary() {
		return errSim
	} else if old != nil && step != wire.StepClone {
		old.Phase = max(old.Phase, wire.ColumnClosed)
		job.Local = wire.ColumnSource{ID: uint32(job.ID), Server: string(h.name), Epoch: old.Epoch, Former: true}
	}
	built, life := newSimColumn(job.Column), h.life
	job.Append = built.append
	switch built.twin = step != wire.StepRebuild; {
	case step == wire.StepClone:
		err = job.Clone()
	case step == wire.StepTwin && w.bug != twinsSkipKeys:
		err = job.Twin()
	default:
		built.result, err = job.Rebuild()
	}
	if _, stays := errors.AsType[*stripe.IncompleteError](err); stays && !built.twin && !h.disk[job.ID].twin && h.life == life {
		built, err = w.renew(h, job)
	}
	if err != nil || h.life != life {
		return errSim
	}
	built.stored.SkipInRebuild(built.result.Skipped)
	earlier := h.disk[job.ID]
	h.disk[job.ID] = built
	for _, s := range w.rows {
		// The earlier column on this server may be one of the k sources that are left. The keys that it lacks are fetched later.
		postponed := earlier != nil && s.set.ID == built.Set && !s.isIn(earlier, job.ID) && built.result.Unheard != nil && slices.Contains(built.result.Skipped, s.key)
		if _, has := built.fragments[s.key]; !has && s.set.ID == built.Set && (built.twin || w.isInAll(s, job.Sources) && !postponed) {
			w.failf("the rebuilt volume %d lacks the stripe %d, although it is a twin or all its sources have that", job.ID, s.key)
		}
	}
	return nil
}

// renew appends to the earlier column on a server, and returns what that column is to become.
func (w *setSim) renew(h *simHolder, job *stripe.Job) (*simColumn, error) {
	old := h.disk[job.ID]
	clear(old.deleted)
	job.Append = old.append
	result, err := job.Renew()
	renewed := new(*old)
	renewed.Column, renewed.result = job.Column, result
	w.seen["renewal"]++
	return renewed, err
}

func (w *setSim) complete(c *simColumn, job *stripe.Job) ([]wire.ColumnSource, error) {
	if err := stripe.Admit(c.Column, c.Epoch, stripe.Repair); err != nil {
		return nil, err
	}
	clear(c.deleted)
	job.Append = c.append
	result, err := job.Complete(func() error { return nil })
	if result == nil {
		return nil, err
	}
	c.result = *result
	c.stored.SkipInComparison(result.Skipped, result.Unheard == nil)
	for _, s := range job.Sources {
		if s.ID == job.Local.ID && w.bug == formersGoUncompared {
			result.Covered = append(result.Covered, s)
		}
		for i := 0; i < len(result.Skipped) && w.bug == repairDeletesSkippedKeys; i++ {
			w.erase(state.Column{Holder: state.ServerID(s.Server), Epoch: s.Epoch}, blob.VolumeID(s.ID), result.Skipped[i])
		}
	}
	for _, s := range result.Covered {
		w.doomed[s] = true
	}
	return result.Covered, err
}
