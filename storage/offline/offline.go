// Package offline is what tools do to a volume that no server has open: list it, compact it, rebuild its index file, and keep
// it as the backup of another one.
//
// It opens and writes volumes by the same code as a server. The directory is locked meanwhile.
package offline

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"weed/internal/blob"
	"weed/storage"
	"weed/storage/upkeep"
)

// Volume is one volume of a directory that no server has open, and that none can open until Close.
type Volume struct {
	files storage.Files
	cfg   storage.Config
	lock  io.Closer
}

// Lock takes a directory, which must be there, for work on one of its volumes. Errors: ErrInUse if a process has
// it open, ErrNoVolume, which names what is there instead.
func Lock(f storage.Files, cfg storage.Config) (*Volume, error) {
	o, err := lock(f, cfg)
	if err != nil {
		return nil, err
	}
	if _, err = f.FS.Stat(f.Base() + ".dat"); errors.Is(err, fs.ErrNotExist) {
		err = o.missing()
	}
	if err != nil {
		return nil, errors.Join(err, o.Close())
	}
	return o, nil
}

func lock(f storage.Files, cfg storage.Config) (*Volume, error) {
	if err := blob.CheckCollection(f.Collection); err != nil {
		return nil, err
	}
	lock, err := storage.LockDirectory(f.FS, f.Dir)
	if err != nil {
		return nil, err
	}
	if err := f.FinishSwap(); err != nil {
		return nil, errors.Join(fmt.Errorf("replace the files of volume %s: %w", f.Base(), err), lock.Close())
	}
	return &Volume{f, cfg, lock}, nil
}

// missing says that the volume is not there, and under which collection it is.
func (o *Volume) missing() error {
	hint := ""
	entries, err := o.files.FS.ReadDir(o.files.Dir)
	for _, e := range entries {
		name, isDat := strings.CutSuffix(e.Name(), ".dat")
		if collection, id, err := blob.ParseVolumeFileName(name); isDat && err == nil && id == o.files.ID {
			hint = fmt.Sprintf("; there is one of collection %q", collection)
		}
	}
	return errors.Join(fmt.Errorf("%s.dat: %w%s", o.files.Base(), storage.ErrNoVolume, hint), err)
}

// Open is Inspect. The caller closes what it returns first.
func (o *Volume) Open() (*storage.Volume, error) { return Inspect(o.files, o.cfg) }

// Compact is upkeep.Keeper.Compact, and leaves out what has expired. reached is told now and then how many bytes have been
// copied, of at most so many, and ends the work by an error.
func (o *Volume) Compact(reached func(copied, most int64) error) (upkeep.Compacted, error) {
	v, err := o.files.Open(o.cfg)
	if err != nil {
		return upkeep.Compacted{}, err
	}
	copied, most := int64(0), v.SizeBytes()
	done, err := upkeep.Alone(v).Compact(upkeep.CompactOptions{AsOf: v.Config().Cutoff(), Pace: func(n int) error {
		copied += int64(n)
		return reached(min(copied, most), most)
	}})
	return done, errors.Join(err, v.Close())
}

// Close gives the directory back.
func (o *Volume) Close() error { return o.lock.Close() }
