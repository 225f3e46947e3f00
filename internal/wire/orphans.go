package wire

// Paths for the comparison of an orphan replica with its volume. Releases up to 0.4.0 respond with 404.
const (
	// PathOrphanCompare asks the primary of a volume: master -> volume server, POST CompareOrphan -> OrphanStatus.
	PathOrphanCompare = "/internal/volume/orphan/compare"
	// PathOrphan describes a copy to the primary: GET ?volumeId= -> OrphanLog. With &after=OFFSET it also looks at the records from
	// that offset of the file on.
	PathOrphan = "/internal/volume/orphan"
	// PathOrphanRecords reads a copy, with the GET parameters of PathVolumeUnmerged.
	PathOrphanRecords = "/internal/volume/orphan/records"
)

// CompareOrphan names an orphan replica.
type CompareOrphan struct {
	ID     uint32 `json:"id"`
	Server string `json:"server"` // its name
	// Short says that the volume is known to have lost acknowledged records. Every record that it lacks counts then.
	Short bool `json:"short,omitempty"`
	// Reclaim has the primary append the records that the volume lacks. The master repeats the command while the status is Running.
	Reclaim bool `json:"reclaim,omitempty"`
}

// OrphanVerdict says what an orphan replica holds. It is "" if that is not known.
type OrphanVerdict string

// The verdicts.
const (
	// OrphanSuperseded is a former member from this cluster. The volume has had all its acknowledged records.
	OrphanSuperseded OrphanVerdict = "superseded"
	// OrphanUnproven seems to hold nothing that the volume lacks, but was last a member under another cluster id or none.
	OrphanUnproven OrphanVerdict = "unproven"
	// OrphanAhead has acknowledged records that the volume lacks.
	OrphanAhead OrphanVerdict = "ahead"
	// OrphanUnrelated has another log than the volume.
	OrphanUnrelated OrphanVerdict = "unrelated"
)

// OrphanStatus is the result of a CompareOrphan. After a reclaim that is no longer Running, all members have the orphan's records, unless
// the verdict is OrphanUnrelated or not known.
type OrphanStatus struct {
	Verdict OrphanVerdict `json:"verdict,omitempty"`
	Running bool          `json:"running,omitempty"`
}

// OrphanLog describes the log of a copy. Its offsets are those of the log, which no compaction changes.
type OrphanLog struct {
	Length  int64  `json:"length"`
	Origin  Origin `json:"origin"`
	History []Era  `json:"history,omitempty"`
	// Cluster is the id of the cluster in which the copy was last a member, "" if that is not known.
	Cluster string `json:"cluster,omitempty"`
	// Committed says that a record from the offset of the request on is known to have been committed.
	Committed bool `json:"committed,omitempty"`
	// These fields are only in the response to a request with &key=, and releases up to 0.7.0 send none of them.
	Blobs       int    `json:"blobs,omitempty"`
	FirstCookie uint32 `json:"firstCookie,omitempty"` // see storage.Volume.FirstCookie
	Cookie      uint32 `json:"cookie,omitempty"`      // of that key, 0 if the copy can't give it
}

// Era is a replication.Era.
type Era struct {
	Epoch uint64 `json:"epoch"`
	Start int64  `json:"start"`
}
