package wire

// PathExtents is how masters share the lengths of the volumes' logs. The leader posts Extents that have changed, and a new leader gets
// all Extents of the other masters. Releases up to 0.4.0 respond with an error.
const PathExtents = "/internal/extents"

// MaxExtents bounds the volumes of one post.
const MaxExtents = 4096

// Extents are lengths that the volumes of a cluster have had.
type Extents struct {
	Cluster string   `json:"cluster"`
	Volumes []Extent `json:"volumes"`
}

// Extent is how far the log of a volume has come in an epoch. The JSON names are short, because there may be a million.
type Extent struct {
	ID       uint32 `json:"v"`
	Epoch    uint64 `json:"e"`
	Length   uint64 `json:"l"`
	Floor    int64  `json:"f,omitempty"`
	Revision uint16 `json:"r,omitempty"`
	Column   bool   `json:"c,omitempty"` // the log was a column
}
