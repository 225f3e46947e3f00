package wire

// Imported stands first in a line of entries, as the member S3Import. It makes an S3 bucket or an object of the entry.
type Imported struct {
	Bucket   string
	Key      string            `json:",omitempty"` // "" is the bucket itself
	Owner    string            `json:",omitempty"`
	ETag     string            `json:",omitempty"`
	Headers  map[string]string `json:",omitempty"`
	Metadata map[string]string `json:",omitempty"`
	Tags     map[string]string `json:",omitempty"`
	Settings map[string]string `json:",omitempty"` // of a bucket, as package s3 keeps them
}
