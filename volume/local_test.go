package volume

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk/vfs"
)

// both returns a client that has the server in its process, and one that has not.
func (n *node) both() (local, far *client.Client) {
	n.t.Helper()
	for _, at := range []struct {
		c  **client.Client
		is client.Local
	}{{&local, n.Server}, {&far, nil}} {
		var err error
		if *at.c, err = client.New(client.Config{Masters: []string{n.master.addr()}, Local: at.is, RetryWait: -1}); err != nil {
			n.t.Fatal(err)
		}
		n.t.Cleanup(func() { _ = (*at.c).Close() })
	}
	return local, far
}

// outcome is what a client gets to see.
func outcome(res client.UploadResult, err error) any {
	var told *client.StatusError
	if errors.As(err, &told) {
		same := *told
		same.URL = ""
		return same
	}
	if err != nil {
		return err.Error()
	}
	return res
}

func TestPutIsTheSameWithoutAConnection(t *testing.T) {
	n := start(t, func(c *Config) { c.FileSizeLimitBytes = 64 << 10 })
	local, far := n.both()
	text := []byte(strings.Repeat("a line of text\n", 100))
	for _, c := range []struct {
		name, fid string
		blob      client.Blob
		taken     bool
	}{
		{"bytes", "3,01637037d6", client.Blob{Data: []byte(noise(1024, 1))}, true},
		{"a chunk", "3,02637037d6", client.Blob{Data: []byte(noise(1024, 2)), Mime: "image/png", Pairs: map[string]string{"Filer": "00ff"}}, true},
		{"unknown type", "3,03637037d6", client.Blob{Data: text, Mime: "application/octet-stream"}, true},
		{"text, compressed", "3,04637037d6", client.Blob{Data: text, Mime: "text/plain"}, true},
		{"nothing", "3,05637037d6", client.Blob{}, true},
		{"of an assignment", "3,06637037d6_2", client.Blob{Data: text}, true},
		{"for a time", "3,07637037d6", client.Blob{Data: text, TTL: "3m"}, true},
		{"odd time", "3,07637037d6", client.Blob{Data: text, TTL: "3x"}, true},
		{"odd type", "3,08637037d6", client.Blob{Data: text, Mime: "multipart/form-data"}, false},
		{"broken type", "3,08637037d6", client.Blob{Data: text, Mime: "text/plain\r\nA: b"}, false},
		{"another cookie", "3,0163703700", client.Blob{Data: text}, true},
		{"too large", "3,09637037d6", client.Blob{Data: make([]byte, 64<<10+1)}, true},
		{"a key of nobody", "3,ffffffffffffff63637037d6", client.Blob{Data: text}, true},
		{"two pairs", "3,0a637037d6", client.Blob{Data: text, Pairs: map[string]string{"A": "1", "B": "2"}}, false},
		{"a name", "3,0a637037d6", client.Blob{Data: text, Name: "a.txt"}, false},
		{"no volume", "4,0a637037d6", client.Blob{Data: text}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			before := n.puts()
			want := outcome(far.UploadTo(t.Context(), n.addr, c.fid, &c.blob))
			between := n.puts()
			var stored string
			if _, failed := want.(client.UploadResult); failed {
				stored = n.shown(c.fid)
			}
			if got := outcome(local.UploadTo(t.Context(), n.addr, c.fid, &c.blob)); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
			for class, count := range n.puts() {
				if count-between[class] != between[class]-before[class] {
					t.Errorf("%d puts with a status of %d00 were counted, want %d", count-between[class], class, between[class]-before[class])
				}
			}
			if stored != "" && n.shown(c.fid) != stored {
				t.Errorf("stored %.300q, want %.300q", n.shown(c.fid), stored)
			}
			id, err := blob.ParseFileID(c.fid)
			if err != nil {
				t.Fatal(err)
			}
			if _, taken, _ := n.PutBlob(id, &c.blob); taken != c.taken {
				t.Errorf("taken: %v", taken)
			}
		})
	}
}

// puts returns the figures of /metrics by the first digit of the status.
func (n *node) puts() (counts [6]uint64) {
	for class := range counts {
		counts[class] = n.metrics.Put.ByClass[class].Load()
	}
	return counts
}

// shown is a blob with all that is told about it.
func (n *node) shown(fid string) string {
	a := n.get("/"+fid, "Accept-Encoding", "gzip")
	a.Header.Del("Date")
	a.Header.Del("Last-Modified")
	var b bytes.Buffer
	_ = a.Header.Write(&b) // a bytes.Buffer takes everything
	return a.Status + b.String() + a.body
}

