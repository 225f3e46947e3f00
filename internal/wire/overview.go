package wire

// Paths of the leader for the console.
const (
	PathOverview = "/cluster/overview" // GET: Overview
	PathFront    = "/cluster/front"    // POST: Front
	PathFronts   = "/internal/fronts"  // GET, by the other masters: []ServerOverview
)

// HeaderForFiler marks a request for a filer. An S3 gateway whose filer has no port passes such a request to that filer.
const HeaderForFiler = "Weed-For-Filer"

// The roles of a Front.
const (
	RoleFiler   = "filer"
	RoleGateway = "S3 gateway"
)

// RoleLastGateway is the role of one more entry of PathFronts, for a master that adds AskLastGateway. Older masters would show it as a server.
const RoleLastGateway, AskLastGateway = "last S3 gateway", "last"

// A Front is a filer or an S3 gateway. Each tells the leader of itself once a pulse, so that the console and the shell find it.
type Front struct {
	Role    string `json:"role"`
	Address string `json:"address"`
	Leaves  bool   `json:"leaves,omitempty"` // it stops in order
	// KnowsDisks says that its release has `weed server -disks`.
	KnowsDisks bool `json:"knowsDisks,omitempty"`
	// Unready says why its store can't serve clients; "" if it can.
	Unready string `json:"unready,omitempty"`
}

// Usage sums up volumes, or copies of them.
type Usage struct {
	Volumes      uint64 `json:"volumes"`
	Blobs        uint64 `json:"blobs"`
	Bytes        uint64 `json:"bytes"`
	GarbageBytes uint64 `json:"garbageBytes"`
}

// Add counts one more.
func (u *Usage) Add(v *VolumeInfo) {
	*u = Usage{u.Volumes + 1, u.Blobs + v.FileCount, u.Bytes + v.SizeBytes, u.GarbageBytes + v.DeletedByteCount}
}

// Overview is the whole cluster without a line for each volume. Times are unix seconds.
type Overview struct {
	Servers     []ServerOverview `json:"servers"`
	Collections map[string]Usage `json:"collections"` // each volume once
	Troubles    []Trouble        `json:"troubles"`
	Copyings    []Copying        `json:"copyings"`
	Awaits      string           `json:"awaits,omitempty"` // which servers a leader without records waits for
	// ReportsProved says that only holders of the secret can report to the leader. Otherwise a ReadablePath is true only if it is in OwnReadable,
	// which has the reported paths that the leader's own command line names.
	ReportsProved bool     `json:"reportsProved,omitempty"`
	OwnReadable   []string `json:"ownReadable,omitempty"`
	// StateDisks are the directories of masters and filers that are not below a directory of volumes.
	StateDisks []ServerDisk `json:"stateDisks,omitempty"`
	// StoreWarnings concern the metadata stores.
	StoreWarnings []StoreWarning `json:"storeWarnings,omitempty"`
	Backup        BackupStatus   `json:"backup,omitzero"`
	Clock         ClockStatus    `json:"clock,omitzero"`
	// DueBytes is the garbage in copies that have reached GarbageThreshold.
	DueBytes         uint64  `json:"dueBytes"`
	GarbageThreshold float64 `json:"garbageThreshold"`

	DefaultReplication string `json:"defaultReplication,omitempty"`
	// VolumeSizeLimitBytes is 0 if the master does not say it.
	VolumeSizeLimitBytes uint64 `json:"volumeSizeLimitBytes,omitempty"`
	// Settling says that a volume is degraded, however briefly. Troubles has only those that stay so.
	Settling    bool   `json:"settling,omitempty"`
	OneCopy     Usage  `json:"oneCopy"`               // the volumes with the replication 000 that are not being changed
	Changing    int    `json:"changing,omitempty"`    // volumes whose replication is being changed
	ChangeStuck string `json:"changeStuck,omitempty"` // why the first of them does not advance

	Unreached []Unreached `json:"unreached,omitempty"`
	// Unstriped says why gateways have lately stored large objects as copies, although they should store stripes.
	Unstriped string `json:"unstriped,omitempty"`
	// StripesAwaitUpgrade says that large objects would be stored as stripes after store.upgrade.
	StripesAwaitUpgrade bool `json:"stripesAwaitUpgrade,omitempty"`
	// Unplaced says why the default replication has no writable volume, and can get none.
	Unplaced string    `json:"unplaced,omitempty"`
	Failures []Failure `json:"failures,omitempty"` // the most frequent first
	// OwnUnplaced is like Unplaced, for filers and gateways that have another default replication than the masters.
	OwnUnplaced []OwnUnplaced `json:"ownUnplaced,omitempty"`

	Hosts []HostTrouble `json:"hosts,omitempty"`
	// LostGateway is the address of the last S3 gateway if Servers has none any more.
	LostGateway string `json:"lostGateway,omitempty"`

	// Exposed says that the store has S3 keys, and that other machines can use its other ports without a key.
	Exposed bool `json:"exposed,omitempty"`

	// Orphans counts the orphan replicas that only take space, and wait for volume.reclaim. An orphan with records that its volume lacks
	// is among the Troubles.
	Orphans int `json:"orphans,omitempty"`

	// Leftovers wait for disk.giveup. They are ordered by volume.
	Leftovers []Leftover `json:"leftovers,omitempty"`

	// Work is the background work that has something left to do. Masters up to 0.4.0 report none.
	Work []Work `json:"work,omitempty"`
	// Survive is what the store should survive. Weaker names some collections with data whose own replication survives less.
	Survive Survive  `json:"survive,omitzero"`
	Weaker  []string `json:"weaker,omitempty"`
	// Metadata has the copies of the embedded metadata whose servers run. Masters up to 0.5.0 report none.
	Metadata []MetadataCopy `json:"metadata,omitempty"`
	// Outgrown is nil unless the metadata needs an SSD.
	Outgrown *Outgrown `json:"outgrown,omitempty"`
	// DataShards and ParityShards are the scheme that new volumes get in the end. They are 0 if these keep their copies.
	DataShards   int `json:"dataShards,omitempty"`
	ParityShards int `json:"parityShards,omitempty"`

	// Space is nil while the leader waits for reports. Masters up to 0.5.0 report none.
	Space *Space `json:"space,omitempty"`

	// Survival is nil unless a volume server names its machine.
	Survival *Survival `json:"survival,omitempty"`
}

