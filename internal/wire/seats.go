package wire

// A SeatState says whether a seat needs a disk of `weed server -disks`. A seat is a master together with its copy of the metadata.
type SeatState string

// The states of a disk that is drained, or that would be.
const (
	SeatNone    SeatState = "none"    // no seat needs the disk
	SeatWaits   SeatState = "waits"   // its seat moves when all seats are in sync
	SeatFetches SeatState = "fetches" // its seat has another disk, and has not caught up yet
	SeatBlocked SeatState = "blocked" // no other disk can take its seat
	SeatUnknown SeatState = "unknown" // its machine has not said it
)

// DiskSeat is what a machine says about one of its disks.
type DiskSeat struct {
	State SeatState `json:"state"`
	// Drained says that the machine knows of the disk's drain, and so moves no seat there.
	Drained bool `json:"drained,omitempty"`
}
