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

const drivePrefix = "the device "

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
		return []string{drivePrefix + filepath.Base(sysDir)}
	}
	return names
}

// DeviceProgress returns a function for Config.Progress: the number of writes that the block devices below dir have completed.
// The number always grows on ZFS and on network file systems, and stays 0 outside of Linux.
func DeviceProgress(dir string) func() uint64 { return askDevices(dir, systemSysfs.progressOf) }

// DeviceIdle returns a function for Config.Idle. It reports false where Linux shows no block devices, as on ZFS and on network file systems.
func DeviceIdle(dir string) func() bool { return askDevices(dir, systemSysfs.idleOf) }

// askDevices returns the function that question creates for the mount of dir. Its result is zero until the mount is found.
func askDevices[T any](dir string, question func(Mount) func() T) func() T {
	var found atomic.Pointer[func() T]
	var searching atomic.Bool
	// Finding the devices touches the disk, which may hang already. So the caller does not wait for it.
	search := func() {
		if searching.Swap(true) {
			return
		}
		go func() {
			if !exists(dir) { // its owner may be about to create it
				searching.Store(false)
				return
			}
			m, _ := mountWithNumber(dir)
			found.Store(new(question(m)))
		}()
	}
	search()
	return func() (answer T) {
		if ask := found.Load(); ask != nil {
			return (*ask)()
		}
		search()
		return answer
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
			completed, _ := requestsOf(device)
			writes += completed
		}
		return writes
	}
}

func (sys sysfs) idleOf(m Mount) func() bool {
	devices := sys.devicesOf(m)
	return func() bool {
		return len(devices) > 0 && !slices.ContainsFunc(devices, func(device string) bool {
			// A device that counts no writes is gone, or keeps no statistics.
			completed, inFlight := requestsOf(device)
			return completed == 0 || inFlight > 0
		})
	}
}

// requestsOf returns the writes that a device has completed, and its requests in flight. Both are 0 for a device that is gone.
func requestsOf(device string) (completedWrites, inFlight uint64) {
	const writesField, inFlightField = 4, 8
	text, _ := os.ReadFile(filepath.Join(device, "stat"))
	if fields := strings.Fields(string(text)); len(fields) > inFlightField {
		completedWrites, _ = strconv.ParseUint(fields[writesField], 10, 64)
		inFlight, _ = strconv.ParseUint(fields[inFlightField], 10, 64)
	}
	return completedWrites, inFlight
}
