package wire

import "time"

// Paths of a filer for the console. Each takes the parameter bucket. They reach keys that are no paths, such as a//b.
const (
	PathKeys       = "/.weed/bucket/keys"     // GET with prefix and from: Keys
	PathObject     = "/.weed/bucket/object"   // GET with key: as that of a file
	PathBucketSize = "/.weed/bucket/size"     // GET: BucketSize
	PathUnlisted   = "/.weed/bucket/unlisted" // GET with prefix: UnlistedCount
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

// Unlisted sums up what takes space in a bucket, and is in no listing of objects.
type Unlisted struct {
	OldVersions     uint64 `json:"oldVersions"` // without delete markers
	OldVersionBytes uint64 `json:"oldVersionBytes"`
	Uploads         uint64 `json:"uploads"`
	UploadBytes     uint64 `json:"uploadBytes"`
}

// Add adds another sum.
func (u *Unlisted) Add(other Unlisted) {
	u.OldVersions += other.OldVersions
	u.OldVersionBytes += other.OldVersionBytes
	u.Uploads += other.Uploads
	u.UploadBytes += other.UploadBytes
}

// UnlistedCount is a filer's count of Unlisted.
type UnlistedCount struct {
	Unlisted
	Rows uint64 `json:"rows"` // that the filer has read for it
	More bool   `json:"more"` // the count has stopped before the end
}
