package objects

import (
	"io"
	"sync"

	"golang.org/x/sync/semaphore"

	"weed/internal/bucket/sse"
	"weed/internal/task/lanes"
)

// Uploads are hashed together only if their bytes wait to be hashed: see package lanes. A plain upload waits in its chunks. An encrypted
// upload keeps copies of its last frames for that. When they are used up, it hashes each frame at once, which only costs more CPU.
const (
	waitingFrames    = 64  // of one upload: 4 MiB
	allWaitingFrames = 512 // 32 MiB
)

type plainFrame [sse.FrameBytes]byte

// hashes computes the digests of contents that Blobs sees only as ciphertext.
type hashes struct {
	md5s, sha256s *lanes.Pool
	budget        *semaphore.Weighted // of frames
	frames        sync.Pool
}

func newHashes() *hashes {
	return &hashes{md5s: lanes.NewPool(lanes.MD5), sha256s: lanes.NewPool(lanes.SHA256), budget: semaphore.NewWeighted(allWaitingFrames),
		frames: sync.Pool{New: func() any { return new(plainFrame) }}}
}

// plainSums are the digests of one content. The caller must call finish.
type plainSums struct {
	owner   *hashes
	streams []*lanes.Stream // the MD5, and perhaps the SHA-256 of a signature
	waiting []waitingFrame  // the oldest first
}

type waitingFrame struct {
	frame  *plainFrame
	pieces []lanes.Piece
}

func (h *hashes) begin(body io.Reader, size int64) *plainSums {
	s := &plainSums{owner: h, streams: []*lanes.Stream{h.md5s.New()}}
	if signed, ok := body.(Signed); ok && size >= lanes.MinBytes && lanes.SHA256.HasLanes() {
		if sha256 := signed.DeferSHA256(h.sha256s); sha256 != nil {
			s.streams = append(s.streams, sha256)
		}
	}
	return s
}

// add takes the next frame. It does not keep plain.
func (s *plainSums) add(plain []byte) {
	var next waitingFrame
	switch {
	case len(plain) < lanes.MinBytes:
	case len(s.waiting) < waitingFrames && s.owner.budget.TryAcquire(1):
		next.frame = s.owner.frames.Get().(*plainFrame)
	case len(s.waiting) > 0:
		next.frame = s.waiting[0].wait()
		s.waiting = s.waiting[1:]
	}
	if next.frame != nil {
		plain = next.frame[:copy(next.frame[:], plain)]
	}
	for _, stream := range s.streams {
		next.pieces = append(next.pieces, stream.Add(plain))
	}
	if next.frame == nil {
		next.wait()
	} else {
		s.waiting = append(s.waiting, next)
	}
}

// wait returns the frame when it has been hashed.
func (w *waitingFrame) wait() *plainFrame {
	for _, piece := range w.pieces {
		piece.Wait()
	}
	return w.frame
}

// finish hashes the rest, and returns the MD5.
func (s *plainSums) finish() []byte {
	for i := range s.waiting {
		s.owner.frames.Put(s.waiting[i].wait())
		s.owner.budget.Release(1)
	}
	s.waiting = nil
	return s.streams[0].Sum()
}
