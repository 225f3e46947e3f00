package chunks

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"weed/client"
	"weed/filer/codec"
	"weed/filer/internal/buffers"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/blob"
	"weed/internal/wire"
)

// breakingServer ends its first response early, and serves the rest as a range.
type breakingServer struct {
	slowServer
	rest int64
}

func (s *breakingServer) OpenBlob(_ blob.FileID, part string) (io.ReadCloser, client.Extent, bool) {
	at, sent := client.Extent{Length: slowChunkBytes, Total: slowChunkBytes}, slowChunkBytes-s.rest
	if part != "" {
		at.Offset, at.Length, sent = sent, s.rest, s.rest
	}
	return io.NopCloser(bytes.NewReader(make([]byte, sent))), at, true
}

func TestReadIsNotContinuedAfterAFailedRecheck(t *testing.T) {
	for rest, want := range map[int64]error{wire.RecheckBytes: errWithdrawn, wire.RecheckBytes + 1: nil} {
		c, err := client.New(client.Config{Local: &breakingServer{rest: rest}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		s := New(Config{Buffers: buffers.New(1 << 20), Store: memory.New(store.Options{}), Client: c})
		r, err := s.OpenReader(t.Context(), []codec.Chunk{{FID: blob.FileID{Volume: 1, Key: 1, Cookie: 1}, Size: slowChunkBytes}}, 0, slowChunkBytes)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		if _, err := io.Copy(io.Discard, r); !errors.Is(err, want) {
			t.Errorf("a response that lacks %d bytes: %v, want %v", rest, err, want)
		}
	}
}
