package wire

import "weed/internal/cluster/clusterid"

// Paths for the backup of a whole cluster.
const (
	PathRecords        = "/internal/records"         // GET, of the leader: Records
	PathRecordsRestore = "/internal/records/restore" // POST Records, to the leader: {}
	PathSetRestore     = "/internal/stripes/restore" // POST SetRestore, to the leader: RestoredSet
	PathRestoreMark    = "/internal/restore"         // POST RestoreMark, to each master: {}
	PathBackupStatus   = "/internal/backup"          // POST BackupStatus, to each master: {}
	// PathVolumeImport creates a volume from its whole log: POST ?volumeId=&collection=&damaged=, to a volume server.
	PathVolumeImport = "/internal/volume/import"
	// PathRawRows is a filer's path for package raw: POST a request, and get a response, both in gob.
	PathRawRows = "/.weed/rows"
	// PathRestoreItem is a filer's path: POST a RestoreItem in gob, followed by its content: RestoreOutcome in JSON.
	PathRestoreItem = "/.weed/restore"
	// PathImport is a filer's path: POST an objects.ImportCall, followed by its content, and get an objects.ImportResult, both in gob.
	PathImport = "/.weed/import"
)

// Records are what the masters know and can't learn again from volume servers, besides the S3 keys.
type Records struct {
	Cluster      string        `json:"cluster"`
	LastKey      uint64        `json:"lastKey"`
	LastVolumeID uint32        `json:"lastVolumeId"`
	Stores       []StoreRecord `json:"stores,omitempty"`
	Erasure      *Policies     `json:"erasure,omitempty"`

	// Releases up to 0.5.0 have none of the following fields. The restoring tool applies them, and the masters ignore them.

	Survive     int    `json:"survive,omitempty"`     // the losses that the cluster is to survive
	Replication string `json:"replication,omitempty"` // the default for new volumes
	// Raised has the replication that was asked for, of each volume whose superblock has a higher one for the sake of its shards.
	Raised map[uint32]string `json:"raised,omitempty"`

	// Clock dates a backup, and is the first trusted time of a restored directory. Releases up to 0.6.0 send none.
	Clock TrustedTime `json:"clock,omitzero"`
	// Inherited is the store that the masters have taken over, if they have.
	Inherited clusterid.Line `json:"inherited,omitempty"`
	// Accepted says that the leader runs with -acceptStore for that store, so a point of that store may be restored beside its volumes.
	Accepted bool `json:"accepted,omitempty"`
	// Restoring says that a restore into this cluster is not finished. No point has that.
	Restoring bool `json:"restoring,omitempty"`
}

// Policies are the policies of erasure coding that an operator has set.
type Policies struct {
	Collections map[string]string `json:"collections,omitempty"`
	Volumes     map[uint32]string `json:"volumes,omitempty"`
}

// BackupStatus is what a master has heard of backups. In a report, a zero Time or IntervalSeconds changes nothing.
type BackupStatus struct {
	Time            int64  `json:"time"`              // of the last good point, in Unix seconds; 0 for none
	IntervalSeconds int64  `json:"intervalSeconds"`   // between two runs
	Failure         string `json:"failure,omitempty"` // of the last run
}

// Paths of the leading master, for administrators. Both respond with a BackupRun.
const (
	PathBackupStart = "/backup/start" // POST, without parameters
	PathBackupRun   = "/backup/run"   // GET ?id=
)

// BackupRun is one backup by a master's schedule.
type BackupRun struct {
	ID      string `json:"id"`
	Joined  bool   `json:"joined,omitempty"` // it had begun before the request to start one
	Running bool   `json:"running,omitempty"`
	Time    int64  `json:"time,omitempty"` // of the saved point, in Unix seconds; 0 for none
	Bytes   int64  `json:"bytes"`          // of the point
	Added   int64  `json:"added"`          // bytes that were sent
	Failure string `json:"failure,omitempty"`
	Warning string `json:"warning,omitempty"`
}

// BackupRunner is the schedule of a master.
type BackupRunner interface {
	// Start begins a backup, or returns the backup that is running.
	Start() BackupRun
	// Find returns one of the latest backups.
	Find(id string) (BackupRun, bool)
}

// A RestoreItem is a directory, a file, a bucket or a version, as a backup has it.
type RestoreItem struct {
	Path        string // of a file or a directory
	Bucket, Key string // Key is "" for the bucket itself
	Value, Body []byte // its record; of a version, the head and the body of its row
	Bytes       int64  // of its content as it is stored
	// Parts are those of a version, in the order of the content. Without them the version is stored as a whole.
	Parts []RestorePart

	Latest         bool   // it was the latest version of its key
	Private        bool   // it gets no policy, ACL or lock
	EncryptionKeys []byte // of the saved store, sealed
	Overwrite      bool
	Probe          bool // asks for the outcome, without the content and without a change
}

// RestorePart is a part of a version, with the head of its row.
type RestorePart struct {
	Number int
	Head   []byte
}

// RestoreOutcome is what has become of a RestoreItem.
type RestoreOutcome string

// The outcomes.
const (
	Restored RestoreOutcome = "restored"
	Same     RestoreOutcome = "same"    // the store has it
	Kept     RestoreOutcome = "kept"    // the store has something else in its place
	Skipped  RestoreOutcome = "skipped" // it has expired, or the store has no place for such a version
)

// SetRestore asks where the data columns of a saved set go. The masters record the set when they hear of its columns, and rebuild its parity.
type SetRestore struct {
	Collection string `json:"collection"`
	Column     Column `json:"column"` // without an epoch and a phase
	// Bytes and Slots are what each disk of a set that has not begun must have free.
	Bytes int64 `json:"bytes"`
	Slots int   `json:"slots"`
}

// RestoredSet says how far a SetRestore has come.
type RestoredSet struct {
	// Send is the columns without which the stripes can't be read. It is empty if they have no place.
	Send []ColumnPlace `json:"send,omitempty"`
	// Begun says that the cluster has a column or the record. Dissolved says that the masters have turned the set into ordinary volumes.
	Begun     bool   `json:"begun,omitempty"`
	Dissolved bool   `json:"dissolved,omitempty"`
	Readable  bool   `json:"readable,omitempty"`
	Sound     int    `json:"sound"`           // counts the columns that are known to have all their fragments
	Busy      bool   `json:"busy,omitempty"`  // the masters are taking a step for the set
	Waits     string `json:"waits,omitempty"` // why they are not
}

// ColumnPlace is the server that is to get a column through PathVolumeImport.
type ColumnPlace struct {
	Position int    `json:"position"`
	Server   string `json:"server"` // its address
	Epoch    uint64 `json:"epoch"`
}

// A RestoreMark tells the masters that a restore of a whole point begins or ends.
type RestoreMark struct {
	Unfinished bool `json:"unfinished"`
}
