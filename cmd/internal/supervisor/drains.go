package supervisor

import (
	"context"
	"sync"

	"weed/internal/wire"
)

// drains passes the leader's marks from fetchOrders to the rounds, and the states of the seats back. Both lists are by ordinal.
type drains struct {
	mu    sync.Mutex
	marks []bool // nil once the layout has them
	seats []wire.DiskSeat
}

func (d *drains) hear(marks []bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.marks = marks
}

func (d *drains) report() []wire.DiskSeat {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.seats
}

// update gives the layout the marks, and looks at the seats. It runs after the old process of a moved seat was stopped, because that process
// would say that the seat is in sync.
func (d *drains) update(ctx context.Context, m *machine) {
	d.mu.Lock()
	marks := d.marks
	d.marks = nil
	d.mu.Unlock()
	if len(marks) == len(m.Volumes) {
		for i, on := range marks {
			m.Disks.SetDrained(i, on)
		}
	}
	seats := make([]wire.DiskSeat, len(m.Volumes))
	for i := range seats {
		seats[i] = wire.DiskSeat{State: m.seatState(ctx, i), Drained: m.Disks.IsDrained(i)}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.seats = seats
}

// seatState says what a drain of the disk with an ordinal has to wait for.
func (m *machine) seatState(ctx context.Context, i int) wire.SeatState {
	ahead := 0 // seats that get a spare disk first
	for _, seat := range m.Disks.Seats {
		switch at := m.Disks.Ordinal(seat.Disk); {
		case at == i && m.Disks.AmpleSpares() > ahead:
			return wire.SeatWaits
		case at == i:
			return wire.SeatBlocked
		case at >= 0 && m.Disks.IsDrained(at):
			ahead++
		}
	}
	for number, address := range m.ownMasters() {
		if m.Disks.IsDrained(i) && m.Disks.CameFrom(number, i) && !m.areSynced(ctx, []string{address}, seatOnly) {
			return wire.SeatFetches
		}
	}
	return wire.SeatNone
}
