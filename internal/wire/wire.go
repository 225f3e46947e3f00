// Package wire holds the JSON bodies that masters, volume servers and clients exchange. Servers meet over
// these structs and over HTTP, never by importing each other. A field is only ever added; its zero value
// means what its absence meant before.
package wire

import (
	"maps"
	"net/url"
	"time"

	"weed/internal/cluster/clusterid"
)

// Internal paths between servers. They are not for clients.
const (
	PathHeartbeat = "/internal/heartbeat" // volume server -> master, POST Heartbeat -> HeartbeatReply
	// PathHeartbeatPacked is for heartbeats that list their copies in Packed, see PackVolumes. A master that does not know it
	// refuses them, instead of taking them for those of a server that holds nothing.
	PathHeartbeatPacked = "/internal/heartbeat/packed"

	PathVolumeCreate = "/internal/volume/create" // master -> volume server, POST CreateVolume -> VolumeInfo
	PathVolumeDelete = "/internal/volume/delete" // master -> volume server, POST DeleteVolume -> {}
	PathVolumeMark   = "/internal/volume/mark"   // operator or master -> volume server, POST MarkVolume -> VolumeInfo

	// PathVolumeReport has a volume server send a heartbeat now: master -> volume server, POST {} -> {}, once the leader
	// has heard it, or after a second.
	PathVolumeReport = "/internal/volume/report"

	// PathVolumeExpired has expired blobs counted as garbage: master -> volume server, POST CountExpired -> CountExpired. Releases up to
	// 0.5.0 do not know it.
	PathVolumeExpired = "/internal/volume/expired"

	// PathIdentity tells which volume server answers: GET -> ServerIdentity.
	PathIdentity = "/internal/identity"
	// PathCommands tells what a master knows: GET -> KnownCommands. One that does not answer knows 13 kinds.
	PathCommands = "/internal/commands"
	// ServerParam is the parameter of an order that says for which server it is, by its name: another one that has got
	// its address refuses it.
	ServerParam = "server"
	// ClusterParam is the parameter of an order that says which cluster's masters it is from: see Heartbeat.Cluster.
	ClusterParam = "cluster"

	// PathVolumeExpire asks the primary of a volume whether all blobs in it have expired, so that it may be deleted:
	// master -> volume server, POST ExpireVolume -> VolumeInfo. From then on the volume takes nothing. 409 if it was
	// written to since, or its time is not over by the clock of the server. See also NeverWritten.
	PathVolumeExpire = "/internal/volume/expire"

	// PathVolumeVacuum has a copy compacted: master -> volume server, POST VacuumVolume -> VacuumStatus. It answers
	// within seconds, and is asked again while the status says that it goes on. GET ?volumeId= -> VacuumStatus only
	// tells how the copy is compacted.
	PathVolumeVacuum = "/internal/volume/vacuum"

	// PathConfigure asks the leading master to replace a configuration: volume server -> master, POST VolumeConfig
	// with the epoch after the one that it is to replace -> VolumeConfig in force, be it that or another. A master
	// that does not lead passes it on; 404 if there is no such volume, 503 if the outcome is not known.
	PathConfigure = "/internal/volume/configure"
	// PathConfigureMany is the same for up to MaxConfigured volumes: POST []VolumeConfig -> []Configured.
	PathConfigureMany = "/internal/volume/configure/many"
	// PathVolumeCopies orders the primary of a volume: master -> volume server, POST ChangeCopies -> ReplicationStatus.
	// The order is carried out over time; a server that is not the primary answers 409.
	PathVolumeCopies = "/internal/volume/copies"
	// PathReplicationStatus tells how a server's copy of a volume stands: GET ?volumeId= -> ReplicationStatus.
	PathReplicationStatus = "/internal/volume/replication"
	// PathReplicate begins a connection on which a server sends to another what concerns their common volumes:
	// GET with Upgrade: weed-replication/1, and the sender's address in From.
	PathReplicate = "/internal/replicate"
)

