package columns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/internal/erasure"
	"weed/internal/erasure/columnclient"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
	"weed/replica"
	"weed/volume/internal/core"
	"weed/volume/internal/steps"
)

// ownJob returns a job whose sources are the other columns that the masters have on record.
func (w *Worker) ownJob(ctx context.Context, v *replica.Volume, class iosched.Class) (*stripe.Job, *reader, error) {
	set, err := recordOf(ctx, v, w.node.Client.Columns().Relocate)
	if err != nil {
		return nil, nil, err
	}
	others := slices.DeleteFunc(columnclient.Sources(set), func(s wire.ColumnSource) bool { return s.ID == uint32(v.ID()) || s.Server == "" })
	r := w.newReader(ctx, v.Column(), class)
	return r.jobFor(v, others), r, nil
}

// whileEnabled returns a context that also ends when the disk of a column is taken out of service.
func whileEnabled(ctx context.Context, v *replica.Volume) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(v.Disabled(), cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// Repair computes a damaged fragment, and stores it. Errors are those of stripe.Job.Repair.
func (w *Worker) Repair(v *replica.Volume, key blob.Key) error {
	if err := v.Unwritable(); err != nil { // the masters have the whole column rebuilt
		return err
	}
	result := make(chan error, 1)
	begun := w.runner.Go(func(ctx context.Context) {
		ctx, end := whileEnabled(ctx, v)
		defer end()
		job, r, err := w.ownJob(ctx, v, iosched.Repair)
		if err == nil {
			defer r.appendTo(v, v.BeginRepairs(), job)()
			err = job.Repair(key)
		}
		result <- err
	})
	if !begun {
		return steps.ErrStopping
	}
	return <-result
}

// complete appends what a column lacks, and stores what it still lacks.
func (w *Worker) complete(v *replica.Volume, job *stripe.Job, r *reader) (stripe.Result, error) {
	defer w.completing.Lock(v)()
	if err := cmp.Or(v.Unwritable(), stripe.Admit(v.Column(), job.Column.Epoch, stripe.Repair)); err != nil {
		return stripe.Result{}, err
	}
	defer r.appendTo(v, v.BeginRepairs(), job)()
	before := w.Gaps(v)
	// The repair of many fragments takes long, and the masters must know the margin meanwhile.
	job.Missing = func(n int) { w.edit(v, func(s *state) { s.lacking = max(s.lacking, n) }) }
	result, err := job.Complete(r.pause)
	if result == nil {
		return stripe.Result{}, err
	}
	w.edit(v, func(s *state) {
		if result.Unheard == nil || len(result.Skipped) == 0 || result.Lacking > s.lacking { // a silent column must not make the set look better
			s.lacking = result.Lacking
		}
	})
	if err = errors.Join(err, v.SetSkipped(result.Skipped, result.Unheard == nil)); w.Gaps(v) != before {
		w.node.Changed()
	}
	return *result, err
}

// compare is complete with the columns that the masters have on record. It fails unless all have responded.
func (w *Worker) compare(ctx context.Context, v *replica.Volume) error {
	ctx, end := whileEnabled(ctx, v)
	defer end()
	job, r, err := w.ownJob(ctx, v, iosched.Repair)
	if err != nil {
		return err
	}
	result, err := w.complete(v, job, r)
	if err := cmp.Or(err, result.Unheard); err != nil {
		return err
	}
	return w.announce(ctx, v, result.Unnoticed)
}

// announce has the other columns compare their keys, if this column has come back with a key that they lack. They then skip the key, and
// so the rows are asked about it. Only the first comparison announces: under writes, the columns would otherwise keep waking each other.
func (w *Worker) announce(ctx context.Context, v *replica.Volume, key blob.Key) error {
	var announced bool
	if w.edit(v, func(s *state) { announced = s.announced }); !announced && key != 0 {
		ctx, cancel := context.WithTimeout(ctx, core.FetchTimeout)
		defer cancel()
		set, err := w.node.Client.Columns().Locate(ctx, v.ID())
		for i := 0; err == nil && set != nil && i < len(set.Columns); i++ {
			if id := blob.VolumeID(set.First + uint32(i)); id != v.ID() {
				err = w.node.Client.Columns().Suspect(ctx, set, blob.FileID{Volume: id, Key: key})
			}
		}
		if err != nil {
			return err
		}
	}
	w.edit(v, func(s *state) { s.announced = true })
	return nil
}

// Scrub is what a column adds to the pass over its log: it compares its keys with the other columns, and computes a sample of its parity.
func (w *Worker) Scrub(ctx context.Context, v *replica.Volume) error {
	if v.Unwritable() != nil { // the masters know, and have the whole column rebuilt
		return nil
	}
	err := w.compare(ctx, v)
	if c := v.Column(); err == nil && uint32(v.ID())-c.First >= uint32(c.Data) {
		err = w.proveSample(ctx, v)
	}
	if errors.Is(err, errNotRecorded) {
		return nil
	}
	return err
}

// sampleEvery is how many stripes share one computation of their parity in a round. That costs each data column less than 1 % more reads.
const sampleEvery = 256

// proveSample finds a gateway that computes wrong parity, whose checksums are right all the same.
func (w *Worker) proveSample(ctx context.Context, v *replica.Volume) error {
	job, _, err := w.ownJob(ctx, v, iosched.Upkeep)
	if err != nil {
		return err
	}
	skip := rand.N(max(min(v.Status().Live, sampleEvery), 1))
	for key := range v.Keys(0, math.MaxUint64) {
		if skip--; skip >= 0 {
			continue
		}
		skip = sampleEvery - 1
		err := job.Prove(key)
		if errors.Is(err, erasure.ErrDamaged) {
			w.damage.NoteDamaged(v, key)
			return fmt.Errorf("the stripe with the key %x was written with wrong parity: upload its object again, and test the memory of the gateways: %w", uint64(key), err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
