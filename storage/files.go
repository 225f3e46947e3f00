package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage/record"
)

// Files names the files of one volume. Its methods are for a caller that has locked the directory.
type Files struct {
	FS         vfs.FS
	Dir        string
	Collection string
	ID         blob.VolumeID
}

// Base returns the path of the files without an extension.
func (f Files) Base() string { return path.Join(f.Dir, blob.VolumeFileName(f.Collection, f.ID)) }

func (v *Volume) files() Files { return Files{v.fs, path.Dir(v.base), v.collection, v.id} }

// sideExtensions are those of the files that a volume has besides its log.
var sideExtensions = []string{".idx", ".crc", ".sum", ".meta", ".vif", ".dat.tmp", ".meta.tmp", ".idx.tmp", ".cpd", ".cpx", ".cpc", additionsExtension}

// Remove deletes the files, the log first. What a crash or an error leaves is the whole volume, or nothing that would be taken
// for one.
func (f Files) Remove() error {
	if err := f.remove(".dat"); err != nil {
		return err
	}
	return f.remove(sideExtensions...)
}

// remove deletes those of the files that are there.
func (f Files) remove(extensions ...string) (err error) {
	for _, ext := range extensions {
		if _, statErr := f.FS.Stat(f.Base() + ext); !errors.Is(statErr, fs.ErrNotExist) { // a read-only disk refuses either way
			err = errors.Join(err, f.FS.Remove(f.Base()+ext))
		}
	}
	return err
}

// create makes an empty volume that begins with head, durably, and opens it. The `.dat` file appears under its name only when it
// is whole, and last: a crash leaves no half volume.
func (f Files) create(head []byte, m meta, cfg Config) (v *Volume, err error) {
	base := f.Base()
	// A log that was cut off within its superblock holds nothing, and is not in the way of a new copy.
	if info, err := f.FS.Stat(base + ".dat"); ignoreMissing(err) != nil || err == nil && (!info.Mode().IsRegular() || info.Size() >= SuperblockSize) {
		return nil, fmt.Errorf("create volume %s: %w", base, cmp.Or(err, ErrVolumeExists))
	}
	m.Synced, m.Superblock = cfg.Sync == SyncAlways, head[:SuperblockSize]
	if err = m.write(f.FS, base+".meta"); err == nil {
		var idx vfs.File
		if idx, err = f.FS.OpenFile(base+".idx", os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o640); err == nil {
			err = idx.Close()
		}
	}
	if err == nil {
		err = vfs.Replace(f.FS, base+".dat", 0o640, head)
	}
	if err == nil {
		v, err = f.Open(cfg)
	}
	if err != nil {
		_, _ = f.Remove(), f.FS.SyncDir(f.Dir) // as far as the disk lets us: an empty volume may be left
		return nil, fmt.Errorf("create volume %s: %w", base, record.DiskError(err))
	}
	return v, nil
}

// CreateBackup makes an empty volume that begins with the superblock of another log, its extra part included.
func (f Files) CreateBackup(head []byte, cfg Config) (*Volume, error) {
	return f.create(head, meta{Elsewhere: true, Backup: true}, cfg)
}

// Maker says what has made a volume.
type Maker int

// The makers.
const (
	MadeByOthers Maker = iota // another program, or it is not known
	MadeByServer
	MadeByBackup
)

// Maker reads `.meta`. The error is the disk's.
func (f Files) Maker() (Maker, error) {
	switch m, err := readMeta(f.FS, f.Base()+".meta"); {
	case m == nil || m.Foreign:
		return MadeByOthers, record.IgnoreCorrupt(err)
	case m.Backup:
		return MadeByBackup, nil
	}
	return MadeByServer, nil
}

// ReplaceIdx makes a durable file the volume's `.idx`. Its entries are in the order of the log.
func (f Files) ReplaceIdx(name string) error {
	m, err := readMeta(f.FS, f.Base()+".meta")
	if m != nil && m.Foreign && m.Clean != nil { // the mark allows any order, and is about the old file
		m.Clean.IdxBytes = 0
		err = m.write(f.FS, f.Base()+".meta")
	}
	if record.IgnoreCorrupt(err) != nil {
		return err
	}
	return errors.Join(f.FS.Rename(name, f.Base()+".idx"), f.FS.SyncDir(f.Dir))
}
