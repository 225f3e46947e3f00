package wire

import (
	"time"

	"weed/internal/cluster/clusterid"
)

// Paths of the masters that concern metadata stores.
const (
	PathStoreReport   = "/internal/stores/report"   // POST StoreReport, to the leader: StoreVerdict
	PathStoreExchange = "/internal/stores/exchange" // POST StoreRecords, from the leader to another master: StoreRecords
	PathStoreLocks    = "/internal/stores/locks"    // POST LockedVolumes, to the leader: {}
	PathStores        = "/cluster/stores"           // GET: Stores
	PathStoreForget   = "/cluster/stores/forget"    // POST ?id=
)

// StoreReportInterval is the time between two reports of a filer or gateway.
const StoreReportInterval = time.Second

// MaxStoreText bounds each text of a StoreReport, in bytes.
const MaxStoreText = 300

// MaxUnsound bounds StoreReport.Unsound.
const MaxUnsound = 16

// A StoreReport says which metadata store a filer or gateway uses.
type StoreReport struct {
	ID       string `json:"id"`
	Location string `json:"location"` // for people: a directory, or a database
	Server   string `json:"server"`   // host:port of the sender
	Copies   int    `json:"copies"`   // machines that keep every name; 0 for unknown
	Empty    bool   `json:"empty,omitempty"`
	// Replication is the server's own default; "" if it leaves that to the masters.
	Replication string `json:"replication,omitempty"`
	// Degraded says which copies of the store are not sound; "" if all are.
	Degraded string `json:"degraded,omitempty"`
	// Unsound has the addresses of these copies. Releases up to 0.5.0 don't send it: see UnsoundOrWords.
	Unsound []string `json:"unsound,omitempty"`
	// LostFiles counts the files and objects whose chunks the last check has not found.
	LostFiles uint64 `json:"lostFiles,omitempty"`
	// Unchecked says that the store may name chunks whose loss no master knows of. Releases up to 0.7.0 don't send it.
	Unchecked bool `json:"unchecked,omitempty"`
	// Restoring says that the store refuses clients, because a restore into it is not finished.
	Restoring bool `json:"restoring,omitempty"`
	// SiteTrouble is the first problem that site.status reports; "" if there is none.
	SiteTrouble string `json:"siteTrouble,omitempty"`
	// Risk is the first property of the store's database that can lose acknowledged changes; "" if there is none. Releases up to 0.8.0 don't send it.
	Risk string `json:"risk,omitempty"`
	// Applies asks whether the server may start: the store was empty when the server opened it, and no master has accepted it since.
	Applies bool `json:"applies,omitempty"`
	// Joined says that a master has accepted the store before.
	Joined bool `json:"joined,omitempty"`
	// Forced says that the operator wants this store, whichever store it replaces.
	Forced bool `json:"forced,omitempty"`
	// Former is the embedded store that the server still has in its directory, and no longer uses. The empty store may take its place.
	Former *FormerStore `json:"former,omitempty"`
	// Shared says that servers of another cluster use the store, too.
	Shared bool `json:"shared,omitempty"`
	Leaves bool `json:"leaves,omitempty"` // the server stops in order
	// Deleted are buckets of the last verdict that no longer exist.
	Deleted []LockedBucket `json:"deleted,omitempty"`
	// Clock is nil from releases up to 0.6.0.
	Clock *ClockReport `json:"clock,omitempty"`
	// Stripes is nil if the store can't have stripes.
	Stripes *StripeReport `json:"stripes,omitempty"`
	// BeforeStripes says that the store can have stripes only after store.upgrade.
	BeforeStripes bool `json:"beforeStripes,omitempty"`
	// Paused says that events and lifecycle rules are paused. The reason is an administrator's text, which not every reader of the status may see.
	Paused bool `json:"paused,omitempty"`
}

// A StripeReport says what a store has done about skipped keys. See ColumnGaps.
type StripeReport struct {
	Judged uint64 `json:"judged,omitempty,string"` // the last StoreVerdict.Skipped after which the store was verified
	Drops  bool   `json:"drops,omitempty"`         // deletions are pending, which may remove such keys
	Leaked uint64 `json:"leaked,omitempty"`        // the fragments with such keys that the last verification has found without any use
}

// A FormerStore is a store that is at hand, so it is not lost.
type FormerStore struct {
	ID       string `json:"id"`
	Location string `json:"location"`
}

// Is reports whether a record names this store, in this place. After a migration the record has the same id and another location.
func (f *FormerStore) Is(r *StoreRecord) bool {
	return f != nil && f.ID == r.ID && f.Location == r.Location
}

// A StoreVerdict is the response to a StoreReport. The store is accepted unless Pending or Replaces is set.
type StoreVerdict struct {
	// Heir is the own cluster id of masters that were recovered, or have taken over a store. They may not know of all its volumes.
	Heir string `json:"heir,omitempty"`
	// OwnLine is set by masters that have taken over a store. Cluster is then an id of that store, and metadata with OwnLine changes to it.
	OwnLine  clusterid.Line `json:"ownLine,omitempty"`
	Cluster  string         `json:"cluster"`
	Pending  bool           `json:"pending,omitempty"`  // the leader waits for the reports of other servers
	Replaces *StoreRecord   `json:"replaces,omitempty"` // the known store whose place the empty store would take
	Warnings []StoreWarning `json:"warnings,omitempty"`
	// LeavesFormer says that the accepted store takes the place of StoreReport.Former.
	LeavesFormer bool `json:"leavesFormer,omitempty"`
	// Locked are some of the buckets for which the masters protect collections. Each verdict has others.
	Locked []LockedBucket `json:"locked,omitempty"`
	Clock  TrustedTime    `json:"clock,omitzero"`
	// Skipped, unless 0, asks for a verification of the store. It is a token for the keys that columns have skipped.
	Skipped uint64 `json:"skipped,omitempty,string"`
}

