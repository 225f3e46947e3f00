//go:build integration

package upkeep

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/test/loopdisk"
	"weed/storage"
)

const downloadBytes = 900_000

func downloadData(key blob.Key) []byte { return bytes.Repeat([]byte{byte(key)}, downloadBytes) }

// servedVolume is a volume on a real ext4 file system.
type servedVolume struct {
	*storage.Volume
	t     *testing.T
	disk  *loopdisk.Disk
	store *storage.Store
}

// newServedVolume stores the blobs from 1 to last. Then it reads the log sequentially, as a backup does, so that the kernel caches
// it in large folios.
func newServedVolume(t *testing.T, last blob.Key) *servedVolume {
	v := &servedVolume{t: t, disk: loopdisk.New(t, filepath.Join(t.TempDir(), "disk"), "128M")}
	v.start()
	t.Cleanup(func() { must(t, v.store.Close()) })
	var err error
	v.Volume, err = v.store.Create(7, "", blob.Placement{}, blob.TTL{})
	must(t, err)
	for key := range last {
		v.put(key+1, downloadData(key+1))
	}
	must(t, v.Sync())
	log, err := os.Open(filepath.Join(v.disk.Dir, "7.dat"))
	must(t, err)
	must(t, unix.Fadvise(int(log.Fd()), 0, 0, unix.FADV_DONTNEED))
	_, err = io.Copy(io.Discard, log)
	must(t, errors.Join(err, log.Close()))
	return v
}

func (v *servedVolume) start() {
	var err error
	v.store, err = storage.OpenStore(vfs.OS, []storage.Directory{{Path: v.disk.Dir}}, storage.Config{MinFreePercent: 1})
	must(v.t, err)
	v.Volume, _ = v.store.Volume(7)
}

// restart forgets all readers, as a new process does.
func (v *servedVolume) restart() {
	must(v.t, v.store.Close())
	v.start()
}

func (v *servedVolume) put(key blob.Key, data []byte) {
	(&copyOnDisk{Volume: v.Volume, t: v.t}).put(key, data)
}

func (v *servedVolume) file(key blob.Key) *os.File {
	b, err := v.Open(key, cookie)
	must(v.t, err)
	f, _, err := b.File(0)
	must(v.t, err)
	return f
}

// pausedDownload queues a whole blob in a socket with sendfile, and closes the server's side. The client reads when finish is called.
func (v *servedVolume) pausedDownload(key blob.Key) (finish func()) {
	t := v.t
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	must(t, err)
	t.Cleanup(func() { _ = client.Close() })
	server, err := listener.AcceptTCP()
	must(t, err)
	raw, err := server.SyscallConn()
	must(t, err)
	must(t, raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, 4<<20) }))
	must(t, err)
	f := v.file(key)
	_, err = server.ReadFrom(io.LimitReader(f, downloadBytes))
	must(t, errors.Join(err, f.Close(), server.Close()))
	return func() {
		t.Helper()
		got, err := io.ReadAll(client)
		if right := bytes.Count(got, []byte{byte(key)}); err != nil || right != downloadBytes {
			t.Errorf("the download of blob %d has %d bytes, of which %d are correct: %v", key, len(got), right, err)
		}
	}
}

func TestHolesDoNotChangeQueuedBytes(t *testing.T) {
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	for name, restarts := range map[string]bool{"same process": false, "former process": true} {
		t.Run(name, func(t *testing.T) {
			const stored, deleted = 60, 50
			v := newServedVolume(t, stored)
			var downloads []func()
			for key := blob.Key(11); key <= 30; key++ {
				downloads = append(downloads, v.pausedDownload(key))
			}
			if restarts {
				v.restart()
			}
			deleteUpTo(t, v.Volume, deleted)
			v.disk.Fill()
			if err := v.Compactable(); !errors.Is(err, storage.ErrNoSpace) {
				t.Fatalf("the compaction needs no holes: %v", err)
			}
			if done, err := Alone(v.Volume).Compact(CompactOptions{}); err != nil || done.Live != stored-deleted {
				t.Errorf("%+v, %v", done, err)
			}
			for _, finish := range downloads {
				finish()
			}
		})
	}
}

// Holes that do not let the compaction finish would leave a log that can't be copied.
func TestCompactionWaitsForPinnedPages(t *testing.T) {
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	const stored, deleted = 60, 42
	v := newServedVolume(t, stored)
	var downloads []func()
	for key := range blob.Key(deleted) {
		downloads = append(downloads, v.pausedDownload(key+1))
	}
	deleteUpTo(t, v.Volume, deleted)
	v.disk.Fill()
	if _, err := Alone(v.Volume).Compact(CompactOptions{}); !errors.Is(err, storage.ErrNoSpace) || v.HollowBelow() != 0 {
		t.Errorf("%v, hollow below %d", err, v.HollowBelow())
	}
	for _, finish := range downloads {
		finish()
	}
	_, err := Alone(v.Volume).Compact(CompactOptions{})
	must(t, err)
}

// A replica truncates records that the next primary lacks, and appends other records in their place.
func TestTruncationDoesNotChangeQueuedBytes(t *testing.T) {
	if !loopdisk.InPrivateMounts(t) {
		return
	}
	v := newServedVolume(t, 20)
	finishKept, finishRemoved := v.pausedDownload(14), v.pausedDownload(15)
	v.restart()
	kept, removed := v.file(14), v.file(15)
	defer kept.Close()
	defer removed.Close()
	offset, _ := v.OffsetOf(15)
	must(t, v.Log().Truncate(offset))
	v.put(21, downloadData(21))
	finishKept()
	finishRemoved()
	if got, _ := io.ReadAll(io.LimitReader(removed, downloadBytes)); len(got) > 0 {
		t.Errorf("the descriptor of the removed blob reads %d bytes of another blob", len(got))
	}
	if got, err := io.ReadAll(io.LimitReader(kept, downloadBytes)); !bytes.Equal(got, downloadData(14)) {
		t.Errorf("the blob before the truncation has changed: %v", err)
	}
}
