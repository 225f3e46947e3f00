package vfs

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func openLog(t *testing.T, disk FS, name string) (File, *Appender) {
	t.Helper()
	f, err := disk.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	a := NewAppender(f)
	t.Cleanup(func() { _, _ = a.Close(), f.Close() })
	return f, a
}

func checkLog(t *testing.T, f File, a *Appender, want []byte, zerosTo int64) {
	t.Helper()
	got := make([]byte, max(int64(len(want)), zerosTo))
	if _, err := f.ReadAt(got, 0); err != nil {
		t.Fatal(err)
	}
	if a.End() != int64(len(want)) || !bytes.HasPrefix(got, want) || len(bytes.Trim(got[len(want):], "\x00")) > 0 {
		t.Fatalf("the log ends at %d, and is not its %d bytes with zeros up to %d", a.End(), len(want), zerosTo)
	}
}

func TestAppender(t *testing.T) {
	for name, disk := range map[string]FS{filepath.Join(t.TempDir(), "log"): OS, "log": NewMem()} {
		f, a := openLog(t, disk, name)
		direct := a.direct != nil
		source := rand.NewChaCha8([32]byte{})
		r := rand.New(source)
		for range 3 {
			var want []byte
			for step := range 25 {
				p := make([]byte, [...]int{0, r.IntN(100), r.IntN(3 * blockBytes), blockBytes - len(want)%blockBytes}[r.IntN(4)])
				if step == 20 {
					p = make([]byte, maxBlocksBytes+7)
				}
				_, _ = source.Read(p)
				zerosTo := r.Int64N(a.End() + 5*blockBytes)
				if err := a.Append(p, zerosTo); err != nil {
					t.Fatal(err)
				}
				want = append(want, p...)
				checkLog(t, f, a, want, zerosTo)
			}
			a.Rewind()
		}
		if len(a.buf) > maxBlocksBytes {
			t.Errorf("%d bytes are kept", len(a.buf))
		}
		if direct && a.direct == nil {
			t.Error("a direct write was refused")
		}
	}
}

func TestAppenderStaysWhereItWasAfterAnError(t *testing.T) {
	disk := NewMem()
	f, a := openLog(t, disk, "log")
	if err := a.Append([]byte("first"), 0); err != nil {
		t.Fatal(err)
	}
	disk.FailAt(disk.OpCount()+1, syscall.EIO) // the sync
	if err := a.Append(bytes.Repeat([]byte("lost"), blockBytes), 0); err == nil {
		t.Fatal("no error")
	}
	if err := a.Append([]byte("second"), 0); err != nil {
		t.Fatal(err)
	}
	checkLog(t, f, a, []byte("firstsecond"), blockBytes)
}

// Memory that is not aligned stands for a disk with larger blocks.
func TestAppenderGoesOnWithoutDirectWrites(t *testing.T) {
	f, a := openLog(t, OS, filepath.Join(t.TempDir(), "log"))
	a.resize(3*blockBytes, 0)
	a.buf = a.buf[1:]
	for _, text := range []string{"first", "second"} {
		if err := a.Append([]byte(text), 0); err != nil {
			t.Fatal(err)
		}
	}
	checkLog(t, f, a, []byte("firstsecond"), blockBytes)
}
