package compaction

import (
	"errors"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/term"
	"weed/master/state"
	"weed/topology"
)

const (
	// indexEntryBytes is what a volume's index file takes for each blob.
	indexEntryBytes = 16
	// holeLossBytes is what a hole leaves of a deleted blob on average: the blocks that it shares with its neighbours.
	holeLossBytes = 4 << 10
)

// Volume is a volume that has deleted blobs, or whose copies are not compacted alike.
type Volume struct {
	ID        blob.VolumeID
	Primary   string
	Disk      int             // of the primary
	Server    string          // has the copy that the other copies follow
	Extent    topology.Extent // of that copy
	Lags      bool            // that copy is compacted already, and others are to follow
	Others    []string        // the servers of the other copies
	Complete  bool            // all members are present and in sync
	Short     bool            // the volume has fewer members than copies
	InPlace   bool            // copies without garbage need not be written again
	KeepBytes int64           // see wire.VacuumVolume
	Class     string          // see wire.VacuumVolume
	Coded     bool            // the volume has shards on record

	SizeBytes, DeletedBytes uint64
	CopyBytes               uint64 // space for the new log and its index, beside the old files
	HoleBytes               uint64 // estimate of the space that holes in the deleted blobs would free
}

// Share returns how much of the volume is garbage.
func (g *Volume) Share() float64 { return float64(g.DeletedBytes) / float64(max(g.SizeBytes, 1)) }

// Servers returns the members.
func (g *Volume) Servers() []string { return append([]string{g.Server}, g.Others...) }

// ErrAway is why a volume with a missing copy is skipped: a server that returns would have to fetch the whole compacted log.
var ErrAway = errors.New("a copy of the volume is missing, or does not have everything yet: it is vacuumed when all are there")

// Of looks at the copies of a volume; info is the primary's report.
func Of(t *term.Term, v *state.Volume, info *wire.VolumeInfo) Volume {
	at := Volume{ID: v.ID, Primary: string(v.Primary), Disk: info.Disk, Server: string(v.Primary), Extent: topology.ExtentOf(info),
		Complete: true, Short: len(v.Members) < v.Copies(), SizeBytes: info.SizeBytes, DeletedBytes: min(info.DeletedByteCount, info.SizeBytes)}
	for _, m := range v.Members {
		if m == v.Primary {
			continue
		}
		p := t.Tree.Presence(v.ID, string(m))
		at.Complete = at.Complete && p.Holds && p.InSync
		if p.Holds && p.Extent.SameFile(topology.ExtentOf(info)) { // a copy on a full disk counts its expired blobs before the primary does
			at.DeletedBytes = max(at.DeletedBytes, min(p.DeletedBytes, at.SizeBytes))
		}
		if at.Lags = at.Lags || p.Holds && !p.Extent.SameFile(at.Extent); p.Holds && compactedLater(p.Extent, at.Extent) {
			at.Server, at.Extent = string(m), p.Extent
		}
	}
	at.CopyBytes = at.SizeBytes - at.DeletedBytes + indexEntryBytes*info.FileCount
	at.HoleBytes = at.DeletedBytes - min(at.DeletedBytes, holeLossBytes*info.DeleteCount)
	if at.Coded = v.Coding().Code.ID != 0; at.Coded {
		at.HoleBytes = 0
	}
	for _, m := range v.Members {
		if string(m) != at.Server {
			at.Others = append(at.Others, string(m))
		}
	}
	return at
}

// compactedLater reports whether copy a was compacted after copy b. The committed part of a log only grows.
func compactedLater(a, b topology.Extent) bool {
	return a.Floor > b.Floor || a.Floor == b.Floor && a.Revision > b.Revision
}
