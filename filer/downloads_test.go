package filer

import (
	"context"
	"testing"
	"time"

	"weed/filer/codec"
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
