package disk

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// Spins reports whether the kernel takes a device below a mount point for a spinning disk. It does not touch the disk.
func Spins(mountPoint string) bool {
	spinning.mu.Lock()
	defer spinning.mu.Unlock()
	if time.Since(spinning.since) > time.Minute { // another disk may have been mounted
		spinning.known, spinning.since = map[string]bool{}, time.Now()
	}
	spins, known := spinning.known[mountPoint]
	if !known {
		spins = mountPoint != "" && systemSysfs.spins(ReadMounts().Above(mountPoint))
		spinning.known[mountPoint] = spins
	}
	return spins
}

// spinning remembers the results of Spins, which each heartbeat asks for.
var spinning struct {
	mu    sync.Mutex
	known map[string]bool
	since time.Time
}

func (sys sysfs) spins(m Mount) bool {
	return slices.ContainsFunc(sys.devicesOf(m), func(device string) bool {
		return slices.ContainsFunc(drivesBelow(device), func(drive string) bool {
			name := strings.TrimPrefix(drive, drivePrefix)
			if strings.HasPrefix(name, "vd") || strings.HasPrefix(name, "xvd") { // a virtual disk claims to spin, whatever its host has
				return false
			}
			text, _ := os.ReadFile(filepath.Join(string(sys), "block", name, "queue/rotational")) // an unknown drive does not count
			return strings.TrimSpace(string(text)) == "1"
		})
	})
}
