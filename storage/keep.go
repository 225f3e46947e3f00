package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
)

// maxKeptBytes bounds a file of KeepFile.
const maxKeptBytes = 1 << 20

// KeepFile writes a small file of its owner's into every directory, so that after a crash each has the old one or the new
// one. Names begin with ".weed.".
func (s *Store) KeepFile(name string, content []byte) error {
	if len(content) > maxKeptBytes {
		return fmt.Errorf("%s of %d bytes: at most %d", name, len(content), maxKeptBytes)
	}
	var errs []error
	for _, d := range s.dirs {
		errs = append(errs, writeFileAtomic(s.fs, path.Join(d.Path, name), content))
	}
	return errors.Join(errs...)
}

// KeptFiles returns what the directories have of a file of KeepFile: one element for each that has it.
func (s *Store) KeptFiles(name string) (contents [][]byte, err error) {
	for _, d := range s.dirs {
		f, e := s.fs.OpenFile(path.Join(d.Path, name), os.O_RDONLY, 0)
		if errors.Is(e, fs.ErrNotExist) {
			continue
		}
		var content []byte
		if e == nil {
			content, e = io.ReadAll(io.NewSectionReader(f, 0, maxKeptBytes))
			e = errors.Join(e, f.Close())
		}
		if e != nil {
			err = errors.Join(err, fmt.Errorf("read %s in %s: %w", name, d.Path, e))
			continue
		}
		contents = append(contents, content)
	}
	return contents, err
}
