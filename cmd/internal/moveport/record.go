package moveport

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"weed/internal/disk"
	"weed/internal/disk/vfs"
)

const recordName = ".weed.ports"

// Load returns the latest record in the directories. A disk that was away may have an older one.
func Load(dirs []string) Moves {
	type record struct {
		text    []byte
		written time.Time
	}
	read := func(path string) (r record) {
		if info, err := os.Stat(path); err == nil {
			if r.text, err = os.ReadFile(path); err == nil {
				r.written = info.ModTime()
			}
		}
		return r
	}
	var latest record
	for _, r := range onEach(dirs, read) {
		if r.written.After(latest.written) {
			latest = r
		}
	}
	return Parse(string(latest.text))
}

// Save records the moves in each directory.
func (m Moves) Save(dirs []string) error {
	text := []byte(m.String() + "\n")
	return errors.Join(onEach(dirs, func(path string) error { return vfs.Replace(vfs.OS, path, 0o600, text) })...)
}

// onEach calls do for the record in each directory, and leaves a call behind whose disk hangs.
func onEach[T any](dirs []string, do func(path string) T) (results []T) {
	done := make(chan T, len(dirs))
	for _, dir := range dirs {
		go func() { done <- do(filepath.Join(dir, recordName)) }()
	}
	hung := time.After(disk.HungAfter)
	for range dirs {
		select {
		case result := <-done:
			results = append(results, result)
		case <-hung:
			return results
		}
	}
	return results
}
