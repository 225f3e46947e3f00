package disk

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// DeviceProgress returns a function for Config.Progress: the number of writes that the block device below dir has completed.
// The number stays 0 where the system does not report it: outside of Linux, and on file systems without one device, such as ZFS or NFS.
func DeviceProgress(dir string) func() uint64 {
	var mu sync.Mutex
	var statFile string
	// Finding the device touches the disk, which may hang already. So the caller does not wait for it.
	go func() {
		var st unix.Stat_t
		if unix.Stat(dir, &st) != nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		dev := uint64(st.Dev) //nolint:unconvert // its type differs between systems
		statFile = fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(dev), unix.Minor(dev))
	}()
	return func() uint64 {
		mu.Lock()
		name := statFile
		mu.Unlock()
		text, _ := os.ReadFile(name)
		const completedWrites = 4
		fields := strings.Fields(string(text))
		if len(fields) <= completedWrites {
			return 0
		}
		n, _ := strconv.ParseUint(fields[completedWrites], 10, 64)
		return n
	}
}
