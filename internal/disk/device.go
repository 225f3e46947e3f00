package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// sysfs is the directory in which Linux describes the block devices.
type sysfs string

const systemSysfs sysfs = "/sys"

// DevicesOf names what a directory is stored on, or would be. Two directories with a common name are lost together.
// The later names say more to an operator. Outside of Linux only the file system is known. DevicesOf touches the disk, which may hang.
func DevicesOf(dir string) []string {
	m, number := mountWithNumber(dir)
	if number == "" {
		return nil
	}
	return append([]string{"the file system " + number}, systemSysfs.namesBelow(m)...)
}

// mountWithNumber returns the mount of a directory, and the number that stat gives its file system. That number has to do without a table of mounts.
func mountWithNumber(dir string) (m Mount, number string) {
	m = MountOf(dir)
	var st unix.Stat_t
	for unix.Stat(dir, &st) != nil {
		if dir == filepath.Dir(dir) {
			return m, ""
		}
		dir = filepath.Dir(dir)
	}
	device := uint64(st.Dev) //nolint:unconvert // its type differs between systems
	if number = fmt.Sprintf("%d:%d", unix.Major(device), unix.Minor(device)); m.Device == "" {
		m.Device = number
	}
	return m, number
}

// namesBelow names the file system of a mount, and then its pool, its server or its drives.
func (sys sysfs) namesBelow(m Mount) []string {
	names := []string{"the file system " + m.Device}
	if pool, _, _ := strings.Cut(m.Source, "/"); m.Type == "zfs" { // only /dev/zfs knows the drives of a pool
		return append(names, "the ZFS pool "+pool)
	}
	if host := m.fileServer(); host != "" {
		return append(names, "the file server "+host)
	}
	for _, device := range sys.devicesOf(m) {
		names = append(names, drivesBelow(device)...)
	}
	return names
}

// devicesOf returns the directories of the block devices that a file system writes to.
func (sys sysfs) devicesOf(m Mount) []string {
	if dir := filepath.Join(string(sys), "dev/block", m.Device); exists(dir) {
		return []string{dir}
	}
	// The number of a btrfs or of a FUSE file system belongs to no device, so the source has to tell.
	name := sys.kernelName(m.Source)
	if name == "" {
		return nil
	}
	if own, _ := filepath.Glob(filepath.Join(string(sys), "fs/btrfs/*/devices", name)); len(own) > 0 { // a btrfs may span several devices
		all, _ := filepath.Glob(filepath.Join(filepath.Dir(own[0]), "*")) // the pattern is valid
		return all
	}
	return []string{filepath.Join(string(sys), "class/block", name)}
}

// kernelName returns the name that sysfs has for a path in /dev, or "".
func (sys sysfs) kernelName(source string) string {
	if !strings.HasPrefix(source, "/dev/") {
		return ""
	}
	if resolved, err := filepath.EvalSymlinks(source); err == nil { // such as /dev/disk/by-id, if there is a /dev
		source = resolved
	}
	if mapped, ok := strings.CutPrefix(source, "/dev/mapper/"); ok {
		files, _ := filepath.Glob(filepath.Join(string(sys), "class/block/dm-*/dm/name")) // the pattern is valid
		for _, file := range files {
			if name, _ := os.ReadFile(file); strings.TrimSpace(string(name)) == mapped {
				return filepath.Base(filepath.Dir(filepath.Dir(file)))
			}
		}
	} else if name := filepath.Base(source); exists(filepath.Join(string(sys), "class/block", name)) {
		return name
	}
	return ""
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// drivesBelow follows a block device's directory in sysfs through partitions, LVM, encryption and RAID.
func drivesBelow(sysDir string) (names []string) {
	sysDir, err := filepath.EvalSymlinks(sysDir)
	if err != nil {
		return nil
	}
	if exists(filepath.Join(sysDir, "partition")) {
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

// DeviceProgress returns a function for Config.Progress: the number of writes that the block devices below dir have completed.
// The number always grows on ZFS and on network file systems, and stays 0 outside of Linux.
func DeviceProgress(dir string) func() uint64 {
	var found atomic.Pointer[func() uint64]
	// Finding the devices touches the disk, which may hang already. So the caller does not wait for it.
	go func() {
		if exists(dir) {
			m, _ := mountWithNumber(dir)
			found.Store(new(systemSysfs.progressOf(m)))
		}
	}()
	return func() uint64 {
		if progress := found.Load(); progress != nil {
			return (*progress)()
		}
		return 0
	}
}

func (sys sysfs) progressOf(m Mount) func() uint64 {
	devices := sys.devicesOf(m)
	// Nothing tells whether these are busy or hang. To fail a busy disk costs more than to notice a hung disk late.
	if len(devices) == 0 && (m.fileServer() != "" || slices.Contains([]string{"zfs", "btrfs", "bcachefs", "ceph"}, m.Type)) {
		var calls atomic.Uint64
		return func() uint64 { return calls.Add(1) }
	}
	return func() (writes uint64) {
		for _, device := range devices {
			const completedWrites = 4
			text, _ := os.ReadFile(filepath.Join(device, "stat")) // a device that is gone completes nothing
			if fields := strings.Fields(string(text)); len(fields) > completedWrites {
				n, _ := strconv.ParseUint(fields[completedWrites], 10, 64)
				writes += n
			}
		}
		return writes
	}
}
