package diskset

import (
	"io/fs"

	"weed/internal/disk/vfs"
)

// OwnDisk is the file system for the volume server of one disk. Its directory can be listed only while the path leads to that disk.
// A volume server lists a directory before it accepts it as a new disk, so it never accepts one. That is left to Set.Replace.
type OwnDisk struct {
	vfs.FS
	Path, ID string
}

// ReadDir implements vfs.FS.
func (d OwnDisk) ReadDir(name string) ([]fs.DirEntry, error) {
	if name == d.Path {
		// A layout that is damaged, or can't be read, does not show that the disk has left.
		if err := Check(d.Path, d.ID); isAbsence(err) {
			return nil, err
		}
	}
	return d.FS.ReadDir(name)
}
