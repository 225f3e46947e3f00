package view

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
)

// Info is what a volume's `.vif` file says.
type Info struct {
	// Files are where the log is, if it was moved to S3.
	Files []struct {
		BackendType, BackendID, Key string
		FileSize                    int64 `json:",string"`
	}
	BytesOffset   int
	DatFileSize   int64 `json:",string"` // of an erasure-coded volume; older releases leave it out
	EcShardConfig struct {
		DataShards, ParityShards int
		BlockSize                int64 `json:",string"` // 0: large blocks, then small ones
	}
}

// Info reads it. A file that is missing or empty says nothing.
func (f FS) Info(base string) (info Info, err error) {
	names := f.everywhere(base, ".vif")
	if len(names) == 0 {
		return info, nil
	}
	file, err := f.FS.OpenFile(names[0], os.O_RDONLY, 0)
	if err != nil {
		return info, err
	}
	defer file.Close()
	if err := json.NewDecoder(io.NewSectionReader(file, 0, 1<<20)).Decode(&info); err != nil && err != io.EOF {
		return Info{}, fmt.Errorf("%s: %w", names[0], err)
	}
	return info, nil
}
