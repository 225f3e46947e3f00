package wire

// HeaderRefusal has the Refusal of a failed request. The kind is not in the body, because some clients compare bodies as a whole.
const HeaderRefusal = "Weed-Refusal"

// A Refusal is the kind of a failed request, where a client has to know more than the status. Most failures have none.
type Refusal string

// The kinds of refusal. Their values are released, and must not change.
const (
	RefusedNoVolume   Refusal = "no-free-volumes" // the masters have no writable volume, and can't create one
	RefusedVolumeFull Refusal = "volume-full"     // a put has to go to another volume
	RefusedSlowDown   Refusal = "slow-down"       // an assign has to wait until erasure coding has freed space
	RefusedShardsLost Refusal = "shards-lost"     // too few shards of a blob can be read
	RefusedLate       Refusal = "servers-late"    // the request needs servers that are slow or stand still, and are not known to be down
	RefusedNoEntry    Refusal = "no-entry"        // a filer has no file, directory or object at the path
	RefusedNoRoute    Refusal = "no-route"        // a master does not know the path
	RefusedNoSecret   Refusal = "needs-secret"    // the server is closed, and the route is for holders of the secret
	RefusedNoAction   Refusal = "needs-action"    // the caller lacks an action for the cluster, such as Monitor
	RefusedOnlyTLS    Refusal = "needs-tls"       // the port accepts no plain HTTP
	RefusedBrokenDisk Refusal = "broken-disk"     // a volume is not given up, because a broken disk may bring it back
	RefusedLocked     Refusal = "object-locked"   // object lock protects the version. S3 has no code for that
	RefusedMirrorFull Refusal = "mirror-full"     // what a mirror has set aside has reached its limit
	RefusedFrozen     Refusal = "frozen-format"   // this kind of metadata store gets no later format
	RefusedBadChunk   Refusal = "bad-chunk"       // a manifest lists a chunk that is missing or damaged
	RefusedRestoring  Refusal = "restoring"       // a restore is not finished, and may still bring the volume
	RefusedResizing   Refusal = "busy-resizing"   // too many pictures wait at a volume server

	RefusedOtherColumn Refusal = "other-column" // the server does not have the column in the request's epoch
)

// LateText is the message of all servers for the cause of RefusedLate.
const LateText = "servers that this request needs are too slow or stand still: try again, and check the load of their machines and the network"
