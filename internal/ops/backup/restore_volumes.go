package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/remote"
	"weed/internal/task/pause"
	"weed/internal/text/amount"
	"weed/internal/wire"
	"weed/storage/record"
)

const (
	// The volumes in flight are at most as large as fullInFlight of the largest volume. Small volumes spend most of their time waiting for
	// heartbeats, so more of them may be in flight.
	fullInFlight, mostInFlight = 8, 64
	sendsAtOnce                = 4
	lookEvery                  = 250 * time.Millisecond
	// remindEvery is how often the masters are asked again for missing copies. A new leader does not know of an earlier request.
	remindEvery = 5 * time.Second
)

// phase is how far a volume in flight has come.
type phase uint8

const (
	adopting phase = iota // a server has it, and the masters do not know it yet
	copying
	encoding
	confirming // it has settled before, and has to be readable at the end
	settled
)

// A flight is a volume that is in the cluster, and does not have its final form yet.
type flight struct {
	*repo.Volume
	phase  phase
	status client.ErasureVolume // the last one

	sentTo   string // the server that has got it, until the masters have adopted it; "" after an interruption
	probedAt time.Time
	lostAt   time.Time // since when no probe has found a copy
}

// A filler brings volumes into a cluster. Copies take more space than shards, so it sends only as many volumes as have space for both,
// and sends the next volumes when those are encoded. It keeps no state that the masters do not have, so another filler can continue.
type filler struct {
	masters masters
	copies  copies
	shape   *shape
	// send gives a volume to a server. A failure of that server is a serverError.
	send   func(ctx context.Context, v *repo.Volume, p blob.Placement, server string) error
	warn   func(format string, args ...any)
	atOnce int // calls of send, each for another server

	volumes  []*repo.Volume // all that it restores
	waiting  []*repo.Volume // the largest first, because the last volumes find the least free space
	flights  []*flight
	window   int64     // the most bytes in flight
	movedAt  time.Time // when any volume last made progress
	askedAt  time.Time // when the masters were last asked for missing copies
	noCopies []client.StuckVolume

	sent     int                  // volumes
	failures map[uint32]int       // by volume
	failedAt map[string]time.Time // by server
}

// run sends some volumes. present are those that an interrupted restore has sent. It returns when all have their final form, or when the
// masters can't give it to them. In both cases all volumes can be read.
func (f *filler) run(ctx context.Context, present, missing []*repo.Volume) error {
	f.waiting, f.failures, f.failedAt = slices.Clone(missing), map[uint32]int{}, map[string]time.Time{}
	slices.SortStableFunc(f.waiting, func(a, b *repo.Volume) int { return cmp.Compare(b.Length(), a.Length()) })
	f.volumes = slices.Concat(present, missing)
	for _, v := range f.volumes {
		f.window = max(f.window, fullInFlight*v.Length())
	}
	for _, v := range present {
		f.flights = append(f.flights, &flight{Volume: v})
	}
	if err := f.fill(ctx); err != nil {
		return err
	}
	return f.confirm(ctx)
}

