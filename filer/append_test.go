package filer

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"sync"
	"testing"

	"weed/client"
	"weed/filer/internal/fakecluster"
)

// appendLines appends to /log, and returns what it has sent. Each append is conditional on the ETag of the append before.
func (x *fixture) appendLines(n int) (sent string) {
	x.t.Helper()
	var condition []string
	for i := range n {
		line := fmt.Sprintf("line %d\n", i)
		condition = []string{"If-Match", x.want(201, "POST", "/log?op=append", line, condition...).header.Get("ETag")}
		sent += line
	}
	return sent
}

func TestAppendsAreMerged(t *testing.T) {
	x := start(t)
	sent := x.appendLines(200)
	left := len(x.entry("/log").Chunks)
	if x.settled(left); left > 25 || x.want(200, "GET", "/log", "").body != sent {
		t.Errorf("%d chunks, or a wrong content", left)
	}
}

func TestMergeMovesNoBytesToOtherKindsOfVolumes(t *testing.T) {
	x := start(t)
	x.cluster.Apart = "other"
	sent := x.appendLines(16)
	before := x.entry("/log").Chunks
	for range 40 {
		x.want(201, "POST", "/log?op=append&collection=other", "more\n")
	}
	after := x.entry("/log").Chunks
	if len(after) < 16 || len(after) > 32 || !reflect.DeepEqual(after[:16], before) || x.want(200, "GET", "/log", "").body != sent+strings.Repeat("more\n", 40) {
		t.Errorf("the chunks were %v, and are %v", before, after)
	}
}

func TestConcurrentAppendsAtTwoFilersLoseNothing(t *testing.T) {
	const writers, lines = 4, 50
	shared := func(c *Config) { c.Alone = false }
	x := start(t, shared)
	filers := []*fixture{x, startOn(t, x.cluster, x.store, shared)}
	var group sync.WaitGroup
	for w := range writers {
		group.Go(func() {
			for i, seen := 0, ""; i < lines; i++ {
				line := fmt.Sprintf("<%d %d>\n", w, i)
				put, got := filers[w%2].do("POST", "/log?op=append", strings.NewReader(line)), filers[i%2].do("GET", "/log", nil)
				if put.status != 201 || got.err != nil || !strings.HasPrefix(got.body, seen) || strings.Count(got.body, line) != 1 {
					t.Errorf("%q: %+v, and then %+v", line, put, got)
					return
				}
				seen = got.body
			}
		})
	}
	group.Wait()
	x.settled(len(x.entry("/log").Chunks))
	if got := strings.Count(x.want(200, "GET", "/log", "").body, "\n"); got != writers*lines {
		t.Errorf("%d lines", got)
	}
}

// The reader has an old list of chunks, and did not hold them, like a reader at another filer.
func TestReadOutlivesAMerge(t *testing.T) {
	x := start(t)
	sent := x.appendLines(10)
	old, _, err := x.parts.Files.Find(t.Context(), "/log")
	if err != nil {
		t.Fatal(err)
	}
	read := func() ([]byte, error) {
		x.settled(len(x.entry("/log").Chunks))
		body, err := x.parts.Chunks.OpenFile(t.Context(), "", old.Chunks, x.parts.Files.Current("/log"), 3, old.Size()-5)
		if err != nil {
			return nil, err
		}
		defer body.Close()
		return io.ReadAll(body)
	}
	x.appendLines(10)
	if got, err := read(); err != nil || string(got) != sent[3:len(sent)-2] {
		t.Errorf("after a merge: %q, %v", got, err)
	}
	x.want(201, "PUT", "/log", strings.ToUpper(sent))
	if got, err := read(); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("after a replacement: %q, %v", got, err)
	}
}

func TestAppendsGoOnWhenAMergeFails(t *testing.T) {
	x := start(t)
	x.appendLines(5)
	x.cluster.Each(func(v *fakecluster.VolumeServer) { clear(v.Blobs) })
	sent := x.appendLines(20)
	if got := x.want(206, "GET", "/log", "", "Range", fmt.Sprintf("bytes=-%d", len(sent))).body; got != sent {
		t.Errorf("the file ends with %q", got)
	}
	x.settled(20)
}