// CommandPath returns the path of a command for the volume server with this name, from a member of this cluster. After a recovery,
// volume servers refuse every command that lacks the cluster's id.
func CommandPath(path, server, cluster string) string {
	return path + "?" + ServerParam + "=" + url.QueryEscape(server) + "&" + ClusterParam + "=" + cluster
}

// Header fields that servers set in requests to each other. Servers of a cluster with a secret refuse them from clients.
const (
	// HeaderForwarded marks a request that another master has passed on. It is not passed on again: two masters that take
	// each other for the leader would never end.
	HeaderForwarded = "Weed-Forwarded"
	// HeaderPassedOn marks a write that another volume server has passed on to the primary. Its value is the age of the request in ms.
	HeaderPassedOn = "Weed-Passed-On"
	// HeaderCaller names the client whose request a server passes on, escaped as in a query.
	HeaderCaller = "Weed-Caller"
)

// ServerHeaders are all of them.
var ServerHeaders = [...]string{HeaderForwarded, HeaderPassedOn, HeaderCaller}

// ReplicaPlacement is a placement code as the public API spells it.
type ReplicaPlacement struct {
	SameRackCount       int `json:"SameRackCount"`
	DiffRackCount       int `json:"DiffRackCount"`
	DiffDataCenterCount int `json:"DiffDataCenterCount"`
}

// VolumeInfo describes one copy of a volume.
type VolumeInfo struct {
	ID               uint32           `json:"Id"`
	SizeBytes        uint64           `json:"Size"`
	Collection       string           `json:"Collection"`
	ReplicaPlacement ReplicaPlacement `json:"ReplicaPlacement"`
	TTL              string           `json:"Ttl"`
	Version          int              `json:"Version"`
	FileCount        uint64           `json:"FileCount"` // live needles
	DeleteCount      uint64           `json:"DeleteCount"`
	DeletedByteCount uint64           `json:"DeletedByteCount"`
	ReadOnly         bool             `json:"ReadOnly"`
	ReadOnlyReason   string           `json:"ReadOnlyReason,omitempty"`
	ModifiedAtSecond int64            `json:"ModifiedAtSecond"` // unix seconds of the last append
	CompactRevision  uint16           `json:"CompactRevision"`
	// CompactFloor is up to where in its log the copy was compacted, 0 if it was not by this program; LogLength is how
	// long the log is, with what compactions have left out. Unlike Size both mean the same in all copies.
	CompactFloor int64  `json:"CompactFloor,omitempty"`
	LogLength    uint64 `json:"LogLength,omitempty"`

	MaxKey uint64 `json:"MaxKey,omitempty"` // highest needle key ever indexed
	Disk   int    `json:"Disk,omitempty"`   // ordinal of the server's directory
	// CopyEpoch is the epoch of the configuration that the copy knows; 0 if it knows none.
	CopyEpoch uint64 `json:"CopyEpoch,omitempty"`
	// WholeIn is the last epoch at whose begin the copy had all that had been acknowledged; 0 if it knows of none.
	WholeIn uint64 `json:"WholeIn,omitempty"`
	// InSync says that the copy has all that is committed in that epoch.
	InSync bool `json:"InSync,omitempty"`
	// Code is the id of the code from whose shards the copy reads, 0 for a plain copy. ShardedBytes is the part of Size that is in
	// those shards, and not on this server. Holders is HashHolders of the servers on which the copy expects them.
	Code         uint64 `json:"Code,omitempty,string"`
	ShardedBytes uint64 `json:"ShardedBytes,omitempty"`
	Holders      uint64 `json:"Holders,omitempty,string"`
	// ReadOnlyCauses is ReadOnlyReason for programs. Releases up to 0.5.0 don't send it, so read it with Causes.
	ReadOnlyCauses ReadOnlyCauses `json:"ReadOnlyCauses,omitempty"`
	// Column and Gaps are zero unless the volume is a column of a set.
	Column Column     `json:"Column,omitzero"`
	Gaps   ColumnGaps `json:"Gaps,omitzero"`
}

