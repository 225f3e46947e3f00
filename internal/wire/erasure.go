package wire

import "hash/fnv"

// Internal paths of erasure coding. A code is one encoding of one generation of a log. The master draws its id at random, so the
// shards of two attempts never mix.
const (
	// PathShards lists a server's shards: GET -> Shards.
	PathShards = "/internal/erasure/shards"
	// PathErasure runs one step: master -> volume server, POST ErasureOrder -> ErasureStatus. The server responds within seconds. The
	// master repeats the order while the status says Running. A step that nobody asks about any more is canceled.
	PathErasure = "/internal/erasure/step"
	// PathShard reads a shard: GET ?volumeId=&code=&number=&offset=&length= -> the bytes, which match their checksums. With &cold=1
	// they come from the disk, not from the page cache. With &load= the server first brings so many bytes into its page cache, which releases
	// up to 0.5.0 ignore. With &feed=1 the bytes come from the plain copy of the server that has planned the code.
	PathShard = "/internal/erasure/shard"
	// PathCode describes a code: GET ?volumeId=&code= -> erasure.Code.
	PathCode = "/internal/erasure/code"
	// PathHead reads the head of a coded copy, which has the code and the index: GET ?volumeId=&code=&offset=&length= -> the bytes.
	PathHead = "/internal/erasure/head"
)

// ClassParam marks a request for PathShard or PathVolumeLog as background work. Its value is an iosched.Class. Releases up to 0.4.0 ignore it.
const ClassParam = "class"

// ErasureStep names what an ErasureOrder asks for. Each step may be repeated.
type ErasureStep string

const (
	// StepPlan is for a member with a plain copy. It checks the compacted part of the log, and decides where to cut it. The server
	// keeps the plan in memory. Fields: Data, Parity, and the Floor and Revision that the copy must have.
	StepPlan ErasureStep = "plan"
	// StepBuild has a server make shard Number durable. With Source, a data shard is read from that member's plain copy. Otherwise
	// it is copied from Holders[Number], or computed from the other holders. An intact shard that is there already stays.
	StepBuild ErasureStep = "build"
	// StepProve has any server read all shards from the disks of the Holders, compare them with the log's checksums, and rebuild
	// some for a trial. A shard that fails is marked as damaged.
	StepProve ErasureStep = "prove"
	// StepUse has a member read the compacted part of its log from the Holders. A plain copy drops that part. It refuses unless it is
	// of the code's generation and all holders have their shards. A copy that uses the code already only learns the new holders.
	StepUse ErasureStep = "use"
	// StepDelete has a server delete shard Number. A missing shard counts as deleted.
	StepDelete ErasureStep = "delete"
	// StepSuspect has a server mark shard Number as damaged. The server that runs a proof sends it.
	StepSuspect ErasureStep = "suspect"
	// StepSeed prepares a copy that is about to become a member. The primary, which is the Source, sends it. A copy of another
	// generation is replaced: by the head of the primary's copy, or with Code 0 by an empty copy.
	StepSeed ErasureStep = "seed"
	// StepGiveUp has the primary delete every blob for which too few shards can be read. Only an operator sends it. Bytes counts
	// the progress, and GivenUp the blobs.
	StepGiveUp ErasureStep = "giveup"
	// StepGiveUpDamaged is StepGiveUp for the blobs that are damaged on every member, also in a volume without shards.
	StepGiveUpDamaged ErasureStep = "giveup-damaged"
	// StepGiveUpUnknown is StepGiveUpDamaged that also accepts ReadOnlyUnknownWrites of an only copy.
	StepGiveUpUnknown ErasureStep = "giveup-unknown"
)

// ErasureOrder asks for a step. Servers are given by their names.
type ErasureOrder struct {
	Step ErasureStep `json:"step"`
	ID   uint32      `json:"id"` // of the volume
	Code uint64      `json:"code"`

	Data     int    `json:"data,omitempty"`
	Parity   int    `json:"parity,omitempty"`
	Floor    int64  `json:"floor,omitempty"`
	Revision uint16 `json:"revision,omitempty"`
	Epoch    uint64 `json:"epoch,omitempty"` // the primary's, for StepSeed
	// Reserve lets StepBuild use the space that a disk keeps for vacuums. Releases up to 0.4.0 ignore it.
	Reserve bool `json:"reserve,omitempty"`
	// Partial lets StepBuild leave out a few blocks that no shards can give. The shard is then listed as damaged. Releases up to 0.5.0 ignore it.
	Partial bool `json:"partial,omitempty"`
	// Fed says that all holders get this StepBuild at the same time, and that Source serves every shard. It needs servers with Shards.Feeds.
	Fed bool `json:"fed,omitempty"`
	// Class is the iosched.Class of the step, "" for the lowest. Releases up to 0.4.0 ignore it.
	Class string `json:"class,omitempty"`

	Number  int      `json:"number,omitempty"`  // of a shard: data shards come first
	Holders []string `json:"holders,omitempty"` // by shard number; "" for a shard that is nowhere
	Source  string   `json:"source,omitempty"`
}

// ErasureStatus is what has become of an ErasureOrder.
type ErasureStatus struct {
	Running bool   `json:"running,omitempty"`
	Bytes   int64  `json:"bytes,omitempty"` // that the step has worked through
	GivenUp int64  `json:"givenUp,omitempty"`
	Error   string `json:"error,omitempty"`
}

// Shards is all that a server holds. Hash is its Heartbeat.Shards at that moment.
type Shards struct {
	Hash   uint64  `json:"hash"`
	Shards []Shard `json:"shards"`
	Feeds  bool    `json:"feeds,omitempty"` // the server knows ErasureOrder.Fed, unlike releases up to 0.5.0
}

// Shard describes a shard file.
type Shard struct {
	ID      uint32 `json:"id"` // of the volume
	Code    uint64 `json:"code"`
	Number  int    `json:"number"`
	Data    int    `json:"data"` // the scheme; 0+0 if the file's header is damaged
	Parity  int    `json:"parity"`
	Bytes   int64  `json:"bytes"`             // on the disk
	Damaged bool   `json:"damaged,omitempty"` // its intact blocks are still served
}

// HashHolders returns VolumeInfo.Holders for a list. It is never 0.
func HashHolders(holders []string) uint64 {
	h := fnv.New64a()
	for _, name := range holders {
		h.Write(append([]byte(name), 0))
	}
	return h.Sum64() | 1
}
