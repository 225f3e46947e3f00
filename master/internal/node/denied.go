package node

import (
	"fmt"

	"weed/internal/wire"
)

// PermissionError returns an error if the server at an address may not open some files on its disks. Data that such a server
// does not report may be intact. The text also reaches callers without a key, so it does not name the user.
func PermissionError(address string, disks []wire.Disk) error {
	for i := range disks {
		if d := &disks[i]; d.DeniedPath != "" {
			return fmt.Errorf("%s has no permission to open files in %s: give them to the user that it runs as, and restart it", address, d.Dir)
		}
	}
	return nil
}