// VolumeConfig is the configuration of a volume: who holds it, and who of these leads.
type VolumeConfig struct {
	ID      uint32   `json:"id"`
	Epoch   uint64   `json:"epoch"`
	Primary string   `json:"primary"` // its name
	Members []string `json:"members"` // the primary among them
	Copies  int      `json:"copies"`  // wanted; a request to PathConfigure need not say it
	// By is the server that asks, in a request to PathConfigure: only members may. Older ones don't say it.
	By string `json:"by,omitempty"`
	// Log describes the copy of that server, in such a request. Releases up to 0.4.0 don't send it.
	Log *OwnLog `json:"log,omitempty"`
}

// OwnLog is the state of a copy at the moment when its server asks for a configuration.
type OwnLog struct {
	Length uint64 `json:"length"` // as VolumeInfo.LogLength, but with what is not committed yet
	InSync bool   `json:"inSync,omitempty"`
}

// MaxConfigured bounds one request to PathConfigureMany.
const MaxConfigured = 64

// Configured is what became of one wish for a configuration: one of the two is set.
type Configured struct {
	InForce *VolumeConfig `json:"inForce,omitempty"`
	Error   string        `json:"error,omitempty"`
}

// ChangeCopies orders the primary to change who holds the volume.
type ChangeCopies struct {
	ID uint32 `json:"id"`
	// Add is brought to the log and made a member then; it must hold the volume, be it empty. Forget takes that
	// order back. Drop is a member to be left out, Lead one to become the primary.
	Add    string `json:"add,omitempty"`
	Forget string `json:"forget,omitempty"`
	Drop   string `json:"drop,omitempty"`
	Lead   string `json:"lead,omitempty"`
	// Compare says that Add has a copy which was never part of the group. If it is from SeaweedFS, it may have newer blobs.
	Compare bool `json:"compare,omitempty"`
	// Coded says that Add has a coded copy. Its shards may be gone, so the primary must check its generation first.
	Coded bool `json:"coded,omitempty"`
}

// ReplicationStatus is how one copy of a volume stands.
type ReplicationStatus struct {
	VolumeConfig
	Role      string `json:"role"`   // "primary", "follower", "outside"
	InSync    bool   `json:"inSync"` // it has all that is committed; of a primary, all members have its log
	Length    int64  `json:"length"` // of its log in bytes
	Committed int64  `json:"committed"`
	// Generation names the file of the log, in which the lengths are: see PathVolumeLog.
	Generation string           `json:"generation"`
	Learners   map[string]int64 `json:"learners,omitempty"` // of a primary: bytes that servers have that are being added
	// Followed says that the log has been aligned with a primary's log, so it has no blobs of its own.
	Followed bool `json:"followed,omitempty"`
	// NoSpace says that the copy's disk takes no blobs. Releases up to 0.7.0 do not send it.
	NoSpace bool `json:"noSpace,omitempty"`
}