func TestOpenWithoutAConnection(t *testing.T) {
	n := start(t, nil)
	local, _ := n.both()
	n.master.hold("3", n.addr)
	long, text := noise(300<<10, 1), strings.Repeat("a line of text\n", 20_000)
	n.put("/3,01637037d6", noise(1024, 2))
	n.put("/3,02637037d6", long)
	n.put("/3,03637037d6", text[:3000], "Content-Type", "text/plain")
	n.put("/3,04637037d6", text, "Content-Type", "text/plain")
	n.put("/3,05637037d6", "")
	for fid, want := range map[string]string{"3,01637037d6": noise(1024, 2), "3,02637037d6": long, "3,03637037d6": text[:3000], "3,04637037d6": text, "3,05637037d6": ""} {
		id, err := blob.ParseFileID(fid)
		if err != nil {
			t.Fatal(err)
		}
		body, at, taken := n.OpenBlob(id, "")
		if !taken || at != (client.Extent{Length: int64(len(want)), Total: int64(len(want))}) {
			t.Fatalf("%s: taken %v, %+v", fid, taken, at)
		}
		if err := body.Close(); err != nil {
			t.Error(err)
		}
		if got, err := local.GetBytes(t.Context(), fid, nil); string(got) != want || err != nil {
			t.Errorf("%s: %d bytes, %v", fid, len(got), err)
		}
		if len(want) == 0 {
			continue
		}
		d, err := local.Download(t.Context(), fid, client.DownloadOptions{BytesOnly: true, Range: "bytes=100-299"})
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(d)
		if string(got) != want[100:300] || err != nil || d.Offset != 100 || d.Size != 200 || d.Total != int64(len(want)) {
			t.Errorf("%s: %d bytes of %+v, %v", fid, len(got), d.Meta, err)
		}
		_ = d.Close()
	}
	n.put("/3,06637037d6?cm=true", `{"name":"a","size":1024,"chunks":[{"fid":"3,01637037d6","offset":0,"size":1024}]}`)
	for _, c := range []struct{ fid, part string }{{"3,06637037d6", ""}, {"3,0163703700", ""}, {"3,07637037d6", ""}, {"4,01637037d6", ""}, {"3,01637037d6", "bytes=1024-"}} {
		id, err := blob.ParseFileID(c.fid)
		if err != nil {
			t.Fatal(err)
		}
		if _, _, taken := n.OpenBlob(id, c.part); taken {
			t.Errorf("%s %s was taken", c.fid, c.part)
		}
	}
	if _, err := local.Download(t.Context(), "3,01637037d6", client.DownloadOptions{BytesOnly: true, Range: "bytes=1024-"}); !errors.Is(err, client.ErrInvalid) {
		t.Error(err)
	}
	if got, err := local.GetBytes(t.Context(), "3,06637037d6", nil); string(got) != noise(1024, 2) || err != nil {
		t.Errorf("the file of a manifest: %d bytes, %v", len(got), err)
	}
}

// A server that ends waits for the puts of its own process, takes no more, and has the last of them on disk.
func TestEndWithoutAConnection(t *testing.T) {
	disk := vfs.NewMem()
	n := start(t, onDisk(disk))
	id := blob.FileID{Volume: 3, Key: 1, Cookie: 0x637037d6}
	stored := make(chan blob.Key)
	go func() {
		for {
			if _, taken, err := n.PutBlob(id, &client.Blob{Data: []byte("x")}); !taken || err != nil {
				stored <- id.Key
				return
			}
			id.Key++
		}
	}()
	eventually(t, "a few puts", func() bool { return n.metrics.PutBytes.Load() > 10 })
	n.stop()
	var last blob.Key
	select {
	case last = <-stored:
	case <-time.After(patience):
		t.Fatal("the puts go on")
	}
	again := run(t, onDisk(disk))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c, err := client.New(client.Config{Local: again.Server})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	eventually(t, "the volume to be served again", func() bool {
		_, err := c.GetBytes(ctx, "3,01637037d6", nil)
		return err == nil
	})
	for key := blob.Key(1); key < last; key++ {
		id := blob.FileID{Volume: 3, Key: key, Cookie: 0x637037d6}
		if got, err := c.GetBytes(ctx, id.String(), nil); string(got) != "x" || err != nil {
			t.Fatalf("%s: %q, %v", id, got, err)
		}
	}
}
