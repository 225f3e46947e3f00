package replica

import (
	"fmt"
	"slices"

	"weed/storage"
)

// What becomes of operations that are not simply committed: the copies are out of touch, another server leads, the disk
// fails, or the volume is closed.

// land ends the flight. It is called in a turn that is followed by another one, which takes the operations that came
// meanwhile and woke nobody.
func (v *Volume) land() {
	v.lent.recall()
	v.flight = nil
	v.flying.Store(false)
}

// truncate cuts the log. Operations of this server that go with that wait to be decided anew. Those before the cut stay:
// another copy may have had the front of the batch only.
func (v *Volume) truncate(to int64) error {
	v.lent.recall()
	err := v.log.Truncate(to)
	f := v.flight
	if f == nil || f.end <= v.log.End() { // it may have failed before it changed anything
		return err
	}
	n := 0
	for n < len(f.ops) && f.ops[n].End() <= to {
		n++
	}
	back := f.ops[n:]
	v.truncated = true
	v.queue = slices.Concat(back, f.mates, v.queue)
	clear(back)
	f.mates = f.mates[:0]
	if f.ops = f.ops[:n]; n == 0 {
		v.land()
	} else {
		f.end = f.ops[n-1].End()
	}
	return err
}

// settleTruncated answers those operations that were cut here and are in the log all the same: another copy had them, and
// led a later epoch. It is called when the log is known to be that of the epoch.
func (v *Volume) settleTruncated() {
	if !v.truncated {
		return
	}
	v.truncated = false
	v.queue = slices.DeleteFunc(v.queue, func(op *operation) bool {
		there := false
		var err error
		if op.Appended() {
			there, err = v.log.Has(&op.Change)
		}
		switch {
		case err != nil || there && !op.Delete: // a put that fewer copies than wanted may have
			op.answer(storage.ErrOutcomeUnknown)
		case there:
			op.answer(nil)
		default:
			return false
		}
		return true
	})
}

// doubtTruncated answers the truncated operations with an unknown outcome, so that they are neither refused nor appended again.
func (v *Volume) doubtTruncated() {
	v.queue = slices.DeleteFunc(v.queue, func(op *operation) bool {
		if !op.Appended() {
			return false
		}
		op.answer(storage.ErrOutcomeUnknown)
		return true
	})
}

// askAgain has the operations decided anew that could not be refused for good.
func (v *Volume) askAgain() {
	if len(v.doubted) > 0 {
		v.queue = append(v.doubted, v.queue...)
		v.doubted = nil
	}
}

// withdraw takes back what is in flight after the disk of the only copy has failed. Nobody else has it, so it has not
// happened, nor has what others were refused for.
func (v *Volume) withdraw(err error) {
	f := v.flight
	if f == nil {
		return
	}
	err = fmt.Errorf("append to volume %d: %w", v.ID(), err)
	_ = v.log.Truncate(v.LogLength()) // where that fails, too, it is cut before the next append
	v.land()
	for _, op := range slices.Concat(f.ops, f.mates) {
		op.answer(err)
	}
	clear(f.ops)
	clear(f.mates)
}

// lonely is called when fewer servers than copies hold what is in flight from now on: a put that is committed is not
// acknowledged, since that would promise all copies.
func (v *Volume) lonely() {
	if f := v.flight; f != nil {
		for _, op := range f.ops {
			op.short = op.short || !op.Delete
		}
	}
}

// outlived is called when another server leads than the one that has appended what is in flight: a put that was to be synced
// by all is committed, if it is, without that, and is not acknowledged.
func (v *Volume) outlived() {
	if f := v.flight; f != nil {
		for _, op := range f.ops {
			op.short = op.short || op.durable
		}
	}
}

// expire answers those that have waited for so many calls of it that they should not wait longer.
func (v *Volume) expire(calls int) {
	v.askAgain()
	expired := func(op *operation) bool {
		if op.age++; op.age <= calls {
			return false
		}
		v.lent.recall()
		op.answer(op.outcome(storage.ErrUnsettled))
		return true
	}
	v.queue = slices.DeleteFunc(v.queue, expired)
	if f := v.flight; f != nil {
		// The flight stays: it is decided some time, for nobody who waits.
		f.ops, f.mates = slices.DeleteFunc(f.ops, expired), slices.DeleteFunc(f.mates, expired)
	}
}

// outcome is what is known of an operation that is given up: unsent unless another server may have it.
func (op *operation) outcome(unsent error) error {
	if op.Appended() {
		return storage.ErrOutcomeUnknown
	}
	return unsent
}

// giveUp answers all that are left when the volume is closed.
func (v *Volume) giveUp() {
	v.askAgain()
	if f := v.flight; f != nil {
		v.land()
		for _, op := range f.ops {
			op.answer(storage.ErrOutcomeUnknown)
		}
		v.queue = append(v.queue, f.mates...)
	}
	closed := fmt.Errorf("volume %d: %w", v.ID(), storage.ErrClosed)
	v.answerQueue(func(op *operation) error { return op.outcome(closed) })
}

// answerQueue answers all operations that wait to be decided.
func (v *Volume) answerQueue(with func(*operation) error) {
	for _, op := range v.queue {
		op.answer(with(op))
	}
	v.drop(len(v.queue))
}

// reset makes the log an empty one that begins where that of an Origin does. What is in flight may be in the log that
// follows.
func (v *Volume) reset(o storage.Origin) error {
	begun, err := v.log.Reset(o)
	if f := v.flight; begun && f != nil {
		v.land()
		for _, op := range f.ops {
			op.answer(storage.ErrOutcomeUnknown)
		}
		clear(f.ops)
		v.queue = append(v.queue, f.mates...)
	}
	return err
}

// waits reports whether anything is to be decided.
func (v *Volume) waits() bool {
	return v.flight != nil || len(v.queue)+len(v.doubted)+v.log.Pending() > 0
}
