package problems

import (
	"fmt"
	"regexp"
	"slices"
	"time"

	model "weed/internal/cluster/space"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// A SpacePart is one use of the disks' space.
type SpacePart struct {
	Name    string `json:"name"`
	Title   string `json:"title"`
	Bytes   uint64 `json:"bytes"`
	Returns string `json:"returns,omitempty"` // what the part is, and when its space comes back
	Command string `json:"command,omitempty"` // that hastens it
}

// The names of the parts, in their order.
const (
	PartData       = "data"
	PartRedundancy = "redundancy"
	PartUnencoded  = "unencoded"
	PartGarbage    = "garbage"
	PartMetadata   = "metadata"
	PartReserve    = "reserve"
	PartOther      = "other"
	PartFree       = "free"
)

func partsOf(o *wire.Overview, servers []model.Server) []SpacePart {
	if o.Space.Stored == nil {
		return nil
	}
	p := model.PartsOf(servers, o.Space.Stored, o.Metadata)
	return []SpacePart{
		{Name: PartData, Title: "Data", Bytes: p.Data, Returns: "It becomes garbage when it is deleted. Old versions count as data."},
		{Name: PartRedundancy, Title: "Redundancy", Bytes: p.Redundancy, Returns: "These copies and parity stay as long as their data."},
		unencodedPart(p.Unencoded, o.Space.Stored),
		garbagePart(p.Garbage, o),
		{Name: PartMetadata, Title: "Metadata", Bytes: p.Metadata, Returns: "These are all copies of the names, indexes and small objects. New entries reuse their space."},
		{Name: PartReserve, Title: "Reserve", Bytes: p.Reserve, Returns: "It stays free for vacuums, repairs, the metadata and root."},
		{Name: PartOther, Title: "Other files", Bytes: p.Other, Returns: "Other programs, snapshots, the masters, and unfinished work."},
		{Name: PartFree, Title: "Free", Bytes: p.Free, Returns: "New data also needs its redundancy, and a larger reserve."},
	}
}

// encodingPolicy matches what may go into a command that people paste.
var encodingPolicy = regexp.MustCompile(`^(auto|\d+\+\d+)$`)

func unencodedPart(bytes uint64, stored *wire.Stored) SpacePart {
	part := SpacePart{Name: PartUnencoded, Title: "Not yet encoded", Bytes: bytes}
	if bytes == 0 {
		return part
	}
	part.Returns = fmt.Sprintf("These copies go when their volume is full, or idle for %s.", amount.Age(time.Duration(stored.EncodeAfterSeconds)*time.Second))
	if encodingPolicy.MatchString(stored.WaitingPolicy) {
		part.Returns += " The command encodes the largest of these volumes now."
		part.Command = fmt.Sprintf("weed shell -c 'erasure.set -volumeId=%d %s'", stored.Waiting, stored.WaitingPolicy)
	}
	return part
}

func garbagePart(bytes uint64, o *wire.Overview) SpacePart {
	part := SpacePart{Name: PartGarbage, Title: "Garbage", Bytes: bytes}
	hasSnapshots := func(s wire.ServerOverview) bool {
		return slices.ContainsFunc(s.Disks, func(d wire.Disk) bool { return d.Unfreed.Lasts })
	}
	switch {
	case bytes == 0:
	case slices.ContainsFunc(o.Servers, hasSnapshots):
		part.Returns = "It comes back when the snapshots of its disks are deleted."
	default:
		part.Returns = fmt.Sprintf("It comes back when it is %.3g %% of a volume. A busy disk waits longer, unless it is short of space.", 100*o.GarbageThreshold)
		part.Command = "weed shell -c 'volume.vacuum -garbageThreshold=0.01'"
	}
	return part
}

// takenText says what the stored data takes of the disks.
func (space *Space) takenText() string {
	if len(space.Parts) == 0 {
		return "are on disks of " + amount.Bytes(space.RawBytes)
	}
	var stays, returns uint64
	for _, p := range space.Parts {
		switch p.Name {
		case PartData, PartRedundancy, PartMetadata:
			stays += p.Bytes
		case PartUnencoded, PartGarbage:
			returns += p.Bytes
		}
	}
	text := fmt.Sprintf("take %s of %s", amount.Bytes(stays+returns), amount.Bytes(space.RawBytes))
	if returns > 0 {
		text += fmt.Sprintf(", and %s will come back", amount.Bytes(returns))
	}
	return text
}
