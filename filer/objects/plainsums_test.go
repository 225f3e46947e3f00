package objects

import (
	"bytes"
	"crypto/md5" //nolint:gosec // S3's ETags
	"math/rand/v2"
	"testing"

	"weed/internal/bucket/sse"
)

// TestPlainSums: the MD5 is right with any share of the budget, and all frames are given back.
func TestPlainSums(t *testing.T) {
	for _, free := range []int64{0, 1, allWaitingFrames} {
		h, want, frame, random := newHashes(), md5.New(), make([]byte, sse.FrameBytes), rand.NewChaCha8([32]byte{}) //nolint:gosec // see the import
		h.budget.TryAcquire(allWaitingFrames - free)
		sums := h.begin(nil, -1)
		for i := waitingFrames + 2; i >= 0; i-- {
			if _, _ = random.Read(frame); i == 0 {
				frame = frame[:5]
			}
			want.Write(frame)
			sums.add(frame)
		}
		if !bytes.Equal(sums.finish(), want.Sum(nil)) || !h.budget.TryAcquire(free) {
			t.Errorf("with %d free frames the sum is wrong, or frames are kept", free)
		}
	}
}
