package diskset

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// devicesOf names what a directory is stored on, or would be: its file system, and the drives below that. Only Linux shows the drives.
// mount is the directory's mount point, or "".
func devicesOf(dir, mount string) (names []string) {
	var st unix.Stat_t
	for unix.Stat(dir, &st) != nil {
		if dir == filepath.Dir(dir) {
			return nil
		}
		dir = filepath.Dir(dir)
	}
	names = []string{"the file system " + numbersOf(uint64(st.Dev))} //nolint:unconvert // its type differs between systems
	device := uint64(st.Dev)                                         //nolint:unconvert // the same
	// Each subvolume of btrfs has a number of its own, which belongs to no drive.
	if source := sourceOf(mount); strings.HasPrefix(source, "/dev/") && unix.Stat(source, &st) == nil {
		device = uint64(st.Rdev) //nolint:unconvert // the same
	}
	return append(names, drivesBelow(filepath.Join("/sys/dev/block", numbersOf(device)))...)
}

func numbersOf(device uint64) string {
	return fmt.Sprintf("%d:%d", unix.Major(device), unix.Minor(device))
}

// sourceOf returns what was last mounted at a mount point.
func sourceOf(mount string) (source string) {
	table, _ := os.ReadFile("/proc/self/mounts") // without it the number of the file system has to do
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 1 && strings.ReplaceAll(fields[1], `\040`, " ") == mount {
			source = fields[0]
		}
	}
	return source
}

// drivesBelow follows a block device's directory in sysfs through partitions, LVM, encryption and RAID.
func drivesBelow(sysDir string) (names []string) {
	sysDir, err := filepath.EvalSymlinks(sysDir)
	if err != nil {
		return nil
	}
	if _, err := os.Stat(filepath.Join(sysDir, "partition")); err == nil {
		sysDir = filepath.Dir(sysDir)
	}
	lower, _ := os.ReadDir(filepath.Join(sysDir, "slaves")) // a drive has none
	for _, device := range lower {
		names = append(names, drivesBelow(filepath.Join(sysDir, "slaves", device.Name()))...)
	}
	if len(lower) == 0 {
		return []string{"the device " + filepath.Base(sysDir)}
	}
	return names
}
