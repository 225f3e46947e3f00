// Package local lets the commands of weed find the store that runs on their machine, with its address and its secret.
//
// A server listens on a Unix socket in a directory that only its user can enter, /dev/shm/weed-UID. It describes itself to whoever
// connects. A command looks into its caller's directory and into that of the package's user, and nowhere else.
//
// # Invariants
//
//   - Both sides use a directory only if it belongs to the user in its name, and is closed to all others. So only that user and root get
//     the secret, and no other user can pose as a store. The name of a process counts for nothing.
//   - The secret is written to no file, and no disk of the store is touched. A disk that hangs can't block the search.
//   - A server in another network namespace is ignored, because its addresses mean something else here.
//
// An abstract socket would need no directory, but root in any container on the host's network could connect to it.
package local

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Variable names another directory in the place of /dev/shm. Servers and commands find each other only if they have the same value.
const Variable = "WEED_RUNTIME_DIR"

// A Store is what a server says about itself. The addresses are reachable from this machine.
type Store struct {
	Master  string `json:"master"`
	Gateway string `json:"gateway,omitempty"`
	Filer   string `json:"filer,omitempty"`
	// Peers is the same for the masters of one cluster, and is empty for a master without peers.
	Peers      string `json:"peers,omitempty"`
	Dirs       string `json:"dirs"` // as people know them
	Secret     string `json:"secret,omitempty"`
	SecretFile string `json:"secretFile,omitempty"`
	// Displaced says that the master has left its default port to another program, without a flag that names a port.
	Displaced bool `json:"displaced,omitempty"`
}

// dirOf returns the directory of a user's servers. /dev/shm is in memory. Unlike /tmp, it is writable in a read-only container, and
// systemd shares it with the package's unit.
func dirOf(uid int) string {
	base := os.Getenv(Variable)
	if base == "" {
		base = "/dev/shm"
		if _, err := os.Stat(base); err != nil {
			base = "/tmp"
		}
	}
	return filepath.Join(base, "weed-"+strconv.Itoa(uid))
}

// checkDir refuses a directory that somebody other than its user could have filled, or could read.
func checkDir(dir string, uid int) error {
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	if stat, ok := info.Sys().(*syscall.Stat_t); !ok || !info.IsDir() || int(stat.Uid) != uid || info.Mode().Perm()&0o077 != 0 {
		return fmt.Errorf("%s is not a directory that only the user %d can enter: remove it", dir, uid)
	}
	return nil
}

// networkPrefix begins the names of the sockets in this network namespace.
func networkPrefix() string {
	link, _ := os.Readlink("/proc/self/ns/net") // other systems have only one network
	return strings.Trim(link, "net:[]") + "-"
}

// socketName is short for any address, because the path of a socket has at most about 100 bytes.
func socketName(master string) string {
	return fmt.Sprintf("%s%08x", networkPrefix(), crc32.ChecksumIEEE([]byte(master)))
}