// Space is how much more data a store takes, after the work that is due.
type Space struct {
	UsableBytes uint64 `json:"usableBytes"`
	// BalancedBytes is UsableBytes after data has moved to the disks that have space.
	BalancedBytes uint64 `json:"balancedBytes"`
	// LossStopsWrites says that the repair of a failed disk would take all the space that is left.
	LossStopsWrites bool `json:"lossStopsWrites,omitempty"`
	// Stored is nil for masters up to 0.6.0.
	Stored *Stored `json:"stored,omitempty"`
}

// Stored divides what all volumes take of the disks that are in service.
type Stored struct {
	DataBytes       uint64 `json:"dataBytes"`
	RedundancyBytes uint64 `json:"redundancyBytes"` // the copies and the parity that stay
	UnencodedBytes  uint64 `json:"unencodedBytes"`  // what encodings will free
	GarbageBytes    uint64 `json:"garbageBytes"`
	IndexBytes      uint64 `json:"indexBytes"`
	// EncodeAfterSeconds is -erasure.after. Waiting is the open volume whose encoding frees most, and WaitingPolicy is its policy.
	EncodeAfterSeconds int64  `json:"encodeAfterSeconds,omitempty"`
	Waiting            uint32 `json:"waiting,omitempty"`
	WaitingPolicy      string `json:"waitingPolicy,omitempty"`
}

// Survival counts volumes by the losses that they survive. Only copies and shards count that are present and in sync now.
type Survival struct {
	// Machines[n] is the number of volumes that survive the loss of any n machines, but not of n+1. Disks is the same for volume servers.
	Machines []int `json:"machines"`
	Disks    []int `json:"disks"`
	// Unreadable counts the volumes that lack too much already. They are in neither list.
	Unreadable int `json:"unreadable,omitempty"`
	// Partial says that the leader still waits for reports, so the volumes may survive more.
	Partial bool `json:"partial,omitempty"`
}

// The roles of the other servers.
const (
	RoleVolume = "volume server"
	RoleMaster = "master"
)

// ServerOverview is a volume server or a Front.
type ServerOverview struct {
	Role       string `json:"role"`
	Address    string `json:"address"`
	DataCenter string `json:"dataCenter,omitempty"`
	Rack       string `json:"rack,omitempty"`
	Machine    string `json:"machine,omitempty"`
	DownSince  int64  `json:"downSince,omitempty"`
	Slow       bool   `json:"slow,omitempty"` // with DownSince: it refuses no connection, and requests still wait for it
	Draining   bool   `json:"draining,omitempty"`
	Empty      bool   `json:"empty,omitempty"` // it holds no blobs that anybody would miss
	FreeSlots  int    `json:"freeSlots"`
	Disks      []Disk `json:"disks,omitempty"`
	KnowsDisks bool   `json:"knowsDisks,omitempty"` // of a Front
	Unready    string `json:"unready,omitempty"`    // of a Front
	Usage
}

// A Copying is a volume on its way to a server.
type Copying struct {
	Volume uint32 `json:"volume"`
	Doing  string `json:"doing"`
	To     string `json:"to,omitempty"` // the address of that server. Releases up to 0.7.0 don't send it
}

// Running returns the addresses of the servers of a role that are up.
func (o *Overview) Running(role string) (addresses []string) {
	for i := range o.Servers {
		if s := &o.Servers[i]; s.Role == role && s.DownSince == 0 {
			addresses = append(addresses, s.Address)
		}
	}
	return addresses
}
