package erasure

import (
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/cluster/space"
	"weed/internal/wire"
	"weed/master/internal/term"
	"weed/master/state"
)

// backlog is the work that one volume waits for.
type backlog struct {
	rebuild, encode uint64 // in bytes
	kind            wire.WorkKind
	stuck           string // why that work can't go on, and what helps
	frees           bool   // it has claims of the kind space.Waiting
}

// backlogOf returns what a decision has left to do.
func backlogOf(f *facts, o *outlook) (b backlog) {
	code := f.volume.Coding().Code
	begins := slices.ContainsFunc(o.steps, func(s step) bool { return s.turn })
	switch {
	case code.ID != 0 && o.trouble != "":
		b.kind, b.rebuild = wire.WorkRepair, uint64(o.missing)*f.shardBytes(&code)
		if o.margin < 0 && len(o.steps) == 0 {
			b.stuck = "too few of its shards are left: bring back the missing disks or servers"
		} else if o.stuck {
			b.stuck = o.noPlace
		}
	case code.ID != 0 && code.Scheme.Parity < f.volume.Asked().Copies()-1: // as after the store was set to survive more
		if b.kind, b.encode = wire.WorkEncoding, f.liveBytes(); o.unfit || o.noSpace && len(o.steps) == 0 {
			b.stuck = "it needs more parity shards, but " + o.waits
		}
	case o.noPlace != "" && len(o.steps) == 0 && !o.queued && slices.ContainsFunc(code.Holders, func(name state.ServerID) bool { return f.server(name).draining }):
		b.kind, b.stuck = wire.WorkDrain, o.noPlace
	case code.ID == 0 && (o.queued || begins || f.memory.draft != nil):
		b.kind, b.encode = wire.WorkEncoding, f.liveBytes()
	}
	return b
}

// noteBacklog remembers what a decision has left to do. Unlike c.volumes, the backlog has all volumes that wait. It needs c.mu.
func (c *Controller) noteBacklog(f *facts, o *outlook) {
	b := backlogOf(f, o)
	w := c.volumes[f.id]
	keepsFailing := func(s step) bool { return w.rests[s.attempt()].failures >= stuckFailures }
	if w != nil && b.kind != "" && b.stuck == "" && slices.ContainsFunc(o.steps, keepsFailing) {
		b.stuck = w.failure + ". Check that server and its disk"
	}
	var claims space.Claims
	if o.frees {
		claims = f.plainClaims()
	}
	c.term.Ledger.Set(space.Waiting, f.id, claims)
	if b.frees = len(claims) > 0; b.frees != c.backlog[f.id].frees && f.tight && (!b.frees || f.volume.Coding().Code.ID == 0) {
		c.noteFreed() // other volumes have that space now, or may count on it
	}
	if c.backlog[f.id] = b; b.rebuild+b.encode == 0 && b.stuck == "" && !b.frees {
		delete(c.backlog, f.id)
	}
}

// stuckFailures is how often in a row a step fails before its work is reported as stuck.
const stuckFailures = 3

// WhyStuck names the first volume whose work of a kind can't go on, with the remedy. It returns "" if there is none.
func (c *Controller) WhyStuck(kind wire.WorkKind) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var first blob.VolumeID
	for id, b := range c.backlog {
		if b.kind == kind && b.stuck != "" && (first == 0 || id < first) {
			first = id
		}
	}
	if first == 0 {
		return ""
	}
	return fmt.Sprintf("volume %d waits: %s", first, c.backlog[first].stuck)
}

// Backlog returns the size of the shards that are missing, and of the volumes that wait for their encoding.
func (c *Controller) Backlog() (rebuildBytes, encodeBytes uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range c.backlog {
		rebuildBytes, encodeBytes = rebuildBytes+b.rebuild, encodeBytes+b.encode
	}
	return rebuildBytes, encodeBytes
}

// meterOf returns the meter for the work that an order belongs to, and the bytes that count when the order is done. The meter is nil
// for an order that belongs to no such work.
func (c *Controller) meterOf(f *facts, order *wire.ErasureOrder) (*term.Meter, uint64) {
	meters, code := &c.term.Meters, f.volume.Coding().Code
	switch {
	case order.Step == wire.StepPlan || order.Step == wire.StepProve:
		return &meters.Encoding, 0
	case order.Step != wire.StepBuild:
		return nil, 0
	case code.ID == 0:
		return &meters.Encoding, f.liveBytes() / uint64(order.Data+order.Parity)
	case f.condition(&code, order.Number) != intact:
		return &meters.Repair, f.shardBytes(&code)
	case f.server(code.Holders[order.Number]).draining:
		return &meters.Drain, f.shardBytes(&code)
	}
	return nil, 0
}
