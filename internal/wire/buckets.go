package wire

import "time"

// Paths of a filer for the console. Each takes the parameter bucket. They reach keys that are no paths, such as a//b.
const (
	PathKeys       = "/.weed/bucket/keys"   // GET with prefix and from: Keys
	PathObject     = "/.weed/bucket/object" // GET with key: as that of a file
	PathBucketSize = "/.weed/bucket/size"   // GET: BucketSize
)

// Keys is a page of those with a prefix, up to the next slash.
type Keys struct {
	Objects  []KeyInfo `json:"objects"`
	Prefixes []string  `json:"prefixes"`
	Next     string    `json:"next"` // from of the next page, "" if there is none
}

// KeyInfo is an object in a listing.
type KeyInfo struct {
	Key      string    `json:"key"`
	Bytes    int64     `json:"bytes"`
	Modified time.Time `json:"modified"`
}

// BucketSize sums up the objects of a bucket.
type BucketSize struct {
	Objects uint64 `json:"objects"`
	Bytes   uint64 `json:"bytes"`
	More    bool   `json:"more"`           // the count has stopped before the end
	Kept    bool   `json:"kept,omitempty"` // the store keeps the count, so no object was listed
}
