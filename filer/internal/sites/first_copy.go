package sites

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weed/filer/objects"
	"weed/internal/cluster/capacity"
)

// A first copy writes faster than erasure coding frees space, so the mirror's disks may be full for a while. That is no failure of a key.
var errFreeing = errors.New("the mirror's disks are nearly full, and space is being freed")

// freeingRest is for how long a sender begins no message after errFreeing. The mirror would read the contents only to refuse them.
const freeingRest = 2 * time.Second

func (h *home) isResting() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.Now().Before(h.restUntil)
}

// awaitedBytes returns what the first copy of a mirror still has to bring, as far as its home has told.
func (b *bucket) awaitedBytes(ctx context.Context, site objects.Site) uint64 {
	if site.Role != objects.Mirror {
		return 0
	}
	n, _ := b.notes(ctx, site.Term) // the caller reads them too, and reports the error
	if l, _ := get[lag](n, noteHeard); !l.Copied {
		return uint64(max(l.Bytes, 0))
	}
	return 0
}

// shortage returns a sentence if the first copies can't fit, and a mirror with this lag is among them. The copies go on while there is space.
func (f *asideFigure) shortage(l lag) string {
	d := capacity.Demand{NeedBytes: f.Awaited, UsableBytes: f.Usable}
	if l.Copied || l.Bytes == 0 || !d.IsHopeless() {
		return ""
	}
	return fmt.Sprintf("the first copy does not fit into the mirror's disks: %s. Add disks there", d)
}
