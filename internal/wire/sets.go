package wire

// A set is k+m volumes with consecutive ids and one copy each, its columns. A stripe has one fragment in each column, under the same
// key and cookie. docs/design/stripes.md has the protocol.

// ParamOpenSet asks /dir/lookup for a set that takes stripes. Only the leader answers, and it leaves any other set out. It is no path of its
// own, so that masters of 0.7.0 still give their ordinary answer.
const ParamOpenSet = "openSet"

// Internal paths of sets.
const (
	// PathStripeAssign assigns keys in an open set whose columns are all up: gateway -> master, POST AssignStripes -> StripeAssignment.
	PathStripeAssign = "/internal/stripes/assign"
	// PathColumn runs one step: master -> volume server, POST ColumnCommand -> ColumnStatus. The server responds within seconds. The master
	// repeats the command while the status says Running. A step that nobody asks about any more is canceled.
	PathColumn = "/internal/column/step"
	// PathColumnKeys lists the keys of a column from its index: GET ?volumeId=&set=&epoch=&after=&until= -> ColumnKeys. until is the last key, and optional.
	PathColumnKeys = "/internal/column/keys"
	// PathColumnFragment reads a checked fragment for another column: GET ?volumeId=&set=&epoch=&key=&class= -> its data, and HeaderFragment.
	// With runs=1 the caller goes through the log in order. 410 says that the column lacks the key, and 422 that the fragment is damaged.
	PathColumnFragment = "/internal/column/fragment"
	// PathColumnSuspect reports a fragment that a reader had to compute: POST ?fid= -> {}. The server repairs it in the background.
	PathColumnSuspect = "/internal/column/suspect"
	// PathColumnDelete deletes fragments with one sync: POST ?volumeId=&set=&epoch=&fids= with a semicolon between the file ids -> an object
	// with the size of each fragment that was deleted. A DELETE of one of the others says why it was not. Releases up to 0.7.0 lack the route.
	PathColumnDelete = "/internal/column/delete"
)

// MostColumnDeletes bounds the file ids of a request to PathColumnDelete.
const MostColumnDeletes = 64

// HeaderBlocks lets a column verify only the blocks of the requested range. Without it, any range has the whole fragment verified, on
// which checks rely.
const HeaderBlocks = "Weed-Blocks"

// HeaderColumn has the epoch of a column in decimal, in a request for a fragment under its file id. A server that does not have the
// column in that epoch responds with 409 and RefusedOtherColumn, and never redirects. So a 404 says that this column lacks the key.
//
// A put or a delete in a column needs the header. In a cluster with a secret it also needs a token for trust.Fragment.
const HeaderColumn = "Weed-Column"

// HeaderFragment has the four bytes of a fragment's cookie and then its pairs, in base64.
const HeaderFragment = "Weed-Fragment"

// ColumnPhase says what a column accepts. Every phase serves reads, and is durable.
type ColumnPhase uint8

// The phases. Their values are stored, and must not change.
const (
	ColumnOpen   ColumnPhase = 1 // puts, deletes and repairs
	ColumnClosed ColumnPhase = 2 // deletes and repairs
	ColumnFormer ColumnPhase = 3 // only deletes, which get 503, because another column replaces it
)

// Column says that a volume is a column. Its position is its id minus First, and data columns come first. The zero value is an ordinary volume.
type Column struct {
	Set         uint64      `json:"set,string"` // random, never 0
	Epoch       uint64      `json:"epoch"`      // of this column. It begins at 1, and each rebuild and each reopening raises it
	First       uint32      `json:"first"`
	Data        uint8       `json:"data"`
	Parity      uint8       `json:"parity"`
	Replication uint8       `json:"replication"` // that the writers asked for, as blob.Placement.Byte
	Phase       ColumnPhase `json:"phase"`
}

// ColumnGaps is what a column is known to lack.
type ColumnGaps struct {
	// Lacking counts the fragments that are damaged or missing here, and that are not repaired yet.
	Lacking uint32 `json:"lacking,omitempty"`
	// Skipped counts the keys that other columns have, and that could not be computed. Such a stripe may be half written, half deleted, or lost.
	Skipped uint32 `json:"skipped,omitempty"`
	// SkippedSum changes with those keys, also if their count stays.
	SkippedSum uint32 `json:"skippedSum,omitempty"`
}

// SetLocation is where the columns of a set are. A lookup of any column has it in the field "set", also while columns are lost.
type SetLocation struct {
	Set     uint64           `json:"id,string"`
	First   uint32           `json:"first"`
	Data    int              `json:"data"`
	Parity  int              `json:"parity"`
	Columns []ColumnLocation `json:"columns"` // by position
}

// ColumnLocation is the recorded holder of a column. The addresses are empty if there is none.
type ColumnLocation struct {
	URL       string `json:"url"`
	PublicURL string `json:"publicUrl"`
	Epoch     uint64 `json:"epoch"`
	// Ordinary says that the set dissolves, and that this data column has become an ordinary volume. The lookup of its own id has its locations.
	Ordinary bool `json:"ordinary,omitempty"`
}

// AssignStripes asks for keys.
type AssignStripes struct {
	Collection  string `json:"collection"`
	Replication string `json:"replication"` // "" for the masters' default
	Count       int    `json:"count"`
	// Failed is a column that has just refused a put, or stalled. The leader checks that column before it assigns the same set again.
	Failed uint32 `json:"failed,omitempty"`
}

