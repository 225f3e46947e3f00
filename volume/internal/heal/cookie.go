package heal

import (
	"sync"
	"time"

	"weed/internal/blob"
	"weed/replica"
	"weed/storage"
	"weed/storage/record"
)

// cookieChecks bounds, per second, how often other servers are asked whether the cookie of a blob is right here: who
// guesses cookies gets no more work done than that.
const cookieChecks = 100

// allowance lets something happen so often per second, and so often at once after a pause.
type allowance struct {
	mu   sync.Mutex
	used time.Time // up to when it is used up
}

// take reports whether it may happen now.
func (a *allowance) take(perSecond int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	if a.used.Before(now.Add(-time.Second)) {
		a.used = now.Add(-time.Second)
	}
	next := a.used.Add(time.Second / time.Duration(perSecond))
	if next.After(now) {
		return false
	}
	a.used = next
	return true
}

// healCookie mends the record of a blob that has another cookie here than a client says, if it is the client's in
// another copy: no checksum covers the cookie, and nobody guesses one that differs by a bit.
func (h *Healer) healCookie(v *replica.Volume, p *blob.Path) bool {
	offset, _ := v.OffsetOf(p.Key)
	if cookie, live, err := v.CookieOf(p.Key); err != nil || !live || cookie == p.Cookie || !h.cookiePace.take(cookieChecks) {
		return false
	}
	end, err := h.node.SettledEnd(v)
	if err != nil || offset >= end {
		return false
	}
	for _, other := range h.node.OthersOf(v.ID()) {
		from := h.node.LogOf(other, v)
		var head [record.HeaderSize]byte
		err := from(head[:], offset)
		if got := record.ParseHeader(head[:]); err != nil || got.Key != p.Key || got.Cookie != p.Cookie {
			continue
		}
		mended, err := v.Mend(storage.Damage{Offset: offset}, end, from)
		if err == nil && mended.Changed == 0 {
			return true // another request was faster
		}
		h.scrub.NoteFound()
		if err != nil {
			h.node.Log.Error("the cookie of a blob is damaged, and is not mended", "volume", v.ID(), "offset", offset, "error", err)
			continue
		}
		h.scrub.NoteMended(v.ID(), offset)
		h.node.Log.Warn("a record with a damaged cookie was replaced by that of another copy", "volume", v.ID(), "offset", offset,
			"bytes", mended.Length, "from", other)
		return true
	}
	return false
}
