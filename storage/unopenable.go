package storage

import (
	"errors"
	"io/fs"
	"log/slog"
	"sync"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// unopenables are the volumes that were too damaged to be opened.
type unopenables struct {
	files sync.Map // blob.VolumeID -> Files
}

// note records the outcome of opening a volume. A directory may be opened again, with another disk.
func (u *unopenables) note(f Files, err error) {
	if errors.Is(err, ErrCorrupt) || vfs.IsUnreadable(err) {
		u.files.Store(f.ID, f)
	} else {
		u.files.Delete(f.ID)
	}
}

// makeWay renames the files of a volume that was too damaged to be opened, so that a new copy can be created. The masters know nothing
// of these files, and would wait for ever for a report of that copy. The files are kept, because they may have the only intact bytes of
// a blob.
func (u *unopenables) makeWay(id blob.VolumeID, log *slog.Logger) error {
	found, isUnopenable := u.files.Load(id)
	if !isUnopenable {
		return nil
	}
	f := found.(Files)
	_, suffix, err := f.asideSuffixes()
	if err != nil {
		return err
	}
	for _, extension := range []string{".dat", ".idx", ".meta"} { // the log first: without it, the other files are no volume
		if err := f.FS.Rename(f.Base()+extension, f.Base()+extension+suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := f.remove(sideExtensions...); err != nil {
		return err
	}
	u.files.Delete(id)
	log.Warn("a new copy replaces a volume that can't be opened: delete the old files when volume.check passes",
		"volume", id, "files", f.Base()+".*"+asideSuffix)
	return nil
}
