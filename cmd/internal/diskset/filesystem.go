package diskset

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"weed/internal/disk"
	"weed/internal/disk/roster"
)

// fileSystemOf returns the id of a directory's file system, or "" if it has none that outlasts a boot.
func fileSystemOf(dir string, mount disk.Mount) string {
	if mount.IsVolatile() { // it is a new one at each boot
		return mount.Type
	}
	var st unix.Statfs_t
	for unix.Statfs(dir, &st) != nil {
		if dir == filepath.Dir(dir) {
			return ""
		}
		dir = filepath.Dir(dir)
	}
	// NFS gives 0. XFS gives the number of its device, which passes to another disk when this disk is dead at the next boot.
	if st.Fsid.Val[1] == 0 {
		return ""
	}
	return fmt.Sprintf("%08x%08x", uint32(st.Fsid.Val[0]), uint32(st.Fsid.Val[1]))
}

// doubtOf returns why the empty directory with an ordinal may be a bare mount point, or "" if it is plainly a disk.
// absent are the disks that are at no path.
func (l *Layout) doubtOf(found []finding, i int, absent []Disk) disk.Absence {
	f := &found[i]
	if k := slices.IndexFunc(absent, func(d Disk) bool { return d.unmounted(f) }); k >= 0 {
		return disk.Absence("nothing is mounted at " + absent[k].Mount)
	}
	if mount := bareMountPoint(found, i); mount != "" {
		return disk.Absence("nothing is mounted at " + mount)
	}
	// In a container the bare mount point of the host is a mount, too. It then shows a deeper directory, and of the host's file system.
	switch {
	case f.mount.Point == "", slices.ContainsFunc(l.Disks, func(d Disk) bool { return d.FileSystem != "" && d.FileSystem == f.fileSystem }):
		return ""
	case f.mount.IsVolatile():
		return disk.Absence("it is on " + f.mount.Type + ", and not on a disk")
	case f.fast: // it is often a directory of the system's disk, and a wrong guess costs only speed
		return ""
	case f.mount.Root == "/", slices.ContainsFunc(l.Disks, func(d Disk) bool { return d.Root == f.mount.Root }):
		return ""
	}
	return disk.Absence(fmt.Sprintf("it shows the directory %s of %s, and not a disk of its own", f.mount.Root, f.mount.Source))
}

// bareMountPoint returns where a disk should be mounted for an empty directory, or "". No layout may know the directory yet, so the
// others tell: /mnt/d2 is a bare mount point if /mnt/d1 is on a mount of its own.
func bareMountPoint(found []finding, i int) string {
	f := &found[i]
	parts := strings.Split(f.Path, "/")
	for k := range found {
		other := &found[k]
		if f.isEmpty() && other.fast == f.fast && (&Disk{Mount: other.Mount}).unmounted(f) && roster.Within(f.Path, filepath.Dir(other.Mount)) &&
			roster.Within(other.Path, other.Mount) && strings.Count(other.Path, "/") == len(parts)-1 {
			return strings.Join(parts[:strings.Count(other.Mount, "/")+1], "/")
		}
	}
	return ""
}

// sharing returns an error if the directory with an ordinal is on one device with another that is usable.
func sharing(found []finding, i int, usable func(k int) bool) error {
	k, device := sharedWith(found, i, usable)
	if device == "" {
		return nil
	}
	return fmt.Errorf("%s and %s are both on %s, and %w", found[min(i, k)].Path, found[max(i, k)].Path, device, ErrSameDevice)
}

func sharedWith(found []finding, i int, usable func(k int) bool) (other int, device string) {
	for k := range found {
		for _, device := range slices.Backward(found[i].devices) { // a drive's name says more than a number
			if k != i && usable(k) && slices.Contains(found[k].devices, device) {
				return k, device
			}
		}
	}
	return 0, ""
}