// fill returns when no volume waits or is in flight.
func (f *filler) fill(ctx context.Context) error {
	for f.movedAt = time.Now(); ; {
		if err := persist(ctx, func() error { return f.look(ctx) }); err != nil || len(f.flights)+len(f.waiting) == 0 {
			return err
		}
		sent, err := f.sendNext(ctx)
		switch {
		case err != nil:
		case sent:
			f.movedAt = time.Now()
		case time.Since(f.movedAt) > remote.Patience:
			err = f.giveUp(ctx)
		case !pause.For(ctx, lookEvery):
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
	}
}

// look takes each volume in flight as far as it can go now, and then reads the free space.
func (f *filler) look(ctx context.Context) (err error) {
	lacking, moved := false, false
	for _, one := range f.flights {
		if one.phase == settled { // in a call that has failed later
			continue
		}
		before := *one
		if err := f.advance(ctx, one); err != nil {
			return err
		}
		if err := f.watch(ctx, one); err != nil {
			return err
		}
		changed := one.phase != before.phase || one.status.Margin != before.status.Margin
		if changed && one.phase == copying {
			f.askedAt = time.Time{}
		}
		lacking, moved = lacking || one.phase == copying, moved || changed || one.status.Doing != ""
	}
	f.flights = slices.DeleteFunc(f.flights, func(one *flight) bool { return one.phase == settled })
	if lacking && time.Since(f.askedAt) > remindEvery { // otherwise the masters add the copies after their -repairDelay
		backlog, err := f.masters.ReplicateAll(ctx)
		if err != nil {
			return err
		}
		f.askedAt, f.noCopies = time.Now(), backlog.Stuck
	}
	if f.shape.Overview, err = f.masters.Overview(ctx); moved || len(f.shape.Copyings) > 0 {
		f.movedAt = time.Now()
	}
	return err
}

// advance takes the next steps of a volume. Each may be repeated.
func (f *filler) advance(ctx context.Context, one *flight) error {
	all, err := f.masters.Erasure(ctx, one.ID)
	if errors.Is(err, client.ErrNotFound) || err == nil && len(all.Volumes) == 0 {
		if one.phase != adopting && !one.lostAt.IsZero() {
			return fmt.Errorf("volume %d was lost and given up, and its id can't be used again: restore into a new cluster", one.ID)
		}
		if one.phase != adopting { // all its blobs have expired
			one.phase = settled
		}
		return nil
	} else if err != nil {
		return err
	}
	// The record of a volume that is sent again still names the lost copy.
	if one.status = all.Volumes[0]; one.phase == confirming || one.phase == adopting && one.status.Margin < 0 {
		return nil
	}
	if one.phase == adopting {
		// The volume's own policy comes before its copies, because the masters encode a full volume as soon as it has them.
		if own := f.shape.ownPolicy(one.Volume); own != "" && one.status.Wish != own {
			policies := &wire.Policies{Volumes: map[uint32]string{one.ID: own}}
			if err := f.masters.RestoreRecords(ctx, f.shape.sequences(policies)); err != nil {
				return err
			}
		}
		one.phase, one.sentTo = copying, ""
	}
	switch whole := one.status.Margin >= f.shape.placement(one.Volume).Copies()-1; {
	case one.status.State == client.ErasureCoded, !isCopied(one.Volume):
	case one.phase == encoding && !one.mayHaveExpired(), !whole:
		return nil
	default:
		if begun, err := f.encode(ctx, one); err != nil || begun {
			return err
		}
	}
	return f.release(ctx, one)
}

// mayHaveExpired reports whether it is time to ask for an encoding again. The vacuum before an encoding drops expired blobs, and the masters
// do not encode a volume that is empty then.
func (one *flight) mayHaveExpired() bool {
	super, err := record.ParseSuperblock(one.Head)
	return err == nil && !super.TTL.IsZero() && one.status.State == client.ErasureCopies && time.Since(one.probedAt) >= probeEvery
}

// isCopied reports whether the masters copy and encode a volume. They leave a damaged volume and SeaweedFS's old formats alone.
func isCopied(v *repo.Volume) bool {
	super, err := record.ParseSuperblock(v.Head)
	return err == nil && super.Version == record.Version3 && v.Damage == 0
}

// encode has a volume encoded now, if its policy asks for that and a scheme fits. By themselves the masters would wait until it has been quiet
// for a week, unless it is full. So the volume gets the policy that it inherits as its own policy, until release takes that back.
func (f *filler) encode(ctx context.Context, one *flight) (begun bool, _ error) {
	if data, _ := f.shape.scheme(one.Volume); data == 0 || one.status.State == client.ErasureCopies && !f.hasSlots() {
		return false, nil
	}
	err := f.masters.SetVolumeErasure(ctx, one.ID, f.shape.policy(one.Volume))
	if remote.StatusOf(err) == http.StatusConflict { // it has no blobs, or no scheme fits
		return false, nil
	}
	if err == nil {
		one.phase = encoding
	}
	return err == nil, err
}

// hasSlots reports whether the cluster could create a new volume. Without that, its open volumes are the only place for new blobs.
func (f *filler) hasSlots() bool {
	servers := slices.DeleteFunc(takers(&f.shape.Overview), func(s *wire.ServerOverview) bool { return s.FreeSlots == 0 })
	return len(servers) >= f.shape.fresh().Copies()
}

// release ends the restore's part in a volume.
func (f *filler) release(ctx context.Context, one *flight) error {
	if f.shape.ownPolicy(one.Volume) == "" && (one.phase == encoding || one.status.Wish != policyInherit) {
		if err := f.masters.SetVolumeErasure(ctx, one.ID, policyInherit); err != nil {
			return err
		}
	}
	one.phase = settled
	return nil
}

// A transfer is a volume on its way to a server.
type transfer struct {
	*repo.Volume
	placement blob.Placement
	to        *wire.ServerOverview
	err       error
}

// nextTransfers returns the next volumes for which there is space. They have about the same size, so they take about the same time.
func (f *filler) nextTransfers(ctx context.Context) (all []*transfer, err error) {
	for i, v := range f.waiting[:min(len(f.waiting), f.atOnce)] {
		t := &transfer{Volume: v, to: f.emptiest(v, all)}
		if t.to == nil || !f.admits(f.waiting[:i+1]) {
			break
		}
		if t.placement, err = f.placement(ctx, v); err != nil {
			return nil, err
		}
		all = append(all, t)
	}
	return all, nil
}

// sendNext sends some volumes at once, if there is space for them.
func (f *filler) sendNext(ctx context.Context) (sent bool, _ error) {
	all, err := f.nextTransfers(ctx)
	var sends sync.WaitGroup
	for _, t := range all {
		sends.Go(func() { t.err = f.sendWatched(ctx, t.Volume, t.placement, t.to) })
	}
	sends.Wait()
	for i, t := range slices.Backward(all) {
		switch {
		case remote.StatusOf(t.err) == http.StatusInsufficientStorage: // the heartbeat was stale
		case errors.As(t.err, new(serverError)):
			f.failedAt[t.to.Address] = time.Now()
			err = cmp.Or(err, f.noteFailure(t.Volume, t.err))
		case t.err != nil:
			err = t.err
		default:
			f.waiting, f.flights = slices.Delete(f.waiting, i, i+1), append(f.flights, &flight{Volume: t.Volume, sentTo: t.to.Address, probedAt: time.Now()})
			f.sent, sent = f.sent+1, true
		}
	}
	return sent, err
}

// placement returns the replication with which a volume is sent.
func (f *filler) placement(ctx context.Context, v *repo.Volume) (p blob.Placement, err error) {
	known := false
	if f.failures[v.ID] > 0 {
		err = persist(ctx, func() (err error) {
			p, known, err = f.copies.recorded(ctx, v)
			return err
		})
	}
	if !known {
		p = f.shape.placement(v)
	}
	return p, err
}

// bestDisk returns the largest of a figure among the disks of a server.
func bestDisk(s *wire.ServerOverview, figure func(*wire.Disk) uint64) (most uint64) {
	for i := range s.Disks {
		if d := &s.Disks[i]; !d.IsBroken() && d.Use == "" {
			most = max(most, figure(d))
		}
	}
	return most
}

func spareBytes(d *wire.Disk) uint64 { return d.SpareBytes }

// reservedBytes includes the reserve of a disk.
func reservedBytes(d *wire.Disk) uint64 { return max(d.CopyBytes, d.SpareBytes) }

// emptiest returns the server with the most free space among those that can take a volume, or nil.
func (f *filler) emptiest(v *repo.Volume, beside []*transfer) (best *wire.ServerOverview) {
	for _, s := range takers(&f.shape.Overview) {
		if time.Since(f.failedAt[s.Address]) < avoidFor || slices.ContainsFunc(beside, func(t *transfer) bool { return t.to.Address == s.Address }) {
			continue
		}
		spare := bestDisk(s, spareBytes)
		if s.FreeSlots > 0 && spare >= uint64(v.Length()) && (best == nil || spare > bestDisk(best, spareBytes)) {
			best = s
		}
	}
	return best
}

// count returns how many servers have a disk with so many bytes.
func (f *filler) count(figure func(*wire.Disk) uint64, bytes int64) (n int) {
	for _, s := range takers(&f.shape.Overview) {
		if bestDisk(s, figure) >= uint64(bytes) {
			n++
		}
	}
	return n
}

// admits reports whether some volumes can reach their final form beside the volumes in flight.
func (f *filler) admits(next []*repo.Volume) bool {
	all, disks := slices.Clip(f.flights), 0
	for _, v := range next {
		all, disks = append(all, &flight{Volume: v}), max(disks, f.shape.placement(v).Copies())
	}
	if len(all) == 1 { // no more space will become free, so the masters may need the reserves
		return f.count(reservedBytes, all[0].Length()) >= disks
	}
	// The masters choose the disks, so each disk must have space for a copy and a shard of every volume in flight.
	var bytes, perDisk int64
	for _, one := range all {
		bytes, perDisk = bytes+one.Length(), perDisk+one.Length()
		if data, parity := f.shape.scheme(one.Volume); data > 0 {
			perDisk, disks = perDisk+one.Length()/int64(data), max(disks, data+parity)
		}
	}
	return len(all) <= mostInFlight && bytes <= f.window && f.count(spareBytes, perDisk) >= disks
}

// giveUp ends a wait without progress. Volumes that can be read are left to the masters, because the restore has to bring the others back.
func (f *filler) giveUp(ctx context.Context) error {
	if len(f.flights) == 0 {
		return f.noSpace()
	}
	for _, one := range f.flights {
		switch {
		case one.phase == confirming, one.status.Margin < 0, !one.lostAt.IsZero():
			return fmt.Errorf("the restored volume %d can't be read: %s", one.ID, repeatAdvice)
		case one.phase == adopting:
			return fmt.Errorf("the masters have not adopted the restored volume %d: %s", one.ID, repeatAdvice)
		case one.phase == copying:
			reason := "weed status says why"
			if i := slices.IndexFunc(f.noCopies, func(s client.StuckVolume) bool { return s.VolumeID == one.ID }); i >= 0 {
				reason = f.noCopies[i].Reason
			}
			f.warn("volume %d lacks copies: %s", one.ID, reason)
		default:
			f.warn("volume %d is not encoded yet: %s", one.ID, cmp.Or(one.status.Failure, one.status.Waits, "erasure.status in weed shell says why"))
		}
		if err := persist(ctx, func() error { return f.release(ctx, one) }); err != nil {
			return err
		}
	}
	f.flights, f.movedAt = nil, time.Now()
	return nil
}

// noSpace explains why the next volume can't be sent.
func (f *filler) noSpace() error {
	const goOn = "and repeat the command, which goes on from here"
	v := f.waiting[0]
	if f.count(spareBytes, v.Length()) > 0 && f.emptiest(v, nil) == nil {
		return fmt.Errorf("no volume server with free space has a slot for volume %d: raise their -max, %s", v.ID, goOn)
	}
	d := f.shape.demand(f.waiting)
	if !d.IsDoubtful() { // the free space is there, but not in pieces of this size
		return fmt.Errorf("volume %d needs %s of free space on %s. Add disks, %s", v.ID, amount.Bytes(uint64(v.Length())),
			amount.Of(f.shape.placement(v).Copies(), "disk"), goOn)
	}
	return fmt.Errorf("the disks are full, and %s can't be restored: %s. Add disks, %s", amount.Of(len(f.waiting), "volume"), d, goOn)
}
