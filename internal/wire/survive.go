package wire

// Paths of the leading master for the losses that a store is to survive.
const (
	PathSurvive    = "/cluster/survive"     // GET: Survive
	PathSurviveSet = "/cluster/survive/set" // POST with losses=N, and dry=true for a plan: SurvivePlan. A refusal is 409
)

// Survive is how many disks, or machines, a store is to survive. What it survives now is the Survival of an Overview.
type Survive struct {
	// Losses is the masters' record, or 0 if there is none.
	Losses int `json:"losses"`
	// Flag is the leader's -survive, or 0.
	Flag int `json:"flag,omitempty"`
	// Waits says why the flag is not recorded yet, or why the volumes do not get their new replication.
	Waits string `json:"waits,omitempty"`
}

// SurvivePlan is what a change of Survive.Losses does.
type SurvivePlan struct {
	Before int    `json:"before"`
	Losses int    `json:"losses"`
	Unit   string `json:"unit"` // "disk" or "machine"
	// Replication is for new blobs. Volumes get it too, and copy or free so many bytes for that.
	Replication string `json:"replication"`
	Volumes     int    `json:"volumes"`
	CopyBytes   uint64 `json:"copyBytes"`
	FreeBytes   uint64 `json:"freeBytes"`
	// Dissolving counts the stripes that need another scheme.
	Dissolving Dissolving `json:"dissolving,omitzero"`
}
