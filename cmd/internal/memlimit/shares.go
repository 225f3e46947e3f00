package memlimit

// Under small PUTs, a seat takes about 40 MiB and a volume server 11 MiB, beside their garbage.
const leastSeatBytes, leastVolumeBytes = 64 << 20, 32 << 20

// Shares divides a budget among the processes of a machine with -disks. All shares are 0 without a budget.
type Shares struct {
	First, Seat, Volume int64
	// Least is the budget that these processes need together.
	Least int64
}

// Divide gives a quarter to the first process, and at least a quarter to the seats. The volume servers get the rest, because their indexes grow.
func Divide(budget, seats, disks int64) Shares {
	s := Shares{First: budget / 4, Least: (seats*leastSeatBytes + disks*leastVolumeBytes) * 4 / 3}
	s.Seat = max(budget/4/seats, leastSeatBytes*min(budget, s.Least)/s.Least)
	s.Volume = (budget - s.First - seats*s.Seat) / disks
	return s
}