// Heartbeat is what a volume server tells its master every pulse.
type Heartbeat struct {
	// URL is the name of the server in the cluster: the host:port that it had first. Address is where it is now, "" for
	// there. Identity is that of its directories; "" of a server that keeps none.
	URL        string `json:"url"`
	Address    string `json:"address,omitempty"`
	Identity   string `json:"identity,omitempty"`
	PublicURL  string `json:"publicUrl"`
	DataCenter string `json:"dataCenter"`
	Rack       string `json:"rack"`
	Max        int    `json:"max"` // volume slots in all directories
	// Machine names the server's machine within its rack, "" for a machine of its own. The cluster has at least Machines machines.
	Machine  string `json:"machine,omitempty"`
	Machines int    `json:"machines,omitempty"`
	// Unserved are the ids of volumes that have files here and are not open. Only full heartbeats have them.
	Unserved []uint32 `json:"unserved,omitempty"`
	// Blocked counts those slots without a volume that can't get one, as their disk has no room.
	Blocked int `json:"blocked,omitempty"`
	// Disks tells of the room in each directory, in the order of VolumeInfo.Disk.
	Disks []Disk `json:"disks,omitempty"`
	// Incarnation is drawn at random when the process starts; Sequence counts its heartbeats from 1.
	Incarnation uint64 `json:"incarnation"`
	Sequence    uint64 `json:"sequence"`
	// Full says that Volumes is everything the server holds. Otherwise Volumes lists the copies that are
	// new or changed since the last heartbeat that was answered, and Gone the ids that went away.
	Full    bool         `json:"full,omitempty"`
	Volumes []VolumeInfo `json:"volumes,omitempty"`
	Gone    []uint32     `json:"gone,omitempty"`
	// Packed is Volumes in another form: see PathHeartbeatPacked.
	Packed []byte `json:"packed,omitempty"`
	// Since is the Sequence of the last heartbeat of which the server knows that a leader took it in. Volumes and Gone are right
	// for a leader that has taken in this one or any later one. 0: only for one that has taken in the one before.
	Since uint64 `json:"since,omitempty"`
	// Held is how many copies the server holds.
	Held int `json:"held,omitempty"`
	// Places is Places.Hash as the server has heard it last, 0 for never.
	Places uint64 `json:"places,omitempty"`
	// Cluster is the id of the cluster of masters that the server belongs to, "" while it knows none: see clusterid.
	Cluster string `json:"cluster,omitempty"`
	// Fellows is Fellows.Hash as the server has heard it last, 0 for never. Memory comes with a full heartbeat.
	Fellows uint64  `json:"fellows,omitempty"`
	Memory  *Memory `json:"memory,omitempty"`
	// Aliases come with a full heartbeat: see Appeal.Aliases.
	Aliases []clusterid.Line `json:"aliases,omitempty"`
	// Shards is a hash of the server's list at PathShards, never 0. A server that sends none can't hold shards or coded copies.
	Shards uint64 `json:"shards,omitempty"`
	// Columns says that the server can hold columns, unlike releases up to 0.6.0.
	Columns bool `json:"columns,omitempty"`
	// Former is the server that held this server's directory before it was split. Inherited are the copies here that its name still
	// stands for. Each heartbeat lists all of them.
	Former    string      `json:"former,omitempty"`
	Inherited []Inherited `json:"inherited,omitempty"`
	// Clock is nil from releases up to 0.6.0.
	Clock *ClockReport `json:"clock,omitempty"`
	// Leaving says that the server is shutting down: it takes no more requests after this.
	Leaving bool `json:"leaving,omitempty"`
}

// Inherited is a copy that has everything of the member Heartbeat.Former in an epoch. The epoch is 0 for a volume without a group.
type Inherited struct {
	ID    uint32 `json:"id"`
	Epoch uint64 `json:"epoch,omitempty"`
}

