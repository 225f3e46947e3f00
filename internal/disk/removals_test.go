package disk

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/disk/vfs"
)

const logBytes = 2 << 20

// playedDisk has real files, and a usage that the test sets.
type playedDisk struct {
	vfs.FS
	t         *testing.T
	files     *FS
	dir       string
	freeBytes uint64
	spare     uint64
	shrunk    uint64
	pass      func(time.Duration) // lets fake time pass
}

func newPlayedDisk(t *testing.T, kind string, freeBytes uint64) *playedDisk {
	t.Helper()
	d := &playedDisk{FS: vfs.OS, t: t, dir: t.TempDir(), freeBytes: freeBytes, spare: mostTightBytes}
	d.files = NewFS(d, NewWatch(Config{}), func() error { return nil })
	d.files.Mount.Type = kind
	d.files.sharing.bytesOf = func(string) (int64, error) { return 0, errors.ErrUnsupported }
	return d
}

func (d *playedDisk) Usage(string) (vfs.Usage, error) {
	return vfs.Usage{TotalBytes: 1<<40 - d.shrunk, FreeBytes: d.freeBytes}, nil
}

func (d *playedDisk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *playedDisk) write(name string) (path string) {
	path, noise := filepath.Join(d.dir, name), make([]byte, logBytes)
	rand.Read(noise)
	f, err := d.files.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	d.must(err)
	_, err = f.WriteAt(noise, 0)
	d.must(errors.Join(err, f.Close()))
	d.freeBytes -= logBytes
	return path
}

// vacuum replaces a log, and frees nothing.
func (d *playedDisk) vacuum() { d.must(d.files.Rename(d.write("1.cpd"), d.write("1.dat"))) }

func (d *playedDisk) want(bytes uint64, lasts bool) {
	d.t.Helper()
	u, err := d.files.Usage(d.dir)
	if got, gotLasts := d.files.Unfreed(d.dir, u, d.spare); err != nil || got != bytes || gotLasts != lasts {
		d.t.Errorf("%d bytes are unfreed, and lasts is %v (%v); want %d and %v", got, gotLasts, err, bytes, lasts)
	}
}

func TestUnfreedSpace(t *testing.T) {
	for name, story := range map[string]func(*playedDisk){
		"a snapshot until it is deleted": func(d *playedDisk) {
			d.want(logBytes, false)
			d.pass(freeingTime)
			d.freeBytes += logBytes / 4 // by another program
			d.want(logBytes, true)
			d.freeBytes += logBytes
		},
		"a snapshot until the next try": func(d *playedDisk) {
			d.pass(removalMemory - time.Second)
			d.want(logBytes, true)
			d.pass(time.Second)
		},
		"a snapshot on ZFS": func(d *playedDisk) {
			d.shrunk = logBytes
			d.want(logBytes, false)
			d.freeBytes, d.shrunk = d.freeBytes+logBytes, 0
		},
		"own writes take the freed space": func(d *playedDisk) {
			d.freeBytes += logBytes
			d.write("2.dat")
		},
		"a newer file is freed": func(d *playedDisk) {
			d.must(d.files.Remove(d.write("2.dat")))
			d.freeBytes += logBytes
			d.want(logBytes, false)
			d.freeBytes += logBytes
		},
		"a compressed file": func(d *playedDisk) { d.freeBytes += logBytes / 5 },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newPlayedDisk(t, "btrfs", 6*logBytes)
				d.pass = func(span time.Duration) { time.Sleep(span) }
				d.vacuum()
				story(d)
				d.want(0, false)
			})
		})
	}
}

func TestLittleUnfreedSpaceStopsNothing(t *testing.T) {
	d := newPlayedDisk(t, "zfs", 12*logBytes)
	d.vacuum()
	d.want(0, false)
}

func TestOnlyHardLinksKeepFilesOfExt4(t *testing.T) {
	d := newPlayedDisk(t, "ext4", 6*logBytes)
	d.vacuum() // another program has taken the space
	d.want(0, false)
	log := d.write("2.dat")
	d.must(errors.Join(os.Link(log, log+".saved"), d.files.Remove(log)))
	d.want(logBytes, false)
}

func TestDownloadOfAnOldLogIsNoSnapshot(t *testing.T) {
	d := newPlayedDisk(t, "btrfs", 6*logBytes)
	log := d.write("1.dat")
	read, err := d.files.OpenFile(log, os.O_RDONLY, 0)
	d.must(errors.Join(err, d.files.Remove(log)))
	vfs.Abandon(read)
	d.want(0, false)
	runtime.KeepAlive(read)
}

func TestReflinkCopyOnXFS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, shared := newPlayedDisk(t, "xfs", 8*logBytes), int64(0)
		d.files.sharing.bytesOf = func(string) (int64, error) { return shared, nil }
		recount := func(after time.Duration) {
			time.Sleep(after)
			d.files.sharing.latest(d, d.dir)
			synctest.Wait()
		}
		d.vacuum() // another program has taken the space
		d.want(0, false)

		shared = logBytes
		d.vacuum()
		recount(countEvery)
		d.want(logBytes, true)
		recount(removalMemory)
		d.want(0, false)
		d.spare = logBytes // too little for another try
		d.want(logBytes, true)

		d.vacuum()
		shared = 0 // the copy is deleted, and another program has taken its space
		recount(countEvery)
		d.want(0, false)
	})
}
