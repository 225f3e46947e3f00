// Package detach turns a stopped copy of a store into an independent store.
//
// Each directory of the copy gets the new store id, and a record of the ids that it had. Servers refuse the servers of another store, so
// the copy and its original can't change each other's data afterwards. The record lets a start recognize flags that still name the original.
//
// The record is written to all directories before anything else changes, and is marked as unfinished until all of them are done. No server
// starts in between, and a repeated run continues with the same id.
package detach

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
)

// RecordName is the name of the record in a directory. It is JSON.
const RecordName = ".weed.detached"

const recordVersion = 1

// A Record says that a directory is a detached copy.
type Record struct {
	Version int            `json:"version"`
	Store   clusterid.Line `json:"store"`
	// Originals are all earlier store ids of the directory. There are several in the copy of a copy.
	Originals  []clusterid.Line `json:"originals"`
	Unfinished bool             `json:"unfinished,omitempty"`
}

// IsOriginal reports whether the directory was copied from a store. r may be nil.
func (r *Record) IsOriginal(store clusterid.Line) bool {
	return r != nil && slices.Contains(r.Originals, store)
}

// ReadRecord returns nil if a directory has no record.
func ReadRecord(dir string) (*Record, error) {
	name := filepath.Join(dir, RecordName)
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	r, err := parseRecord(text)
	if err != nil {
		return nil, fmt.Errorf("%s %w", name, err)
	}
	return r, nil
}

var errDamaged = errors.New("is damaged")

func parseRecord(text []byte) (*Record, error) {
	var r Record
	switch err := json.Unmarshal(text, &r); {
	case r.Version > recordVersion:
		return nil, roster.ErrNewer
	case err != nil || r.Version != recordVersion || r.Store == 0 || r.IsOriginal(r.Store) || r.IsOriginal(0):
		return nil, errDamaged
	}
	return &r, nil
}

func writeJSON[T Record | clusterFile](dir, name string, value *T) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return vfs.Replace(vfs.OS, filepath.Join(dir, name), 0o640, append(text, '\n'))
}
