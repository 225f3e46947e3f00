package sites

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/filer/objects"
	"weed/internal/wire"
)

// newFirstCopy returns a home with 1,000 bytes, and its sender. The mirror follows, and all keys are marked.
func newFirstCopy(t *testing.T) (a, b *node, s *sender, now *time.Time) {
	a, b = newPair(t, objects.Bucket{})
	a.disk.ChunkBytes, b.disk.ChunkBytes = 1<<10, 1<<10
	now = new(time.Now())
	a.Now = func() time.Time { return *now }
	for i := range 10 {
		must(a.put(fmt.Sprint("k", i), fmt.Sprintf("%100d", i), objects.Object{}))
	}
	a.order(wire.SiteOrder{Do: wire.SiteMirror, Site: "b", Bucket: photos})
	for s = a.restart(); s.session == nil; {
		if err := s.review(); err != nil && !errors.Is(err, errAgain) {
			t.Fatal(err)
		}
	}
	must(s.session.search(ctx))
	return a, b, s, now
}

func TestFirstCopyWaitsWhileTheMirrorFreesSpace(t *testing.T) {
	a, b, s, now := newFirstCopy(t)
	b.refusal = client.ErrSlowDown
	for range 20 {
		s.send(1)
		if marks := must(s.claim(ctx, &pass{})); len(marks) > 0 {
			t.Fatalf("%v are sent again at once, after %+v", marks, s.failing[marks[0].Key])
		}
		*now = now.Add(freeingRest)
	}
	if len(s.failing) > 0 || len(b.versions()) > 0 {
		t.Fatalf("the keys %v fail, and the mirror has %d", s.failingKeys(), len(b.versions()))
	}
	b.refusal = nil
	s.send(1)
	wantEqual(t, a, b)
}

func withUsableBytes(bytes uint64) wire.Overview {
	o := withFreeBytes(bytes)
	o.Space = &wire.Space{UsableBytes: bytes}
	return o
}

func TestFirstCopySaysWhatIsMissing(t *testing.T) {
	a, b, s, _ := newFirstCopy(t)
	must(0, s.review()) // the mirror hears of the marks
	b.cluster = withUsableBytes(400)
	b.patrolOnce()
	const missing = "so 600 B are missing"
	if wantError(t, s.review(), missing); !strings.Contains(b.link().Problem, missing) {
		t.Errorf("the mirror has %+v", b.link())
	}
	b.cluster = withUsableBytes(1000)
	if b.patrolOnce(); s.review() != nil || b.link().Problem != "" {
		t.Errorf("with more disks, the mirror has %+v", b.link())
	}
	s.send(1)
	wantEqual(t, a, b)
}
