package erasure

import (
	"slices"

	"weed/internal/wire"
	"weed/master/internal/term"
)

// backlog is the work that one volume waits for, in bytes.
type backlog struct{ rebuild, encode uint64 }

// noteBacklog remembers what a decision has left to do. Unlike c.volumes, the backlog has all volumes that wait. It needs c.mu.
func (c *Controller) noteBacklog(f *facts, o *outlook) {
	var b backlog
	record := f.volume.Coding()
	begins := slices.ContainsFunc(o.steps, func(s step) bool { return s.turn })
	switch {
	case record.Code.ID != 0 && o.trouble != "":
		b.rebuild = uint64(o.missing) * f.shardBytes(record.Code.Scheme)
	case record.Code.ID == 0 && (o.queued || begins || f.memory.draft != nil):
		b.encode = f.liveBytes()
	}
	if c.backlog[f.id] = b; b == (backlog{}) {
		delete(c.backlog, f.id)
	}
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
		return &meters.Repair, f.shardBytes(code.Scheme)
	case f.server(code.Holders[order.Number]).draining:
		return &meters.Drain, f.shardBytes(code.Scheme)
	}
	return nil, 0
}
