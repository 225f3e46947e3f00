package cmd

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/internal/blob"
	"weed/internal/cluster/trustedtime"
	"weed/internal/disk/ownership"
	"weed/internal/disk/vfs"
	"weed/storage"
	"weed/storage/offline"
	"weed/takeover/view"
)

// offlineFlags name one volume in a directory that no server has open.
type offlineFlags struct {
	dir, collection string
	volumeID        uint
}

func (f *offlineFlags) register(flags *pflag.FlagSet, dirUsage string) {
	flags.StringVar(&f.dir, "dir", ".", dirUsage)
	flags.StringVar(&f.collection, "collection", "", "The `name` of the volume's collection; the default collection has none.")
	flags.UintVar(&f.volumeID, "volumeId", 0, "The `id` of the volume.")
	cli.Spelled.Set(flags, "volumeId", "volumeId volume")
}

const offlineDirUsage = "The `directory` that holds the volume's .dat and .idx files. No server may have it open."

// id checks the flags and returns the volume's id.
func (f *offlineFlags) id() (blob.VolumeID, error) {
	if f.volumeID == 0 || f.volumeID > math.MaxUint32 {
		return 0, cli.UsageErrorf("-volumeId: name the volume by its id, the number in the name of its .dat file")
	}
	if err := blob.CheckCollection(f.collection); err != nil {
		return 0, fmt.Errorf("-collection: %w", err)
	}
	return blob.VolumeID(f.volumeID), nil
}

// keepingOwners calls work, and keeps the files of the directory usable by their server.
func (f *offlineFlags) keepingOwners(work func() error) error {
	return ownership.Preserve(work, ownership.Tree{Dir: f.dir, Shallow: true})
}

// with locks the directory, calls work, and gives the directory back.
func (f *offlineFlags) with(work func(*offline.Volume) error) error {
	return f.keepingOwners(func() error { return f.withLock(work) })
}

func (f *offlineFlags) withLock(work func(*offline.Volume) error) (err error) {
	id, err := f.id()
	if err != nil {
		return err
	}
	files := storage.Files{FS: view.FS{FS: vfs.OS, Dirs: []string{f.dir}}, Dir: f.dir, Collection: f.collection, ID: id}
	clock := trustedtime.New()
	kept, _ := os.ReadFile(filepath.Join(f.dir, trustedtime.VolumeFile)) // a directory without a trusted time trusts the clock
	clock.Load(time.Now(), kept)
	locked, err := offline.Lock(files, storage.Config{Cutoff: func() time.Time { return clock.Cutoff(time.Now()) }})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, locked.Close()) }()
	return work(locked)
}
