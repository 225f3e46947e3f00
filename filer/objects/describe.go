package objects

import (
	"time"

	"weed/internal/bucket/sse"
)

// description returns a new object that looks like o, for a restore or a rewind. It has no content, and no place among the versions of its key.
//
// It copies everything, and clears what belongs to one write. So a new field is copied unless it is listed here.
func (o *Object) description() *Object {
	next := *o
	next.Size, next.ETag, next.Checksums, next.Parts, next.content = 0, "", nil, 0, content{}
	next.Encryption, next.veil = sse.Choice{}, nil // they come with the content: see PutOptions.CopyOf
	next.Modified, next.WriteID, next.VersionID, next.lineage, next.version, next.rowID = time.Time{}, "", "", lineage{}, 0, ""
	next.Lock = Lock{} // a copy must not start a retention unasked
	return &next
}
