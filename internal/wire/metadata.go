package wire

// PathMetadataCopy takes the size of a copy of the embedded metadata: server -> leading master, POST MetadataCopy. It has its own path, because
// masters up to 0.5.0 would take a DiskReport for the state of a disk.
const PathMetadataCopy = "/internal/metadatacopy"

// MetadataCopy is the space that one copy of the embedded metadata takes, and has left.
type MetadataCopy struct {
	Server    string `json:"server"`
	Dir       string `json:"dir"`
	Bytes     uint64 `json:"bytes"`     // of its files, which also hold the contents of small objects
	FreeBytes uint64 `json:"freeBytes"` // of its disk
	// FileSystem is as in Disk.
	FileSystem string `json:"fileSystem,omitempty"`
}
