package storage

import (
	"fmt"
	"weed/storage/record"
)

// cutOver lets the copy take the place of the log. It runs while nothing else is written.
func (x *compaction) cutOver() error {
	v, l := x.v, x.v.log
	owner := *v.owner.Load()
	if err := v.compactable(); err != nil {
		return err
	}
	if err := x.unmoved(); err != nil {
		return err
	}
	if err := owner.MayCompact(x.origin.Floor); err != nil {
		return err
	}
	if err := l.cut(); err != nil {
		return err
	}
	x.options.Pace = nil
	if err := x.copyRest(v.stats.length.Load()); err != nil {
		return err
	}
	x.judgeRests()
	x.length = x.end
	if err := x.copyTail(l.end); err != nil {
		return err
	}
	if err := x.sync(); err != nil {
		return err
	}
	by := x.end - l.end
	err := x.takeOver()
	if x.installed {
		l.whole += by
		l.pending.shift(by)
		x.done.After, x.done.Live = x.length, x.index.Len()
	}
	if x.installed || x.decided {
		owner.Compacted(v.Origin(), err)
	}
	return err
}

// unmoved returns an error if the log is not the one any more that is copied, or the copy has lost its names to another
// one.
func (x *compaction) unmoved() error {
	x.v.successorMu.Lock()
	defer x.v.successorMu.Unlock()
	if x.v.content.Load() != x.from || x.v.successor != &x.successor {
		return fmt.Errorf("%w: the log was cut meanwhile", ErrCompacting)
	}
	return nil
}

// copyTail copies what is not committed of a replicated volume's log, which may end inside a record.
func (x *compaction) copyTail(end int64) error {
	buf := make([]byte, min(copyBytes, max(end-x.read, 0)))
	for x.read < end {
		b := buf[:min(int64(len(buf)), end-x.read)]
		if err := record.ReadFull(x.from.dat, b, x.read); err != nil {
			return err
		}
		if err := x.write(b); err != nil {
			return err
		}
		x.read += int64(len(b))
	}
	return nil
}
