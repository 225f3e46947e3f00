package state

import (
	"encoding/binary"
	"fmt"

	"weed/internal/cluster/clusterid"
)

// InheritStore makes the cluster the heir of a store whose masters have lost their records. Only a blank cluster may inherit: it has given out no
// volume id, and has heard of none. With isFinal the cluster is no longer blank afterwards, so that no other store can take the place.
// Result: the line; ErrConflict if the cluster is not blank.
func InheritStore(line clusterid.Line, isFinal bool) Command[clusterid.Line] {
	final := byte(0)
	if isFinal {
		final = 1
	}
	return Command[clusterid.Line]{append(binary.BigEndian.AppendUint64(head(kindInherit, 9), uint64(line)), final)}
}

// Lines returns the store that the cluster serves, and the line of the cluster's own id. They differ only in an heir. It takes no lock.
func (m *Machine) Lines() (store, own clusterid.Line) {
	// In this order, so that a snapshot that is restored meanwhile can't show an heir without its store.
	own = clusterid.Line(m.ownLine.Load())
	if store = clusterid.Line(m.inherited.Load()); store == 0 {
		store = own
	}
	return store, own
}

func (f *fields) line() clusterid.Line {
	line := clusterid.Line(f.u64())
	if line == 0 {
		f.fail("zero store id")
	}
	return line
}

type inherit struct {
	line    clusterid.Line
	isFinal bool
}

func (f *fields) inherit() inherit {
	line, final := f.line(), f.u8()
	if final > 1 {
		f.fail("mark %d", final)
	}
	return inherit{line, final == 1}
}

func (op inherit) apply(m *Machine) any {
	if m.live.inherited != op.line {
		if m.live.lastVolume > 0 {
			return fmt.Errorf("%w: a cluster with volumes can't take over another store", ErrConflict)
		}
		m.live.inherited, m.touched = op.line, true
	}
	if op.isFinal {
		m.raiseVolumeID(1)
	}
	return op.line
}
