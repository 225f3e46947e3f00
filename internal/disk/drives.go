package disk

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Drives names the drives below a mount with their serial numbers, as in "sdb (ZL2A81C4), sdc". It returns "" if Linux does not tell them.
// Some drivers ask the drive for its number, and the drive may hang.
func (m Mount) Drives() string { return systemSysfs.drives(m) }

func (sys sysfs) drives(m Mount) string {
	const mostDrives = 8 // a report has a bounded size
	if m.Device == "" {
		return ""
	}
	var names []string
	for _, device := range sys.devicesOf(m) {
		for _, drive := range drivesBelow(device) {
			name := strings.TrimPrefix(drive, drivePrefix)
			if serial := sys.serialOf(name); serial != "" {
				name += " (" + serial + ")"
			}
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > mostDrives {
		names = append(names[:mostDrives], "…")
	}
	return strings.Join(names, ", ")
}

func (sys sysfs) serialOf(drive string) string {
	const mostBytes = 64
	for _, source := range []struct {
		file        string
		headerBytes int
	}{{"device/serial", 0}, {"device/vpd_pg80", 4}, {"serial", 0}} { // NVMe and MMC; SCSI, SATA and USB; virtio
		text, _ := os.ReadFile(filepath.Join(string(sys), "block", drive, source.file)) // a drive has at most one of them
		text = slices.DeleteFunc(text[min(source.headerBytes, len(text)):], func(b byte) bool { return b <= ' ' || b > '~' })
		if len(text) > 0 {
			return string(text[:min(len(text), mostBytes)])
		}
	}
	return ""
}
