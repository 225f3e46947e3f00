package shards

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"weed/internal/disk/iosched"
	"weed/internal/erasure"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/core"
	"weed/volume/internal/steps"
)

// plan is wire.StepPlan.
func (j *job) plan() error {
	v, err := j.node.Volume(j.volumeID())
	if err != nil {
		return err
	}
	wanted := func(o storage.Origin) bool { return o.Floor == j.order.Floor && o.Revision == j.order.Revision }
	if !wanted(v.Origin()) {
		return core.ErrGeneration
	}
	code, err := v.Plan(j.order.Code, erasure.Scheme{Data: j.order.Data, Parity: j.order.Parity}, j.advanceIn(v.Directory()))
	switch {
	case errors.Is(err, erasure.ErrDamaged) || core.IsDamage(err):
		j.Damaged(v.ID())
		return err
	case err != nil:
		return err
	case !wanted(storage.Origin(code.Origin)):
		return core.ErrGeneration
	}
	j.remember(code)
	return nil
}

// build is wire.StepBuild.
func (j *job) build() error {
	here, intact := j.node.Shelf.Has(j.shard())
	if intact {
		return nil
	}
	r, err := j.reader(false)
	if err != nil {
		return err
	}
	number := j.order.Number
	dir, err := j.directoryFor(erasure.FileBytes(r.ShardBytes(number)))
	if err != nil {
		return err
	}
	from := func(p []byte, offset int64) error { return r.ReadShard(number, p, offset) }
	switch {
	case j.order.Fed:
		from = j.readFed
	case j.order.Source != "" && number < r.Data:
		from = j.pieceOf(r.Code)
	case here:
		// The blocks of a damaged shard may match their checksums and still be wrong. They are the last resort.
		from = func(p []byte, offset int64) error {
			err := r.Compute(number, p, offset)
			if err != nil && j.node.Shelf.Read(j.shard(), p, offset) == nil {
				return nil
			}
			return err
		}
	case number >= len(r.Holders) || r.Holders[number] == "" || j.network.Near(r.Holders[number]):
		from = func(p []byte, offset int64) error { return r.Compute(number, p, offset) }
	}
	build := j.node.Shelf.Build
	if j.order.Partial && !here { // a shard that is here may have blocks that can't be computed just now
		build = j.node.Shelf.BuildPartial
	}
	err = build(dir, r.Code, number, func(p []byte, offset int64) error {
		if err := j.Advance(len(p)); err != nil {
			return err
		}
		return from(p, offset)
	}, j.node.Runs(j.ctx, dir, j.class()))
	if err == nil {
		j.node.Store.CheckSpace()
		j.node.Log.Info("shard built", "volume", j.order.ID, "shard", number, "scheme", r.Scheme.String(), "bytes", r.ShardBytes(number))
	}
	return err
}

// directoryFor returns the directory with the most space for blobs, if a shard fits there, and closes it to older programs.
func (j *job) directoryFor(bytes int64) (string, error) {
	best := slices.MaxFunc(j.node.Store.Directories(), func(a, b storage.DirectoryStatus) int { return cmp.Compare(a.SpareBytes, b.SpareBytes) })
	if best.SpareBytes < uint64(bytes) {
		for _, d := range j.node.Disks() {
			if j.order.Reserve && !d.IsBroken() && d.Use == "" && d.CopyBytes >= uint64(bytes) {
				return d.Dir, j.node.Store.HoldShards(d.Dir, j.node.Self)
			}
		}
		return "", &storage.NoRoomError{Dir: best.Path, NeedBytes: bytes, RoomBytes: int64(best.SpareBytes)}
	}
	return best.Path, j.node.Store.HoldShards(best.Path, j.node.Self)
}

// pieceOf reads a data shard from the log of the order's Source. The checksum of the piece shows whether that was the right log.
func (j *job) pieceOf(code *erasure.Code) erasure.Source {
	begin, origin := code.PieceAt(j.order.Number), storage.Origin(code.Origin)
	return func(p []byte, offset int64) error {
		if v, ok := j.node.Store.Volume(code.Volume); ok && j.network.Near(j.order.Source) {
			err := j.node.Turn(j.ctx, v.Directory(), j.class(), len(p))
			if err == nil {
				_, err = v.ReadLog(begin+offset+origin.Skipped, p, origin)
			}
			return err
		}
		return j.peers(false).fill(j.order.Source, fmt.Sprintf("%s?volumeId=%d&generation=%s&offset=%d&length=%d",
			wire.PathVolumeLog, code.Volume, core.Generation(origin), begin+offset, len(p)), p)
	}
}

// prove is wire.StepProve.
func (j *job) prove() error {
	r, err := j.reader(true)
	if err != nil {
		return err
	}
	return j.check(j.ctx, r, j.Advance)
}

// Scrub proves the shards of a coded volume. Their holders mark what is damaged, and the masters have it rebuilt.
func (w *Worker) Scrub(ctx context.Context, v *replica.Volume, pace storage.Pace) error {
	coding, coded := v.Coding()
	if !coded || !w.node.Leads(v.ID()) { // one member does it for all
		return nil
	}
	return w.check(ctx, &erasure.Reader{Code: coding.Code(), Holders: coding.Holders(), Network: patient{w.network, ctx, iosched.Upkeep, true}}, pace)
}

// check runs a proof, and tells the holders of wrong shards.
func (w *Worker) check(ctx context.Context, r *erasure.Reader, pace storage.Pace) error {
	wrong, err := r.Prove(pace)
	for _, number := range wrong {
		order := wire.ErasureOrder{Step: wire.StepSuspect, ID: uint32(r.Volume), Code: r.ID, Number: number}
		_, failed := w.tell(ctx, r.Holders[number], order)
		err = errors.Join(err, failed)
	}
	return err
}

// tell sends an order to a server.
func (w *Worker) tell(ctx context.Context, server string, order wire.ErasureOrder) (status wire.ErasureStatus, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*steps.AnswerWithin)
	defer cancel()
	if err = w.node.Tell(ctx, server, wire.PathErasure, order, &status); err == nil && status.Error != "" {
		err = errors.New(status.Error)
	}
	return status, err
}

// use is wire.StepUse.
func (j *job) use() error {
	v, err := j.node.Volume(j.volumeID())
	if err != nil {
		return err
	}
	r, err := j.reader(false)
	if err != nil {
		return err
	}
	if len(r.Holders) != r.Shards() {
		return fmt.Errorf("the order has %d holders for the scheme %s", len(r.Holders), r.Scheme)
	}
	defer j.node.Changed()
	if coding, coded := v.Coding(); coded {
		if coding.Code().ID != r.ID {
			return core.ErrGeneration
		}
		return coding.SetHolders(r.Holders)
	}
	// The master may have been deposed since it looked. So the copy looks itself, before it gives up its bytes.
	for number, holder := range r.Holders {
		last := make([]byte, min(r.ShardBytes(number), 1))
		if err := r.Network.Read(holder, r.Shard(number), last, r.ShardBytes(number)-int64(len(last))); err != nil {
			return fmt.Errorf("the copy stays, because shard %d can't be read: %w", number, err)
		}
	}
	if err = j.node.Store.HoldShards(v.Directory(), j.node.Self); err == nil {
		err = v.UseShards(r.Code, r.Holders)
	}
	if err == nil {
		j.node.Log.Info("a copy reads from shards", "volume", v.ID(), "scheme", r.Scheme.String(), "freedBytes", r.End()-storage.HeadBytes(r.Code))
	}
	return err
}
