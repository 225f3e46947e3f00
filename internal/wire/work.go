package wire

// DiskScrub is how far the scrub of a disk is. It is zero for a disk without volumes, and for releases up to 0.4.0.
type DiskScrub struct {
	// OldestSeconds is the longest time for which a volume on the disk has not been read to its end.
	OldestSeconds int64 `json:"oldestSeconds,omitempty"`
	// DueBytes is the size of the volumes whose turn has come. BytesPerSecond is for all disks of the server together.
	DueBytes       int64 `json:"dueBytes,omitempty"`
	BytesPerSecond int64 `json:"bytesPerSecond,omitempty"`
	// DeadlineSeconds is 0 for a scrub at a fixed rate. Late says that the deadline has passed, or that a round takes longer at this rate.
	DeadlineSeconds int64 `json:"deadlineSeconds,omitempty"`
	Late            bool  `json:"late,omitempty"`
}

// WorkKind names a kind of background work.
type WorkKind string

// The kinds of work, in the order of their urgency.
const (
	WorkRepair   WorkKind = "repair" // of missing copies and shards
	WorkDrain    WorkKind = "drain"  // of volume servers
	WorkEncoding WorkKind = "encoding"
	WorkVacuum   WorkKind = "vacuum"
	WorkBalance  WorkKind = "balance" // of shards
	WorkScrub    WorkKind = "scrub"
)

// Work is what is left of one kind of background work. Repairs, drains and the balance count the bytes to write. The other kinds count the size of
// the volumes that wait.
type Work struct {
	Kind      WorkKind `json:"kind"`
	LeftBytes uint64   `json:"leftBytes"`
	// BytesPerSecond and LeftSeconds are 0 while the work does not advance.
	BytesPerSecond uint64 `json:"bytesPerSecond"`
	LeftSeconds    int64  `json:"leftSeconds"`
	// Running says that a step is under way, although none may have ended yet. Releases up to 0.6.0 don't send it.
	Running bool `json:"running,omitempty"`
	// DoneBytes is what the work has done since it last stood still. Filling has the addresses of the servers that a repair writes to now.
	// Releases up to 0.7.0 send neither.
	DoneBytes uint64 `json:"doneBytes,omitempty"`
	Filling   string `json:"filling,omitempty"` // with spaces between them
	// Stuck says why a part of the work can't go on, and what helps. Releases up to 0.5.0 don't send it.
	Stuck string `json:"stuck,omitempty"`
	// StuckVolume is the volume that Stuck is about, or 0. Releases up to 0.7.0 name it in Stuck.
	StuckVolume uint32 `json:"stuckVolume,omitempty"`
}
