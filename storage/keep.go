package storage

import (
	"errors"
	"fmt"
	"path"
)

// maxKeptBytes bounds a file of KeepFile.
const maxKeptBytes = maxMetaBytes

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
		content, e := readSmallFile(s.fs, path.Join(d.Path, name))
		if err = errors.Join(err, ignoreMissing(e)); e == nil {
			contents = append(contents, content)
		}
	}
	return contents, err
}
