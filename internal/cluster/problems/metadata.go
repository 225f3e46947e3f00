package problems

import (
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// leastCrampedBytes is the least metadata that is blamed for a lack of space. Beside less metadata, the disk is simply full.
const leastCrampedBytes = 32 << 20

// metadataBytes counts the metadata once, as the data is counted. The copies differ a little, so the largest copy counts.
func metadataBytes(o *wire.Overview) (most uint64) {
	for _, c := range o.Metadata {
		most = max(most, c.Bytes)
	}
	return most
}

// UsedBytes returns the data and the metadata, which has the contents of small objects.
func (space *Space) UsedBytes() uint64 { return space.DataBytes + space.MetadataBytes }

func (space *Space) usedText() string {
	text := "The stored " + amount.Bytes(space.UsedBytes())
	if space.MetadataBytes > 0 {
		text += " (metadata: " + amount.Bytes(space.MetadataBytes) + ")"
	}
	return text
}

// ofMetadataSpace warns of each copy of the metadata that could not double on its disk. Such a disk also has no space for a transfer from
// another member.
func ofMetadataSpace(o *wire.Overview) (all []Problem) {
	for _, c := range o.Metadata {
		if c.Bytes >= leastCrampedBytes && c.FreeBytes < c.Bytes {
			all = append(all, New(MetadataSpaceLow, Fields{"server": c.Server, "dir": c.Dir, "size": amount.Bytes(c.Bytes), "free": amount.Bytes(c.FreeBytes)}))
		}
	}
	return all
}