// Disk is the room in a directory of a volume server.
type Disk struct {
	Dir string `json:"dir"`
	// ShortBytes is what must become free before the volumes there take puts; 0 while they do.
	ShortBytes uint64 `json:"shortBytes,omitempty"`
	// CopyBytes is what a compaction may take now.
	CopyBytes uint64 `json:"copyBytes"`
	// Punches says that a compaction which needs more tries to free the data of deleted blobs first.
	Punches bool `json:"punches,omitempty"`
	// SpareBytes is what blobs may take.
	SpareBytes uint64 `json:"spareBytes"`
	// Damaged counts the volumes there with damage that is known and not mended. Damage in deleted blobs does not count.
	Damaged int `json:"damaged,omitempty"`
	// NeedsVacuum is a volume there whose deleted blobs have damage that no copy can repair, or whose log is near 32 GiB.
	NeedsVacuum uint32 `json:"needsVacuum,omitempty"`
	// BadSectors counts the pages of volumes and shards that the disk has failed to read, in all its life.
	BadSectors uint64 `json:"badSectors,omitempty"`

	// Releases up to 0.3.0 send none of the following fields.

	// State is a disk.State, with its Reason. A disk that is drained or forgotten has none.
	State  string `json:"state,omitempty"`
	Reason string `json:"reason,omitempty"`
	// Use is "" for a disk in normal use: see DiskDraining. Stuck says why a drain does not advance.
	Use   string `json:"use,omitempty"`
	Stuck string `json:"stuck,omitempty"`
	// Mount is the mount point of its file system. HoldsState says that `weed server` keeps its state there.
	Mount      string `json:"mount,omitempty"`
	HoldsState bool   `json:"holdsState,omitempty"`
	// OldState says that the directory has an earlier state of `weed server`, which is not in use.
	OldState   bool   `json:"oldState,omitempty"`
	TotalBytes uint64 `json:"totalBytes,omitempty"`
	FreeBytes  uint64 `json:"freeBytes,omitempty"`
	Volumes    int    `json:"volumes,omitempty"`
	Shards     int    `json:"shards,omitempty"`
	Slots      int    `json:"slots,omitempty"`
	FreeSlots  int    `json:"freeSlots,omitempty"`
	// MetadataOnly says that it is a directory of -disks.metadata. Unused says why it works and gets no copy of the metadata.
	MetadataOnly bool   `json:"metadataOnly,omitempty"`
	Unused       string `json:"unused,omitempty"`
	// ReadablePath is set if the modes of its files let all Unix users read them. It is Dir as an absolute path, for a chmod.
	ReadablePath string `json:"readablePath,omitempty"`
	// Spins says that the kernel takes a drive below the directory for a spinning disk.
	Spins bool `json:"spins,omitempty"`
	// FileSystem is the same for all directories of a host that share their space, also through different mounts. Releases up to 0.6.0 send
	// neither this field nor the next three.
	FileSystem string `json:"fileSystem,omitempty"`
	// WithheldBytes are unused, and not in FreeBytes: the file system keeps them for root, or the machine for its metadata.
	WithheldBytes uint64 `json:"withheldBytes,omitempty"`
	// Drives names the devices below the directory, with their serial numbers, as they were last seen.
	Drives  string  `json:"drives,omitempty"`
	Unfreed Unfreed `json:"unfreed,omitzero"`
	// SharedDevice names a device that another disk of `weed server -disks` also used when this disk's server started.
	SharedDevice string    `json:"sharedDevice,omitempty"`
	Scrub        DiskScrub `json:"scrub,omitzero"`
	// Warning comes from the master: the directory was on a mount of its own before its server came back empty.
	Warning string `json:"warning,omitempty"`
	// FullAtSecond comes from the leader, in an Overview: when the disk will be full at its recent growth. It is 0 if that is not known.
	FullAtSecond int64 `json:"fullAtSecond,omitempty"`
	// AwaitsSeat comes from the leader: the disk is being drained, and a master with its copy of the metadata may still need it.
	AwaitsSeat bool `json:"awaitsSeat,omitempty"`
	// Freeing comes from the leader, in an Overview: the disk is full of garbage, and vacuums are freeing enough of it.
	Freeing bool `json:"freeing,omitempty"`
	// Computable counts those Volumes of a broken disk that are columns which other disks can rebuild. Only the leader's overview has it.
	Computable int `json:"computable,omitempty"`
	// Needed counts its other columns, without which some stripes may be lost. Only the leader's overview has it.
	Needed int `json:"needed,omitempty"`
	// Foreign says that the disk at this path belongs to another server, and is left alone.
	Foreign bool `json:"foreign,omitempty"`
	// Blank says that an empty directory is at the path of this missing disk.
	Blank bool `json:"blank,omitempty"`
	// DeniedPath is a file or directory that the server may not open, and DeniedUser is the server's "uid:gid". Releases up to 0.8.0 send neither.
	DeniedPath string `json:"deniedPath,omitempty"`
	DeniedUser string `json:"deniedUser,omitempty"`
}

