package wire

// PathLockedIn asks a filer which buckets have locked versions in a volume: GET ?volumeId= -> lines of LockedIn. Empty lines of
// that type keep the connection alive. The last line has Done or Failure.
const PathLockedIn = "/.weed/locked"

// LockedIn is one line of the response.
type LockedIn struct {
	Done    bool     `json:"done,omitempty"`
	Store   string   `json:"store,omitempty"` // the id of the metadata store that was searched
	Buckets []string `json:"buckets,omitempty"`
	Failure string   `json:"failure,omitempty"`
}
