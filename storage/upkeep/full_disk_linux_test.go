package upkeep

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/internal/disk/vfs"
	"weed/storage"
)

// strictDisk is a tightDisk that refuses every write while it is full.
type strictDisk struct{ *tightDisk }

type strictFile struct {
	vfs.File
	vfs.Puncher
	disk strictDisk
}

func (d strictDisk) OpenFile(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	f, err := d.FS.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return strictFile{f, f.(vfs.Puncher), d}, nil
}

func (f strictFile) WriteAt(p []byte, offset int64) (int, error) {
	if f.disk.usedBytes()+uint64(len(p)) > f.disk.totalBytes {
		return 0, syscall.ENOSPC
	}
	return f.File.WriteAt(p, offset)
}

// TestRestartOnAFullDisk: another program has taken all free space, and a kill has left the index file behind the log.
func TestRestartOnAFullDisk(t *testing.T) {
	for _, role := range []string{"primary", "follower"} {
		t.Run(role, func(t *testing.T) {
			tight, v := filledDisk(t, false)
			must(t, v.Close())
			d := strictDisk{tight}
			start := func() *storage.Store {
				s, err := storage.OpenStore(d, []storage.Directory{{Path: d.dir + "/"}}, storage.Config{MinFreePercent: 1})
				must(t, err)
				return s
			}
			d.totalBytes = 64 << 20
			must(t, errors.Join(start().Close(), os.Truncate(d.dir+"/7.idx", 0)))
			d.totalBytes = d.usedBytes()
			s := start()
			defer s.Close()
			v, _ = s.Volume(7)
			// fill is the other program, which takes what the last step has left.
			fill := func() { d.totalBytes = d.usedBytes() }
			fill()
			must(t, v.Log().Save([]byte(`{}`), false))
			fill()
			if role == "primary" {
				deleteUpTo(t, v, 18)
			} else {
				other, primary := filledDisk(t, false)
				deleteUpTo(t, primary, 18)
				log, err := os.ReadFile(other.dir + "/7.dat")
				must(t, err)
				must(t, errors.Join(v.Log().Write(v.SizeBytes(), log[v.SizeBytes():], false), v.Sync()))
				v.Log().Publish(v.Log().End())
			}
			fill()
			_, err := Alone(v).Compact(CompactOptions{})
			must(t, err)
			wantSound(t, v, 18)
		})
	}
}

// TestOldLogIsClosedAfterItsLastReader: in a process that has no other reason to collect garbage.
func TestOldLogIsClosedAfterItsLastReader(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	d, v := filledDisk(t, false)
	d.totalBytes = 1 << 30
	download, err := v.Open(1, cookie)
	must(t, err)
	deleteUpTo(t, v, 14)
	_, err = Alone(v).Compact(CompactOptions{})
	must(t, err)
	isOpen := func() bool {
		descriptors, _ := filepath.Glob("/proc/self/fd/*")
		for _, fd := range descriptors {
			if name, _ := os.Readlink(fd); strings.HasSuffix(name, d.dir+"/7.dat (deleted)") {
				return true
			}
		}
		return false
	}
	runtime.GC()
	if !isOpen() {
		t.Fatal("the old log is closed during a download")
	}
	wantLarge(t, io.NewSectionReader(download, 0, largeBytes), 1)
	for tick, late := time.Tick(10*time.Millisecond), time.After(time.Minute); isOpen(); {
		select {
		case <-tick:
		case <-late:
			t.Fatal("the old log is still open")
		}
	}
}
