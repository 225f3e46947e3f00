package httperr

import (
	"fmt"
	"io/fs"
	"testing"

	"weed/internal/disk"
	"weed/storage"
)

func TestClientsSeeNoPaths(t *testing.T) {
	for _, kind := range []error{storage.ErrReadOnly, storage.ErrOutcomeUnknown, disk.ErrHung, disk.ErrMissing, disk.ErrAbandoned} {
		if row := ForClient(&fs.PathError{Op: "write", Path: "/mnt/a/3.dat", Err: kind}); row.Text != kind.Error() {
			t.Errorf("%d: %s", row.Status, row.Text)
		}
	}
	if err := fmt.Errorf("volume 3: %w: marked by the operator", storage.ErrReadOnly); ForClient(err).Text != err.Error() {
		t.Errorf("the cause is missing: %s", ForClient(err).Text)
	}
}
