package loopdisk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// SectorBytes is the size of a sector, and of a block of the file system.
const SectorBytes = 4096

const ioctlMapBlock = 1 // FIBMAP

// A BadSector fails each read with EIO, until all of it is written.
type BadSector struct {
	Path     string        // of a file on the disk, with the disk's Dir
	Offset   int64         // of any byte of the sector in that file
	Delay    time.Duration // before a read fails; the disk does nothing else meanwhile
	StaysBad bool          // a write reports success, but does not heal the sector
}

type placedSector struct {
	BadSector
	number int32 // on the disk
}

// NewWithSectors is New for a disk that can have bad sectors. It needs FUSE, and its requests cost more CPU.
func NewWithSectors(t *testing.T, dir, size string) *Disk {
	t.Helper()
	return create(&Disk{t: t, Dir: dir, size: size, drive: dir + ".drive"})
}

// Break makes a sector bad, and drops its page from the cache, also if a process has mapped it. The file may be in use.
// Break fails if the file is gone, or has no data at that offset.
func (d *Disk) Break(s BadSector) (err error) {
	if d.drive == "" || !strings.HasPrefix(s.Path, d.Dir+"/") {
		d.t.Fatalf("%s must be on %s, and that disk must come from NewWithSectors", s.Path, d.Dir)
	}
	f, err := os.OpenFile(s.Path, os.O_RDWR|unix.O_DIRECT, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Sync(); err != nil { // a page that is still dirty has no sector yet, or would heal it
		return err
	}
	number, err := sectorAt(f, s.Offset)
	if err != nil {
		return err
	}
	d.must(os.WriteFile(filepath.Join(d.drive, "bad"), fmt.Appendln(nil, number, s.Delay.Milliseconds(), s.StaysBad), 0))
	d.broken = append(d.broken, placedSector{s, number})
	return dropPage(f, s.Offset/SectorBytes*SectorBytes)
}

func sectorAt(f *os.File, offset int64) (int32, error) {
	number := int32(offset / SectorBytes)
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), ioctlMapBlock, uintptr(unsafe.Pointer(&number))); errno != 0 {
		return 0, fmt.Errorf("find a sector of %s: %w", f.Name(), errno)
	}
	if number == 0 {
		return 0, fmt.Errorf("%s has no data at offset %d", f.Name(), offset)
	}
	return number, nil
}

// dropPage begins a direct write from memory that cannot be read. Linux first drops the cached page, and then writes nothing.
// FADV_DONTNEED would keep a page that is mapped, or that is part of a larger folio.
func dropPage(direct *os.File, offset int64) error {
	before, err := direct.Stat()
	if err != nil {
		return err
	}
	unreadable, err := unix.Mmap(-1, 0, SectorBytes, unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return err
	}
	_, err = direct.WriteAt(unreadable, offset)
	if errors.Is(err, unix.EFAULT) {
		err = os.Chtimes(direct.Name(), time.Time{}, before.ModTime())
	}
	return errors.Join(err, unix.Munmap(unreadable))
}

// BadSectors returns the sectors that no write has healed. Deleting a file does not heal its sectors.
func (d *Disk) BadSectors() (bad []BadSector) {
	if len(d.broken) == 0 {
		return nil
	}
	numbers, err := os.ReadFile(filepath.Join(d.drive, "bad"))
	d.must(err)
	for _, s := range d.broken {
		if slices.Contains(strings.Fields(string(numbers)), fmt.Sprint(s.number)) {
			bad = append(bad, s.BadSector)
		}
	}
	return bad
}

// IsInFile reports whether a sector that was given to Break is still a part of the file at its path.
func (d *Disk) IsInFile(s BadSector) bool {
	f, err := os.Open(s.Path)
	if err != nil {
		return false
	}
	number, err := sectorAt(f, s.Offset)
	d.must(f.Close())
	return err == nil && slices.Contains(d.broken, placedSector{s, number})
}

// Heal makes all sectors good, with the bytes that were last written to them.
func (d *Disk) Heal() {
	if len(d.broken) > 0 {
		d.must(os.WriteFile(filepath.Join(d.drive, "bad"), []byte("none"), 0))
		d.broken = nil
	}
}