// HeartbeatReply is the master's answer.
type HeartbeatReply struct {
	// Store is the id of the masters' store. Releases up to 0.7.0 send none, and the line of Cluster counts instead.
	Store clusterid.Line `json:"store,omitempty"`
	// Stranger says that the masters have given out volume ids, and have no record of this server. Only releases up to 0.7.0 read it.
	Stranger bool   `json:"stranger,omitempty"`
	Leader   string `json:"leader"` // host:port to send heartbeats to from now on
	// Masters are all masters, host:port each: those to turn to when the leader does not answer.
	Masters []string `json:"masters,omitempty"`
	// Cluster is the id of the masters' cluster; masters of the first release don't tell it.
	Cluster              string `json:"cluster,omitempty"`
	VolumeSizeLimitBytes uint64 `json:"volumeSizeLimitBytes"`
	PulseMillis          int64  `json:"pulseMillis"`
	// LastKey is the highest needle key that a master has to give out, 0 if that is not told.
	LastKey uint64 `json:"lastKey,omitempty"`
	// Configs are those of volumes that the server holds, of which it reported another epoch.
	Configs []VolumeConfig `json:"configs,omitempty"`
	// Places is where servers are that are not at the address which is their name, if that is not what the sender has
	// heard.
	Places *Places `json:"places,omitempty"`
	// Fellows is what the sender is to remember, if that is not what it has heard.
	Fellows *Fellows `json:"fellows,omitempty"`
	// Name, if it is there, is the one that the server is to take: its own belongs to another one. Nothing was taken in.
	Name string `json:"name,omitempty"`
	// CopyOf, if it is there, is the address of a running server whose directories the sender has a copy of: the sender is to
	// end. Nothing was taken in.
	CopyOf string `json:"copyOf,omitempty"`
	// Resend asks for a full heartbeat at once: the master does not know this incarnation, or missed one.
	Resend bool `json:"resend,omitempty"`
	// Later says that others come first: the server asks again with its next heartbeat, which tells nothing of volumes.
	Later bool `json:"later,omitempty"`
	// Clock is the leader's trusted time.
	Clock TrustedTime `json:"clock,omitzero"`
	// Packed says that the master knows PathHeartbeatPacked.
	Packed bool `json:"packed,omitempty"`
}

// Places tells where servers are that are not at the address which is their name.
type Places struct {
	Hash uint64 `json:"hash"`
	// Since is the hash of the places that the sender has heard of, if Addresses are only those that have changed.
	Since     uint64            `json:"since,omitempty"`
	Addresses map[string]string `json:"addresses"` // host:port by name; "" for one that came back to that
}

// After returns the places as they are when they were p before and this is told.
func (p *Places) After(told *Places) *Places {
	next := &Places{Hash: told.Hash, Addresses: map[string]string{}}
	if told.Since != 0 {
		maps.Copy(next.Addresses, p.Addresses)
	}
	maps.Copy(next.Addresses, told.Addresses)
	maps.DeleteFunc(next.Addresses, func(_, address string) bool { return address == "" })
	return next
}

// ServerIdentity says which volume server answers at an address.
type ServerIdentity struct {
	Name     string `json:"name"`
	Identity string `json:"identity"` // of its directories
	// Cluster is Heartbeat.Cluster. Releases up to 0.4.0 don't send it.
	Cluster string `json:"cluster,omitempty"`
	// Incarnation is that of its heartbeats.
	Incarnation uint64 `json:"incarnation"`
	// SetsPlacement says that the server knows PathVolumePlacement.
	SetsPlacement bool `json:"setsPlacement,omitempty"`
	// KnowsDisks says that the server's release has `weed server -disks`.
	KnowsDisks bool `json:"knowsDisks,omitempty"`
}

// KnownCommands says up to which kind a master knows the commands of the masters' log.
type KnownCommands struct {
	Store clusterid.Line `json:"store,omitempty"` // of the master; releases up to 0.7.0 send none
	Kinds int            `json:"kinds"`
	// Schemes says that the master can redirect to a public address that has a scheme, unlike releases up to 0.7.0.
	Schemes bool `json:"schemes,omitempty"`
}

// MachineKinds is how many kinds of commands a master knows that understands Heartbeat.Machine.
const MachineKinds = 20

