// Package memlimit finds the memory limit of this process: that of its container or its systemd unit. The Go runtime reads the
// CPU limit of a cgroup by itself, but not the memory limit.
package memlimit

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// unlimitedBytes is less than what cgroup v1 reports for "no limit", and more than any machine has.
const unlimitedBytes = 1 << 60

// Read returns the limit in bytes, or 0 if there is none. root is the root of the file system.
func Read(root fs.FS) (limit int64) {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // only Linux has the file
	for line := range strings.Lines(string(groups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // id, controllers, path
		if len(fields) != 3 {
			continue
		}
		// Above memory.high, which is systemd's MemoryHigh=, the kernel slows a process almost to a halt.
		mount, files := "sys/fs/cgroup", []string{"memory.max", "memory.high"}
		if slices.Contains(strings.Split(fields[1], ","), "memory") {
			mount, files = "sys/fs/cgroup/memory", []string{"memory.limit_in_bytes"} // cgroup v1
		} else if fields[1] != "" {
			continue
		}
		// The limit of each parent counts, too. A container without a cgroup namespace sees the host's path, and its own group at the mount point.
		for group := path.Clean("/" + fields[2]); ; group = path.Dir(group) {
			for _, file := range files {
				text, _ := fs.ReadFile(root, path.Join(mount, group, file))
				n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64) // "max" is no limit
				if err == nil && n > 0 && n < unlimitedBytes && (limit == 0 || n < limit) {
					limit = n
				}
			}
			if group == "/" {
				break
			}
		}
	}
	return limit
}

// Available returns the limit, or the machine's memory if that is less. It returns 0 if neither is known.
func Available(root fs.FS) int64 {
	text, _ := fs.ReadFile(root, "proc/meminfo") // only Linux has the file
	var kilobytes int64
	_, _ = fmt.Sscanf(string(text), "MemTotal: %d kB", &kilobytes)
	if limit := Read(root); limit > 0 && (kilobytes == 0 || limit < kilobytes<<10) {
		return limit
	}
	return kilobytes << 10
}

// smallBytes is the memory up to which a machine counts as a limit. The default buffers fit into a larger machine. Fixed shares would only
// refuse blobs there, or starve a large index, while other memory is free.
const smallBytes = 2 << 30

// Budget returns the memory that buffers and heaps have to share, or 0 for no limit.
func Budget(root fs.FS) int64 {
	if available := Available(root); available <= smallBytes || Read(root) > 0 {
		return available
	}
	return 0
}

// ForUploads returns the memory that uploads may take, or 0 on a small machine, which has none to spare.
func ForUploads(root fs.FS) int64 {
	if available := Available(root); available > smallBytes {
		return min(available/16, 2<<30)
	}
	return 0
}
