package chunks

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/filer/codec"
	"weed/filer/internal/buffers"
	"weed/filer/internal/fakecluster"
	"weed/filer/store"
	"weed/filer/store/storetest/memory"
	"weed/internal/blob"
)

// slowServer is a volume server in this process. A read takes its time, and a put hangs until the test ends it.
type slowServer struct {
	readTime     time.Duration
	opened, open atomic.Int32
	puts         chan []byte
	thaw         chan struct{}
}

const slowChunkBytes = 4 << 20

func (*slowServer) PutBlob(blob.FileID, *client.Blob) (res client.UploadResult, taken bool, err error) {
	return res, false, nil
}

func (*slowServer) IsPrimary(blob.VolumeID) bool { return true }

func (s *slowServer) PutAsPrimary(_ blob.FileID, b *client.Blob) (res client.UploadResult, taken bool, err error) {
	s.puts <- b.Data
	<-s.thaw
	return res, true, client.ErrUnavailable
}

func (s *slowServer) OpenBlob(fid blob.FileID, _ string) (io.ReadCloser, client.Extent, bool) {
	s.opened.Add(1)
	s.open.Add(1)
	<-time.After(s.readTime)
	return slowBody{s, byte(fid.Key)}, client.Extent{Length: slowChunkBytes, Total: slowChunkBytes}, true
}

// slowBody begins each read with the key of its blob.
type slowBody struct {
	server *slowServer
	key    byte
}

func (b slowBody) Read(p []byte) (int, error) {
	p[0] = b.key
	return len(p), nil
}

func (b slowBody) Close() error {
	b.server.open.Add(-1)
	return nil
}

func TestReadAhead(t *testing.T) {
	const count, readTime = 40, 40 * time.Millisecond
	var chunks []codec.Chunk
	for i := range count {
		chunks = append(chunks, codec.Chunk{FID: blob.FileID{Volume: 1, Key: blob.Key(1 + i), Cookie: 1}, Size: slowChunkBytes})
	}
	// run gives a test a function that opens the content, and reads so many chunks of it, with a pause after each MiB.
	run := func(name string, readTime time.Duration, test func(*testing.T, *slowServer, func(chunks int, pause time.Duration) *Reader)) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, buf := &slowServer{readTime: readTime}, make([]byte, 1<<20)
				c, err := client.New(client.Config{Local: server})
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				s := New(Config{Buffers: buffers.New(1 << 20), Store: memory.New(store.Options{}), Client: c})
				test(t, server, func(n int, pause time.Duration) *Reader {
					r, err := s.OpenReader(t.Context(), chunks, 0, count*slowChunkBytes)
					for i := 0; err == nil && i < 4*n; i++ {
						if _, err = io.ReadFull(r, buf); buf[0] != byte(1+i/4) {
							t.Errorf("MiB %d is of chunk %d", i, buf[0])
						}
						<-time.After(pause)
					}
					if err != nil {
						t.Fatal(err)
					}
					synctest.Wait()
					return r
				})
				if server.open.Load() != 0 || !s.aheads.TryAcquire(maxAheadOfAll*chunkWeight) {
					t.Errorf("%d chunks are still open, or the budget is not whole", server.open.Load())
				}
			})
		})
	}
	run("a slow disk works on several chunks", readTime, func(t *testing.T, server *slowServer, read func(int, time.Duration) *Reader) {
		began := time.Now()
		read(count, 0).Close()
		if took := time.Since(began); took > count*readTime/4 || server.opened.Load() != count {
			t.Errorf("%d reads took %v", server.opened.Load(), took)
		}
	})
	run("it stops with the client", readTime, func(t *testing.T, server *slowServer, read func(int, time.Duration) *Reader) {
		r := read(10, 0)
		<-time.After(time.Minute)
		if r.Close(); server.opened.Load() != 10+maxAhead {
			t.Errorf("%d chunks were read for 10", server.opened.Load())
		}
	})
	run("the page cache needs none", 0, func(t *testing.T, server *slowServer, read func(int, time.Duration) *Reader) {
		if read(10, 0).Close(); server.opened.Load() != 11 {
			t.Errorf("%d chunks were read for 10", server.opened.Load())
		}
	})
	run("a slow client needs none", readTime, func(t *testing.T, server *slowServer, read func(int, time.Duration) *Reader) {
		if read(10, time.Second).Close(); server.opened.Load() != 11 {
			t.Errorf("%d chunks were read for 10", server.opened.Load())
		}
	})
	run("paused clients leave it to others", readTime, func(t *testing.T, _ *slowServer, read func(int, time.Duration) *Reader) {
		var paused []*Reader
		for range 200 {
			paused = append(paused, read(4, 0))
		}
		<-time.After(2 * staleAhead)
		began := time.Now()
		if read(count, 0).Close(); time.Since(began) > count*readTime/4 {
			t.Errorf("a read took %v", time.Since(began))
		}
		buf := make([]byte, slowChunkBytes)
		for _, r := range paused {
			for key := byte(5); key < 15; key++ {
				if _, err := io.ReadFull(r, buf); err != nil || buf[0] != key {
					t.Errorf("chunk %d in place of %d: %v", buf[0], key, err)
				}
			}
			r.Close()
		}
	})
	run("all reads share a budget", readTime, func(t *testing.T, server *slowServer, read func(int, time.Duration) *Reader) {
		const readers = 20
		for range readers {
			defer read(10, 0).Close()
		}
		if open := server.open.Load(); open > readers+maxAheadOfAll { // each has read its current chunk to the end
			t.Errorf("%d chunks are open", open)
		}
	})
}

// The buffer of a put that was given up is not used again, because the volume server may still write it to its disk.
func TestAbandonedPutKeepsItsBytes(t *testing.T) {
	for _, size := range []int{1 << 20, 3 << 20} {
		s, c := startStore(t)
		server := &slowServer{puts: make(chan []byte, 3), thaw: make(chan struct{})}
		defer close(server.thaw)
		local, err := client.New(client.Config{Masters: []string{fakecluster.Host(c.Master)}, Local: server})
		if err != nil {
			t.Fatal(err)
		}
		defer local.Close()
		s.cfg.Uploads = local
		ctx, cancel := context.WithCancel(t.Context())
		failed := make(chan error)
		go func() {
			_, err := s.Write(ctx, strings.NewReader(strings.Repeat("a", size)), int64(size), Placement{}, 1<<20, "")
			failed <- err
		}()
		held := <-server.puts
		cancel()
		if err := <-failed; !errors.Is(err, context.Canceled) || !s.cfg.Buffers.Idle() {
			t.Fatalf("%d bytes are in use after %v", s.cfg.Buffers.InUse(), err)
		}
		next, err := s.Write(t.Context(), strings.NewReader(strings.Repeat("b", 8<<20)), 8<<20, Placement{}, 1<<20, "")
		if err != nil {
			t.Fatal(err)
		}
		if next.Abort(); bytes.Count(held, []byte("a")) != 1<<20 {
			t.Errorf("the next upload has changed the bytes of an abandoned put of %d", size)
		}
	}
}