// CreateVolume orders a new, empty volume.
type CreateVolume struct {
	ID          uint32 `json:"id"`
	Collection  string `json:"collection"`
	Replication string `json:"replication"`
	TTL         string `json:"ttl"`
	// Config is the volume's first configuration, of epoch 1. Without it the server makes an empty copy that is
	// to be brought to the log of the others.
	Config *VolumeConfig `json:"config,omitempty"`
	// Revision is how often the log was compacted that such a copy is to have.
	Revision uint16 `json:"revision,omitempty"`
	// Bytes is how long such a copy is to become: the server puts it where there is room, or refuses.
	Bytes uint64 `json:"bytes,omitempty"`
	// Reserve lets such a copy use the space that a disk keeps for vacuums. Releases up to 0.5.0 ignore it.
	Reserve bool `json:"reserve,omitempty"`
	// Column makes the volume a column. Releases up to 0.6.0 ignore it, so the master checks the response.
	Column Column `json:"column,omitzero"`
}

// VacuumVolume orders a compaction of a log, unless its revision is another one already. With Follow it orders the one
// that another copy has done, unless that is done, whatever the revision.
type VacuumVolume struct {
	ID       uint32  `json:"id"`
	Revision uint16  `json:"revision"`
	Follow   *Origin `json:"follow,omitempty"`
	// Survey has the copy read only, and the status tell Planned.
	Survey bool `json:"survey,omitempty"`
	// InPlace lets a copy without garbage keep its file. Releases up to 0.4.0 ignore it.
	InPlace bool `json:"inPlace,omitempty"`
	// KeepBytes is how much garbage that file may have. It must be 0 unless all copies are on servers with Shards.Feeds.
	KeepBytes int64 `json:"keepBytes,omitempty"`
	// Records is from the status of the survey to Follow. Releases up to 0.5.0 ignore it.
	Records uint64 `json:"records,omitempty"`
	// Class is the iosched.Class of the work, "" for the lowest. Releases up to 0.4.0 ignore it.
	Class string `json:"class,omitempty"`
}

// CountExpired asks a server to count the expired blobs of a volume that it leads, or with ID 0 of all such volumes. The response is the
// command to send next, while it is Running.
type CountExpired struct {
	ID      uint32    `json:"id,omitempty"`
	AsOf    time.Time `json:"asOf,omitzero"` // by the server's clock; the server chooses it at first
	Running bool      `json:"running,omitempty"`
}

// Origin tells how a log was compacted: see storage.Origin. Copies of a log with the same one are the same.
type Origin struct {
	Revision uint16 `json:"revision"`
	Floor    int64  `json:"floor"`
	Skipped  int64  `json:"skipped"`
	AsOf     int64  `json:"asOf"` // unix nanoseconds
	Sum      uint32 `json:"sum"`
}

// VacuumStatus is what has become of a VacuumVolume.
type VacuumStatus struct {
	Running bool   `json:"running,omitempty"`
	Error   string `json:"error,omitempty"` // why the log is not compacted
	Origin  Origin `json:"origin"`          // of the log now
	// Planned is what a compaction would make of the log, which copies may follow; nil if the revision is another one.
	Planned *Origin `json:"planned,omitempty"`
	// Records lets other copies follow without reading their logs: see upkeep.CompactOptions.
	Records uint64 `json:"records,omitempty"`
}

// DeleteVolume orders a volume's files away. Collection must match, so that a stale order cannot remove a
// volume that has the same id in another life.
type DeleteVolume struct {
	ID         uint32 `json:"id"`
	Collection string `json:"collection"`
}

// MarkVolume sets or clears the operator's read-only mark.
type MarkVolume struct {
	ID       uint32 `json:"id"`
	ReadOnly bool   `json:"readOnly"`
}

// ExpireVolume asks whether a volume is over.
type ExpireVolume struct {
	ID               uint32 `json:"id"`
	Collection       string `json:"collection"`
	ModifiedAtSecond int64  `json:"modifiedAtSecond"` // of the last append that the master knows of
}

// Error is the body of every failed request.
type Error struct {
	Error string `json:"error"`
	// Detail is the cause and what to do, where Error is a text that clients compare as a whole.
	Detail string `json:"detail,omitempty"`
}
