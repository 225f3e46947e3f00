package split

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/replica"
	"weed/storage"
	"weed/takeover/view"
)

// duplicateExtension ends the name of a log that was set aside.
const duplicateExtension = ".duplicate"

func volumesIn(fsys vfs.FS, dir string) (volumes []storage.Files, err error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("directory %s can't be listed: %w", dir, err)
	}
	for _, e := range entries {
		base, isLog := strings.CutSuffix(e.Name(), ".dat")
		if collection, id, err := blob.ParseVolumeFileName(base); isLog && err == nil && !e.IsDir() {
			volumes = append(volumes, storage.Files{FS: fsys, Dir: dir, Collection: collection, ID: id})
		}
	}
	return volumes, nil
}

// setDuplicatesAside leaves each volume in one directory of its server. An interrupted move leaves two copies, and only the newer copy
// was served. The masters could not tell which copy that was, because they hear of the copies one at a time.
func setDuplicatesAside(dirs []directory) error {
	type volume struct {
		server, collection string
		id                 blob.VolumeID
	}
	served := map[volume]storage.Files{}
	for _, d := range dirs {
		for _, files := range d.volumes {
			key := volume{d.had.ID, files.Collection, files.ID}
			first, twice := served[key]
			if !twice {
				served[key] = files
				continue
			}
			newer, older, err := byAge(first, files)
			if err == nil {
				log := older.Base() + ".dat"
				err = errors.Join(older.FS.Rename(log, log+duplicateExtension), older.FS.SyncDir(older.Dir))
			}
			if err != nil {
				return fmt.Errorf("volume %d is in both %s and %s: move the files of the older copy elsewhere: %w", files.ID, first.Dir, files.Dir, err)
			}
			served[key] = newer
		}
	}
	return nil
}

// byAge compares two copies as a server does. In a tie the first copy counts as newer.
func byAge(a, b storage.Files) (newer, older storage.Files, err error) {
	first, err := a.Open(storage.Config{})
	if err != nil {
		return a, b, err
	}
	second, err := b.Open(storage.Config{})
	if err != nil {
		return a, b, errors.Join(err, first.Close())
	}
	if replica.CompareCopies(first, second) < 0 {
		a, b = b, a
	}
	return a, b, errors.Join(first.Close(), second.Close())
}

// CheckVolumes refuses directories that lack a volume of their server, because a directory that is left out of a split can't be added later.
// copies are the volumes on record, by server. name is the server's name if its directories have none.
func CheckVolumes(dirs []string, name string, copies map[string][]blob.VolumeID) error {
	fsys, found := view.FS{FS: vfs.OS, Dirs: dirs}, map[blob.VolumeID]bool{}
	for _, dir := range dirs {
		if own, _, _ := storage.IdentityOf(fsys, dir); own.Name != "" { // Split reports an error
			name = own.Name
		}
		volumes, err := volumesIn(fsys, dir)
		if err != nil {
			return err
		}
		for _, v := range volumes {
			found[v.ID] = true
		}
	}
	lacking := slices.DeleteFunc(slices.Clone(copies[name]), func(id blob.VolumeID) bool { return found[id] })
	if len(lacking) == 0 {
		return nil
	}
	return fmt.Errorf("no directory has %d of the server's volumes, such as %v: mount all disks of -dir, and list them in -disks. If a disk is lost, "+
		"first start with -dir, and run volume.replicate or volume.forget", len(lacking), lacking[:min(len(lacking), 5)])
}
