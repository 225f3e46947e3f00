package wire

import "slices"

// A Trouble is one reason why volumes are not served as they should.
type Trouble struct {
	Diagnosis
	Volumes int      `json:"volumes"`
	First   []uint32 `json:"first"` // some of them
	Since   int64    `json:"since"`
	Outlook string   `json:"outlook,omitempty"` // what the leader will do about the first
}

// A Diagnosis says what is wrong with a volume. It is zero for a healthy volume.
type Diagnosis struct {
	// Reason is one line for people. Releases up to 0.5.0 send nothing else: see OrWords.
	Reason string      `json:"reason"`
	Kind   TroubleKind `json:"kind,omitempty"`
	// Servers have, or had, the copies or shards that are concerned. A volume that has gone on without a copy names none.
	Servers []string       `json:"servers,omitempty"`
	Causes  ReadOnlyCauses `json:"causes,omitempty"` // of TroubleReadOnly
}

// TroubleKind names what is wrong with a volume.
type TroubleKind string

// The kinds of trouble.
const (
	TroubleAway          TroubleKind = "away"           // no server that is up has a copy
	TroubleTooFewShards  TroubleKind = "too_few_shards" // some blobs can't be read
	TroubleStripesLost   TroubleKind = "stripes_lost"   // some stripes of a set can't be read
	TroubleUnsynced      TroubleKind = "unsynced"       // no copy knows whether it has everything
	TroubleLacksWrites   TroubleKind = "lacks_writes"   // only an orphan replica has some acknowledged writes
	TroubleOlder         TroubleKind = "older"          // the copy that is left is older than the volume was
	TroubleLostEnd       TroubleKind = "lost_end"       // a copy has lost the end of its log
	TroubleUnknownWrites TroubleKind = "unknown_writes" // the only copy has ReadOnlyUnknownWrites
	TroubleShardMissing  TroubleKind = "shard_missing"
	TroubleColumnMissing TroubleKind = "column_missing" // or it has gaps
	TroubleCopyMissing   TroubleKind = "copy_missing"
	TroubleReadOnly      TroubleKind = "read_only"
	TroubleCatchingUp    TroubleKind = "catching_up"
)

var gravestFirst = []TroubleKind{TroubleAway, TroubleTooFewShards, TroubleStripesLost, TroubleUnsynced, TroubleLacksWrites, TroubleOlder, TroubleLostEnd,
	TroubleUnknownWrites, TroubleShardMissing, TroubleColumnMissing, TroubleCopyMissing, TroubleReadOnly, TroubleCatchingUp}

// And joins two diagnoses of one volume. The result has the graver kind.
func (d Diagnosis) And(other Diagnosis) Diagnosis {
	switch {
	case other.Reason == "":
		return d
	case d.Reason == "":
		return other
	case slices.Index(gravestFirst, other.Kind) < slices.Index(gravestFirst, d.Kind):
		d.Kind = other.Kind
	}
	return Diagnosis{d.Reason + "; " + other.Reason, d.Kind, slices.Concat(d.Servers, other.Servers), d.Causes | other.Causes}
}
