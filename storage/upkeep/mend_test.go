package upkeep

import (
	"errors"
	"io"
	"testing"

	"weed/internal/disk/vfs"
	"weed/storage"
)

// A bad page can only be written as a whole. Zeros in the place of the record's neighbors would destroy what the drive may still deliver.
func TestBadPageIsNotWrittenWithoutItsOtherRecords(t *testing.T) {
	good := filled(t)
	c := good.restarted()
	at, _ := c.OffsetOf(100)
	must(t, c.disk.Spoil("/d/7.dat", at, vfs.BadSector{}))
	_, err := c.Mend(storage.Damage{Offset: at}, c.SizeBytes(), func(p []byte, offset int64) error {
		if offset < at {
			return io.ErrClosedPipe
		}
		return good.read(p, offset)
	})
	if !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("with a source that fails: %v", err)
	}
	_, err = c.Mend(storage.Damage{Offset: at}, c.SizeBytes(), good.read)
	must(t, err)
	c.wantFilled()
}
