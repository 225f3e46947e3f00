package filer

import (
	"context"
	"io"
	"net/http"
	"testing"
	"time"

	"weed/filer/codec"
	"weed/filer/internal/fakecluster"
	"weed/internal/cluster/failures"
	"weed/internal/http/httpx"
)

// A client has 256 connections for its requests to one volume server. Gateways read through the same Backend.
func TestRunningDownloadsDelayNoFurtherRead(t *testing.T) {
	x := start(t)
	content := random(20 << 10)
	x.want(201, "PUT", "/film", content)
	x.settled(1)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for fid := range x.cluster.Blobs() {
		chunk := codec.Chunk{FID: fid, Size: int64(len(content))}
		for i := range 257 {
			body, err := x.parts.Chunks.Open(ctx, "", []codec.Chunk{chunk}, 0, chunk.Size)
			if err != nil {
				t.Fatalf("with %d running downloads: %v", i, err)
			}
			defer body.Close()
		}
	}
	if got := x.want(200, "GET", "/film", "").body; got != content {
		t.Errorf("%d other bytes", len(got))
	}
}

func TestStatusNamesADownloadThatBreaksOff(t *testing.T) {
	tally := new(failures.Tally)
	x := start(t, func(c *Config) { c.ChunkBytes, c.Guard = 64<<10, &httpx.Guard{Failures: tally} })
	x.want(201, "PUT", "/film", random(200<<10))
	chunks, err := x.parts.Files.Current("/film")(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	x.cluster.Each(func(v *fakecluster.VolumeServer) { delete(v.Blobs, chunks[2].FID) })
	response, err := http.Get(x.url + "/film")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	if got := tally.Recent(); err == nil || len(got) != 0 { // the file may have expired meanwhile
		t.Errorf("after %v the status gets %+v", err, got)
	}
	x.want(500, "GET", "/film", "")
	if got := tally.Recent(); len(got) != 1 || !got[0].Ongoing {
		t.Errorf("after the second download the status gets %+v", got)
	}
}
