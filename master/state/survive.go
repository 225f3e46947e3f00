package state

import "weed/internal/blob"

// MaxLosses is the most disks or machines that a cluster can be asked to survive.
const MaxLosses = 2

// Survive says how many disks, or machines, may fail at the same moment. The zero value says that no operator has chosen.
type Survive struct {
	Losses int
	// Changing says that volumes with the placement Former are still to get the placement that follows from Losses.
	Changing bool
	Former   blob.Placement // zero unless Changing
}

// SetSurvive replaces the record. Result: the record.
func SetSurvive(s Survive) Command[Survive] {
	return Command[Survive]{appendSurvive(head(kindSetSurvive, surviveBytes), s)}
}

// Survive returns the record. It takes no lock.
func (m *Machine) Survive() Survive { return *m.survive.Load() }

const surviveBytes = 3

func appendSurvive(b []byte, s Survive) []byte {
	changing := byte(0)
	if s.Changing {
		changing = 1
	}
	return append(b, byte(s.Losses), changing, s.Former.Byte())
}

func (f *fields) survive() Survive {
	losses, changing, former := f.u8(), f.u8(), f.u8()
	s := Survive{Losses: int(losses), Changing: changing == 1, Former: blob.PlacementFromByte(former)}
	if losses < 1 || losses > MaxLosses || changing > 1 || !s.Changing && former != 0 {
		f.fail("%d losses, mark %d and placement %d", losses, changing, former)
	}
	return s
}

type setSurvive struct{ record Survive }

func (op setSurvive) apply(m *Machine) any {
	if m.live.survive != op.record {
		m.live.survive, m.touched = op.record, true
		m.survive.Store(&op.record)
	}
	return op.record
}
