package wire

// Manifest is the content of a blob that stands for a large file: the blobs which hold it.
type Manifest struct {
	Name   string  `json:"name,omitempty"`
	Mime   string  `json:"mime,omitempty"`
	Size   int64   `json:"size"`
	Chunks []Chunk `json:"chunks"`
}

// Chunk is a blob with a part of a file.
type Chunk struct {
	FID    string `json:"fid"`
	Offset int64  `json:"offset"`
	Size   int64  `json:"size"`
}

// MaxChunks is how many chunks a manifest may list.
const MaxChunks = 100_000