// A LockedBucket is a bucket with object lock.
type LockedBucket struct {
	Name    string `json:"name"`
	Created int64  `json:"created"` // Unix nanoseconds; a later bucket of the same name is another one
}

// LockedVolumes are volumes that are about to hold locked versions of a bucket.
type LockedVolumes struct {
	Store   string       `json:"store"`
	Bucket  LockedBucket `json:"bucket"`
	Volumes []uint32     `json:"volumes"`
}

// A LockedCollection has got locked versions of a bucket.
type LockedCollection struct {
	Collection string       `json:"collection"`
	Bucket     LockedBucket `json:"bucket"`
}

// A StoreRecord is what the masters remember of a store that has held names.
type StoreRecord struct {
	ID        string             `json:"id"`
	Location  string             `json:"location"`
	Servers   []string           `json:"servers"` // the addresses at which this store was the last one in use
	Locks     []LockedCollection `json:"locks,omitempty"`
	Forgotten bool               `json:"forgotten,omitempty"`
	Findings  StoreFindings      `json:"findings,omitzero"`
	// Revision is the unix millisecond of the last change, and grows with each change. Of two records of a store, the higher revision wins.
	Revision int64 `json:"revision"`
}

// StoreFindings are the last reported results of a store's checks. Masters up to 0.7.0 drop them, and the next report brings them back.
type StoreFindings struct {
	LostFiles uint64 `json:"lostFiles,omitempty"` // as in StoreReport
	Unchecked bool   `json:"unchecked,omitempty"` // as in StoreReport
	Heir      string `json:"heir,omitempty"`      // the last StoreVerdict.Heir that a server of the store had got before it reported
}

// StoreRecords are all records of one master.
type StoreRecords struct {
	Cluster string        `json:"cluster"`
	Records []StoreRecord `json:"records"`
}

// Stores are the stores that are known or in use.
type Stores struct {
	Stores   []StoreStatus  `json:"stores"`
	Warnings []StoreWarning `json:"warnings"`
}

// StoreStatus is one of Stores.
type StoreStatus struct {
	ID       string   `json:"id"`
	Location string   `json:"location"`
	Known    bool     `json:"known"`  // it has held names, so an empty store in its place is refused
	Copies   int      `json:"copies"` // 0 for unknown
	Degraded string   `json:"degraded,omitempty"`
	Unsound  []string `json:"unsound,omitempty"` // as in StoreReport
	UsedBy   []string `json:"usedBy"`            // the servers that run with it
	// Awaited are servers that have used the store before, and may not have reported to a new leader yet. Releases up to 0.8.0 don't send it.
	Awaited []string `json:"awaited,omitempty"`

	BeforeStripes bool `json:"beforeStripes,omitempty"` // as in StoreReport
	Paused        bool `json:"paused,omitempty"`        // as in StoreReport
}

// A StoreWarning is a state that endangers names, and lasts until an operator acts.
type StoreWarning struct {
	Kind   string `json:"kind"`
	What   string `json:"what"`   // sentences
	Advice string `json:"advice"` // sentences

	// The sentences are written from these fields. Releases up to 0.5.0 don't send them: see OrWords.
	Subject string `json:"subject,omitempty"` // what the warning is about, for people
	Store   string `json:"store,omitempty"`   // the id of the first store that is concerned
	Server  string `json:"server,omitempty"`  // the first unsound copy of StoreDegraded
}

// The kinds of a StoreWarning.
const (
	StoreMissing       = "missing"        // no server uses a known store, while another store is in use
	StoreDifferent     = "different"      // servers use different stores
	StoreShared        = "shared"         // servers of another cluster use a store
	StoreDegraded      = "degraded"       // a copy of the names is missing, damaged or behind
	StoreSiteTrouble   = "site"           // a link with another site has a problem
	StoreLostFiles     = "lost_files"     // the last check has found files or objects without their data
	StoreUnverified    = "unverified"     // columns have skipped keys, and a store has not been verified since
	StoreUnchecked     = "unchecked"      // see StoreReport.Unchecked
	StoreLeaked        = "leaked"         // columns keep fragments that no row of a store needs
	StoreRestoring     = "restoring"      // a restore into a store is not finished
	StoreUnknownChunks = "unknown_chunks" // volumes hold chunks of a store of which the masters have no record
	StoreAtRisk        = "at_risk"        // see StoreReport.Risk
	StoreOneCopy       = "one_copy"       // names have one copy, and blobs have more

	// The masters refuse Server, which belongs to another store. Subject is the id of that store, and Store the id of the masters' store.
	StoreStrangeVolumes  = "strange_volumes"  // a volume server
	StoreStrangeMetadata = "strange_metadata" // a filer or a gateway
	StoreUnaccepted      = "unaccepted"       // the masters are blank, and would take that store over with -acceptStore
)
