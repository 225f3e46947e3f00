package volume

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/iosched"
	"weed/replica/link"
	"weed/replication"
)

// slowCopies is a server whose disk gives a turn after a second. It notes what is sent.
type slowCopies struct {
	status replication.Status

	mu      sync.Mutex
	sent    []int64 // the offset or the length of each frame
	classes []iosched.Class
	warmTo  int64
	written int64
}

func (s *slowCopies) standing(blob.VolumeID) (replication.Status, bool) { return s.status, true }

func (s *slowCopies) turn(_ context.Context, _ blob.VolumeID, class iosched.Class, _ int) error {
	<-time.After(time.Second)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.classes = append(s.classes, class)
	return nil
}

func (s *slowCopies) warm(_ blob.VolumeID, offset, length int64, _ *replication.Origin) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.warmTo = offset + length
}

func (s *slowCopies) writeBack(_ blob.VolumeID, _, length int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.written += length
}

func (s *slowCopies) Send(_ replication.Server, frames ...link.Frame) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent = append(s.sent, (frames[0].Message.Offset+frames[0].Message.Length)>>20)
}

func (s *slowCopies) expect(t *testing.T, after time.Duration, want ...int64) {
	t.Helper()
	<-time.After(after)
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.sent, want) {
		t.Errorf("the frames at %v MiB were sent, want %v", s.sent, want)
	}
}

func startCatchUp(t *testing.T, role replication.Role, members ...replication.Server) (*catchUp, *slowCopies) {
	s := &slowCopies{status: replication.Status{Role: role, Config: replication.Config{Copies: 3, Members: members}}}
	c := &catchUp{Links: s, copies: s}
	go c.Run(t.Context())
	synctest.Wait()
	return c, s
}

func appendAt(mib int64) link.Frame {
	return link.Frame{Volume: 1, Message: replication.Message{Kind: replication.MsgAppend, Offset: mib << 20, Size: 1 << 20, Committed: 100 << 20}}
}

func TestNewCopyIsReadInTurns(t *testing.T) {
	for class, members := range map[iosched.Class][]replication.Server{iosched.Urgent: {"a"}, iosched.Repair: {"a", "b"}} {
		synctest.Test(t, func(t *testing.T) {
			c, s := startCatchUp(t, replication.Primary, members...)
			for _, mib := range []int64{1, 2, 1, 99} { // the protocol repeats a frame, and the last frame is near the end
				c.Send("new", appendAt(mib))
			}
			c.Send("a", appendAt(7))
			s.expect(t, 0, 7)
			s.expect(t, time.Minute, 7, 1, 2, 99)
			if !slices.Equal(s.classes, []iosched.Class{class}) || s.warmTo != 1<<20+int64(class.PieceBytes()) || c.open.Load() != 0 {
				t.Errorf("turns of %v have read up to %d, and %d queues are left", s.classes, s.warmTo, c.open.Load())
			}
		})
	}
}

func TestOnlyANewCopyHoldsItsAcknowledgements(t *testing.T) {
	for role, atOnce := range map[replication.Role][]int64{replication.Outside: {20}, replication.Follower: {20, 24}} {
		synctest.Test(t, func(t *testing.T) {
			c, s := startCatchUp(t, role, "a", "b")
			for _, mib := range []int64{20, 24} {
				c.Send("a", link.Frame{Volume: 1, Message: replication.Message{Kind: replication.MsgAck, Length: mib << 20}})
			}
			s.expect(t, 0, atOnce...)
			if s.expect(t, time.Minute, 20, 24); c.open.Load() != 0 {
				t.Error("an idle queue is left")
			}
		})
	}
}

func TestNewCopyIsWrittenBackPieceByPiece(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := startCatchUp(t, replication.Outside, "a", "b")
		for mib := range int64(6) {
			c.Send("a", link.Frame{Volume: 1, Message: replication.Message{Kind: replication.MsgReceived, Length: (20 + mib) << 20}})
		}
		s.expect(t, 0, 20, 21, 22, 23)
		if s.expect(t, time.Minute, 20, 21, 22, 23, 24, 25); s.written != 4<<20 {
			t.Errorf("%d bytes were written back, want one piece", s.written)
		}
	})
}
