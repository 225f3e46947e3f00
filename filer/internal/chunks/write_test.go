package chunks

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/client"
	"weed/filer/internal/buffers"
	"weed/filer/internal/fakecluster"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/task/lanes"
	"weed/internal/task/outage"
)

// signedBody lets the caller compute its SHA-256.
type signedBody struct {
	io.Reader
	sha256 *lanes.Stream
}

func (b *signedBody) DeferSHA256(p *lanes.Pool) *lanes.Stream {
	b.sha256 = p.New()
	return b.sha256
}

func TestSHA256IsTakenOver(t *testing.T) {
	f, _ := startStore(t)
	for _, c := range []struct {
		name           string
		size, declared int
		company, taken bool
	}{
		{"one chunk", lanes.MinBytes, lanes.MinBytes, true, true},
		{"several chunks", 3<<20 + 65, 3<<20 + 65, true, true},
		{"less than it says", 10, 1 << 20, true, true},
		{"small", 1000, 1000, true, false},
		{"alone", 3 << 20, 3 << 20, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.company {
				defer f.cfg.Windows.Put(f.cfg.Windows.Try(buffers.WindowBytes))
			}
			content := fakecluster.RandomText(c.size)
			body := &signedBody{Reader: strings.NewReader(content)}
			in, err := f.Write(t.Context(), body, int64(c.declared), Placement{}, 1<<20, "")
			if err != nil || in.MD5 != md5.Sum([]byte(content)) {
				t.Fatalf("MD5 %x, %v", in.MD5, err)
			}
			in.Abort()
			if taken := body.sha256 != nil; taken != (c.taken && lanes.SHA256.HasLanes()) {
				t.Fatalf("taken over: %v", taken)
			}
			if want := sha256.Sum256([]byte(content)); body.sha256 != nil && !bytes.Equal(body.sha256.Sum(), want[:]) {
				t.Errorf("SHA-256 %x, want %x", body.sha256.Sum(), want)
			}
		})
	}
}

// startStore runs a store over a cluster of its own until the test ends.
func startStore(t *testing.T) (*Store, *fakecluster.Cluster) {
	c, log := fakecluster.New(t, 2), slog.New(slog.DiscardHandler)
	masters, err := client.New(client.Config{Masters: []string{fakecluster.Host(c.Master)}})
	if err != nil {
		t.Fatal(err)
	}
	s := New(Config{Store: memory.New(store.Options{}), Client: masters, Uploads: masters, Buffers: buffers.New(8 << 20),
		Windows: buffers.New(buffers.WindowsBytes), Log: log, Troubles: outage.NewSet(log), Now: time.Now, FillTime: time.Minute, ClaimTime: time.Hour})
	var running sync.WaitGroup
	running.Go(func() { s.Run(t.Context()) })
	t.Cleanup(func() {
		running.Wait()
		_ = masters.Close()
	})
	return s, c
}

func TestAbortedChunksOutliveTheirReader(t *testing.T) {
	s, c := startStore(t)
	content := fakecluster.RandomText(3 << 20)
	var written [2]Pending
	for i := range written {
		var err error
		if written[i], err = s.Write(t.Context(), strings.NewReader(content), -1, Placement{}, 1<<20, ""); err != nil {
			t.Fatal(err)
		}
	}
	body, err := s.Open(t.Context(), "", written[0].Chunks, 5, 3<<20-10)
	if err != nil {
		t.Fatal(err)
	}
	written[0].Abort()
	written[1].Abort()
	fakecluster.WaitFor(t, "the chunks that nobody reads are deleted", fakecluster.WantBlobs(c, 3))
	if got, err := io.ReadAll(body); err != nil || string(got) != content[5:len(content)-5] {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	_ = body.Close()
	fakecluster.WaitFor(t, "the others are deleted", fakecluster.WantBlobs(c, 0))
}
