package core

import (
	"fmt"
	"strconv"

	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/storage"
)

// Generation identifies the file that a compaction has produced from a log. Offsets in files of one generation are comparable. The revision
// alone is not enough: two successive primaries may have produced the same revision at different offsets.
func Generation(o storage.Origin) string {
	if o.Floor == 0 {
		return strconv.Itoa(int(o.Revision))
	}
	return fmt.Sprintf("%d-%x-%08x", o.Revision, o.Floor, o.Sum)
}

// LengthIn returns the length of a log's file.
func LengthIn(s replication.Status) int64 { return s.Length - s.Origin.Skipped }

// CommittedIn returns the committed length of a log's file.
func CommittedIn(s replication.Status) int64 { return s.Committed - s.Origin.Skipped }

// ExtentOf returns the committed length of a log's file, and its generation. A compaction in between does not matter:
// it changes no log offset.
func ExtentOf(v *replica.Volume) (length int64, of string) {
	o := v.Origin()
	return v.LogLength() - o.Skipped, Generation(o)
}

// WireOrigin converts an Origin to its wire form.
func WireOrigin(o storage.Origin) *wire.Origin { w := wire.Origin(o); return &w }

// OriginOf is the inverse of WireOrigin. It returns nil for nil.
func OriginOf(w *wire.Origin) *storage.Origin {
	if w == nil {
		return nil
	}
	o := storage.Origin(*w)
	return &o
}
