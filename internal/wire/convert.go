package wire

// PathFilerConvert makes an S3 bucket of a filer's directory /buckets/NAME: POST ?bucket=NAME -> lines of Conversion as it goes on,
// the last of which is done or has a failure. One that was broken off goes on when it is asked for again.
const PathFilerConvert = "/.weed/convert"

// Conversion says how far it is.
type Conversion struct {
	Objects int64  `json:"objects"` // that were files
	Aside   int64  `json:"aside"`   // files that can't be objects, and were moved to /lost+found
	Done    bool   `json:"done"`
	Failure string `json:"failure,omitempty"`
}
