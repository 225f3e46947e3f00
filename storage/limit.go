package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"

	"weed/storage/record"
)

// limitName is the file in each directory that carries the size limit over a restart.
const limitName = ".weed.limit"

// limitVersion is the layout of that file.
const limitVersion = 1

type limitFile struct {
	Version        int   `json:"version"`
	SizeLimitBytes int64 `json:"sizeLimitBytes"`
}

// SizeLimitBytes returns the limit that was set last, in this process or an earlier one; 0 for none.
func (s *Store) SizeLimitBytes() int64 { return s.sizeLimitBytes.Load() }

// SetSizeLimit makes volumes whose logs have so many bytes, or more, refuse new keys with CauseFull; one that grows to
// that does so two seconds later, when the fids on their way have arrived. 0 takes the limit away. It holds at
// once, and from the first put after a restart on; the error is that of writing it down.
func (s *Store) SetSizeLimit(bytes int64) error {
	if s.sizeLimitBytes.Load() == bytes {
		return nil
	}
	s.changing.RLock()
	defer s.changing.RUnlock()
	if s.closed {
		return ErrClosed
	}
	s.sizeLimitBytes.Store(bytes)
	text, err := json.Marshal(limitFile{limitVersion, bytes})
	if err = errors.Join(err, s.KeepFile(limitName, append(text, '\n'))); err != nil {
		return fmt.Errorf("record the size limit of volumes: %w", record.DiskError(err))
	}
	return nil
}

// loadSizeLimit takes up the limit that an earlier process was told. The directories have the same one unless
// a disk failed or was put in; masters set it right then.
func (l *Listing) loadSizeLimit() {
	var f limitFile
	name := path.Join(l.s.dirs[l.dir].Path, limitName)
	ok, err := readJSON(l.open.fs, name, &f)
	if err == nil && ok && (f.Version != limitVersion || f.SizeLimitBytes < 0) {
		err = &CorruptError{Path: name, Offset: 0, Reason: "no size limit of this version"}
	}
	if err != nil {
		l.s.cfg.Logger.Warn("size limit of volumes is not known until a master reports it", "error", err)
		return
	}
	l.sizeLimitBytes = f.SizeLimitBytes
}
