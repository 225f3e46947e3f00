package disk

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A Mount is a line of the table of mounts. The zero value stands for an unknown mount.
type Mount struct {
	Point string
	// Root is the directory of the file system that is shown at Point. It is "/" unless this is a bind mount or a subvolume.
	Root string
	// Device is the number of the file system, as major:minor. All subvolumes of a btrfs have the same number here, but not in stat.
	Device       string
	Type, Source string
}

// Mounts is the table of mounts. Reading it touches no disk, and needs no /dev, which a container and the systemd unit lack.
type Mounts []Mount

// ReadMounts returns the mounts that this process sees. Only Linux has that table.
func ReadMounts() Mounts {
	table, _ := os.ReadFile("/proc/self/mountinfo") // without it no mount is known
	return ParseMounts(string(table))
}

var mountEscapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// ParseMounts reads the format of /proc/self/mountinfo. It skips the lines that it does not understand.
func ParseMounts(table string) (all Mounts) {
	for line := range strings.Lines(table) {
		general, specific, _ := strings.Cut(line, " - ")
		// Single spaces separate the fields, and the source may be empty.
		if g, s := strings.Split(general, " "), strings.Split(specific, " "); len(g) > 4 && len(s) > 1 {
			all = append(all, Mount{Device: g[2], Root: mountEscapes.Replace(g[3]), Point: mountEscapes.Replace(g[4]), Type: s[0], Source: mountEscapes.Replace(s[1])})
		}
	}
	return all
}

// Above returns the mount that an absolute path without symbolic links is stored below.
func (all Mounts) Above(path string) (mount Mount) {
	for _, m := range all {
		// Of several mounts at one point, the last hides the others.
		if len(m.Point) >= len(mount.Point) && strings.HasPrefix(path+"/", strings.TrimSuffix(m.Point, "/")+"/") {
			mount = m
		}
	}
	return mount
}

// MountOf returns the mount that a directory is stored below, or would be. It touches the disk, which may hang.
func MountOf(dir string) Mount {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if resolved, err := filepath.EvalSymlinks(at); err == nil {
			dir = filepath.Join(resolved, strings.TrimPrefix(dir, at))
			break
		}
	}
	return ReadMounts().Above(dir)
}

// fileServer returns the host of a network file system, or "".
func (m Mount) fileServer() (host string) {
	switch m.Type {
	case "nfs", "nfs4":
		host, _, _ = strings.Cut(m.Source, ":/")
	case "cifs", "smb3":
		host, _, _ = strings.Cut(strings.TrimPrefix(m.Source, "//"), "/")
	}
	return strings.ToLower(host)
}

// IsVolatile reports whether the file system is in memory, or is a container's own.
func (m Mount) IsVolatile() bool {
	return slices.Contains([]string{"tmpfs", "ramfs", "overlay"}, m.Type)
}