// StripeAssignment is a range of keys in all columns of a set. Without a set, the gateway writes copies.
type StripeAssignment struct {
	Set   *SetLocation `json:"set,omitempty"`
	FID   string       `json:"fid,omitempty"` // the first key, in the first column
	Count int          `json:"count,omitempty"`
	// Later comes without a set: vacuums are freeing the space for a set, so the gateway should ask again before it writes copies.
	Later bool `json:"later,omitempty"`
	// MostBytes and BytesPerSecond are those of an ordinary assign. They count data, without parity.
	MostBytes      int64 `json:"mostBytes,omitempty"`
	BytesPerSecond int64 `json:"bytesPerSecond,omitempty"`
}

// ColumnStep names what a ColumnCommand asks for. Each step may be repeated.
type ColumnStep string

const (
	// StepClose moves a column to the command's phase, unless it is further already. It ends when the phase is durable, and no put is in flight.
	StepClose ColumnStep = "close"
	// StepRebuild has a server compute a column in the command's epoch. The current sources must be closed. It ends when the column is
	// durable, closed, and in the server's reports. No column gets that epoch unless k sources were complete from its start to its end.
	StepRebuild ColumnStep = "rebuild"
	// StepComplete has a column compare its keys with the sources, and append the fragments that it lacks.
	StepComplete ColumnStep = "complete"
	// StepDiscard has a server delete a column, if the column has exactly the command's set and epoch. A missing column counts as deleted.
	StepDiscard ColumnStep = "discard"
	// StepReopen has a closed column of the command's epoch take puts again, in the epoch Next.
	StepReopen ColumnStep = "reopen"

	// StepTwin is StepRebuild for a twin: a former column whose log has the form of an ordinary volume. It fails if a live stripe may be missing.
	StepTwin ColumnStep = "twin"
	// StepClone creates another twin from its only source, which is a twin. Both logs have the same bytes.
	StepClone ColumnStep = "clone"
	// StepRelease turns a twin into a member of an ordinary volume, whose first epoch is the epoch of the twins.
	StepRelease ColumnStep = "release"
	// StepVerify has a member of such a volume read its fragments. It fails if one is damaged, or if the sources have a stripe that it lacks.
	StepVerify ColumnStep = "verify"
)

// ColumnCommand asks for a step.
type ColumnCommand struct {
	Step       ColumnStep     `json:"step"`
	ID         uint32         `json:"id"`
	Collection string         `json:"collection"`
	Column     Column         `json:"column"`
	Sources    []ColumnSource `json:"sources,omitempty"`
	Bytes      uint64         `json:"bytes,omitempty"`   // the expected length of a rebuilt column
	Reserve    bool           `json:"reserve,omitempty"` // a rebuild may use the space that a disk keeps for vacuums
	Class      string         `json:"class,omitempty"`   // the iosched.Class of the step, "" for the lowest
	Next       uint64         `json:"next,omitempty"`    // see StepReopen
	Twins      Twins          `json:"twins,omitzero"`
	// Needless has the ids of the recorded columns after whose skipped keys all metadata stores were verified, and missed nothing.
	Needless []uint32 `json:"needless,omitempty"`
	Short    bool     `json:"short,omitempty"` // a source of a rebuild is shorter than the masters remember
}

// Twins is what all twins of a column have in common.
type Twins struct {
	Placement uint8    `json:"placement"` // of their superblocks, as blob.Placement.Byte
	Second    int64    `json:"second"`    // the Unix time of their records
	Members   []string `json:"members"`   // their servers, the primary first
}

// ColumnSource is a column that a step may read. If it has the command's own id, its intact fragments are copied and not computed.
type ColumnSource struct {
	ID     uint32 `json:"id"`
	Server string `json:"server"` // its name
	Epoch  uint64 `json:"epoch"`  // 0 for a member of the ordinary volume that the column has become
	// Former says that the column is not the recorded one. It may have keys that were deleted since.
	Former bool `json:"former,omitempty"`
}

// ColumnStatus is what has become of a ColumnCommand.
type ColumnStatus struct {
	Running bool   `json:"running,omitempty"`
	Bytes   int64  `json:"bytes,omitempty"` // that the step has worked through
	Error   string `json:"error,omitempty"`
	// Covered comes from StepComplete. It lists the former sources with the command's id whose keys are all intact in this column, or proved dead.
	Covered []ColumnSource `json:"covered,omitempty"`
	// Sum comes from StepTwin and StepClone. It is the CRC32-C of the twin's records.
	Sum uint32 `json:"sum,omitempty"`
}

// ColumnKeys is a page of a column's keys, in ascending order.
type ColumnKeys struct {
	Phase   ColumnPhase `json:"phase"`
	Keys    []uint64    `json:"keys"`              // that are live in the index
	Damaged []uint64    `json:"damaged,omitempty"` // among Keys
	Skipped []uint64    `json:"skipped,omitempty"` // see ColumnGaps
	Later   []uint64    `json:"later,omitempty"`   // among Skipped: a comparison has added them, and not the column's rebuild
	Next    uint64      `json:"next,omitempty"`    // the value of after for the next page, 0 at the end
	// Places and Sizes have an element for each of Keys: a number that grows along the log, and at least the length of the data.
	Places []uint32 `json:"places"`
	Sizes  []uint32 `json:"sizes"`
	// Unsure says that the column may have lost keys without knowing which. Their absence proves nothing.
	Unsure bool `json:"unsure,omitempty"`
	// ReadOnly says that the column's disk takes no writes, so that the column can't be closed.
	ReadOnly bool `json:"readOnly,omitempty"`
}

// Dissolving counts the sets whose data a change has to store again, because no move of their columns will do.
type Dissolving struct {
	Sets    int    `json:"sets"`
	Bytes   uint64 `json:"bytes"`   // of their live data
	Seconds int64  `json:"seconds"` // an estimate for busy spinning disks
}
