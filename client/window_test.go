package client

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

// windowFixture is a client of one volume server, with a simulated round-trip time and clock.
type windowFixture struct {
	*Client
	t       *testing.T
	content []byte
	etag    atomic.Pointer[string]
	elapsed atomic.Int64
}

func newWindowFixture(t *testing.T, rtt time.Duration) *windowFixture {
	f := &windowFixture{t: t, content: make([]byte, 3*progressBytes)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(f.content)
	f.etag.Store(new(`"1"`))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", *f.etag.Load())
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(f.content))
	}))
	t.Cleanup(server.Close)
	m := &fakeMaster{}
	m.place("3", server.Listener.Addr().String())
	var err error
	if f.Client, err = New(Config{Masters: []string{m.serve(t)}, DetachDownloads: true}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	f.pool.rtt = func(net.Conn) (time.Duration, bool) { return rtt, true }
	f.pool.now = func() time.Time { return time.Unix(0, f.elapsed.Load()) }
	return f
}

// open starts downloads of all but the first 7 bytes, and reads 100 bytes of each.
func (f *windowFixture) open(count int) (downloads []*Download) {
	for range count {
		f.elapsed.Add(1)
		d, err := f.Download(bg, fid1, DownloadOptions{Range: "bytes=7-", BytesOnly: true})
		if err != nil {
			f.t.Fatal(err)
		}
		f.t.Cleanup(func() { d.Close() })
		if _, err := io.ReadFull(d, make([]byte, 100)); err != nil {
			f.t.Fatal(err)
		}
		downloads = append(downloads, d)
	}
	return downloads
}

func (f *windowFixture) pause() { f.elapsed.Add(int64(2 * stallTime)) }

func (f *windowFixture) wantRest(r io.Reader) {
	f.t.Helper()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, f.content[107:]) {
		f.t.Errorf("the download continues with %d other bytes: %v", len(got), err)
	}
}

func countWide(downloads []*Download) (wide int) {
	for _, d := range downloads {
		if !d.cn.isNarrow && !d.isSuspended() {
			wide++
		}
	}
	return wide
}

func TestPausedDownloadsLeaveAWideWindowToOthers(t *testing.T) {
	f := newWindowFixture(t, 40*time.Millisecond)
	downloads := f.open(40)
	f.wantRest(f.open(1)[0]) // its narrow connection is now idle
	for range 40 {
		f.pause()
		downloads = append(downloads, f.open(1)...)
		if downloads[len(downloads)-1].cn.isNarrow {
			t.Fatal("a new download has a narrow window")
		}
		if wide := countWide(downloads); wide != wideDownloads {
			t.Fatalf("%d downloads have wide windows", wide)
		}
	}
	for _, d := range downloads {
		f.wantRest(d)
	}
}

func TestOnlyStalledDownloadsFromDistantServersAreSuspended(t *testing.T) {
	near := newWindowFixture(t, 100*time.Microsecond)
	downloads := near.open(wideDownloads)
	near.pause()
	if !near.open(1)[0].cn.isNarrow || countWide(downloads) != wideDownloads {
		t.Error("a download was suspended, although a narrow window is fast enough")
	}

	distant := newWindowFixture(t, 40*time.Millisecond)
	downloads = distant.open(wideDownloads)
	distant.pause()
	for _, d := range downloads {
		if _, err := io.CopyN(io.Discard, d, progressBytes); err != nil {
			t.Fatal(err)
		}
	}
	if !distant.open(1)[0].cn.isNarrow || countWide(downloads) != wideDownloads {
		t.Error("an active download was suspended")
	}
}

func TestRelayIsSuspendedWhileItsReceiverPauses(t *testing.T) {
	f := newWindowFixture(t, 40*time.Millisecond)
	d := f.open(wideDownloads)[0]
	suspended := &d.resumption.suspended
	to, receiver := tcpPair(t)
	if err := errors.Join(to.SetWriteBuffer(64<<10), receiver.SetReadBuffer(64<<10)); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() {
		defer to.Close()
		var err error
		for err == nil {
			_, err = d.Relay(to, 1<<20)
		}
		done <- err
	}()
	first := make([]byte, 32<<10)
	if _, err := io.ReadFull(receiver, first); err != nil {
		t.Fatal(err)
	}
	f.pause()
	if f.open(1); !suspended.Load() {
		t.Error("the oldest download was not suspended")
	}
	f.wantRest(io.MultiReader(bytes.NewReader(first), receiver))
	if err := <-done; err != io.EOF {
		t.Error(err)
	}
}

func TestSuspendedDownloadNeverContinuesWithAnotherBlob(t *testing.T) {
	f := newWindowFixture(t, 40*time.Millisecond)
	d := f.open(wideDownloads)[0]
	f.pause()
	f.open(1)
	f.etag.Store(new(`"2"`))
	if _, err := io.ReadAll(d); !errors.Is(err, ErrUnavailable) {
		t.Errorf("the download ends with %v", err)
	}
}
