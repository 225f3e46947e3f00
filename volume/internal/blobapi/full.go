package blobapi

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
)

// hasBegun reports whether a put counts as begun before its volume filled. It is called before the body is read.
func hasBegun(ctx *fasthttp.RequestCtx, v *replica.Volume) bool {
	h := &ctx.Request.Header
	if age := h.Peek(wire.HeaderPassedOn); len(age) > 0 { // another member has received the body, which may have taken long
		ms, err := strconv.ParseUint(string(age), 10, 32)
		return err == nil && v.WasOpen(time.Duration(ms)*time.Millisecond+httpx.Age(ctx))
	}
	// Our own writers of new blobs send this header. They go on with another volume, and so need not stretch this one.
	return len(h.Peek(wire.HeaderWhileConnected)) == 0 && v.WasOpen(httpx.Age(ctx))
}

// ageOf returns the value of wire.HeaderPassedOn for a request.
func ageOf(ctx *fasthttp.RequestCtx) string {
	return strconv.FormatInt(httpx.Age(ctx).Milliseconds(), 10)
}

const (
	// peerSpaceAge is how long the other members' responses about their space are used.
	peerSpaceAge     = 250 * time.Millisecond
	peerSpaceTimeout = time.Second
)

// peerSpace has the latest question to the other members of each volume.
type peerSpace struct {
	mu    sync.Mutex
	asked map[blob.VolumeID]spaceQuestion
}

type spaceQuestion struct {
	at      time.Time
	anyFull func() bool // asks once
}

// checkPeerSpace refuses a put into a full or coded volume if the disk of another copy is full. A follower refuses nothing, and the
// masters can't steer a replacement to another volume. So replacements would use up the space that this disk keeps for vacuums.
func (s *Handler) checkPeerSpace(v *replica.Volume) error {
	if _, coded := v.Coding(); !coded && v.WasOpen(0) || v.Member() == nil || !s.node.Leads(v.ID()) {
		return nil
	}
	id, p := v.ID(), &s.peerSpace
	isOld := func(_ blob.VolumeID, q spaceQuestion) bool { return time.Since(q.at) > peerSpaceAge }
	p.mu.Lock()
	q := p.asked[id]
	if isOld(id, q) {
		maps.DeleteFunc(p.asked, isOld)
		q = spaceQuestion{time.Now(), sync.OnceValue(func() bool { return s.anyPeerFull(id) })}
		p.asked[id] = q
	}
	p.mu.Unlock()
	if q.anyFull() {
		return fmt.Errorf("another copy of volume %d: %w", id, storage.ErrNoSpace)
	}
	return nil
}

// anyPeerFull asks the other members. A member that does not respond is left to the replication, which then fails the put.
func (s *Handler) anyPeerFull(id blob.VolumeID) bool {
	ctx, cancel := context.WithTimeout(context.Background(), peerSpaceTimeout)
	defer cancel()
	return slices.ContainsFunc(s.node.OthersOf(id), func(other string) bool {
		var status wire.ReplicationStatus
		return s.node.Client.GetJSON(ctx, other, fmt.Sprintf("%s?volumeId=%d", wire.PathReplicationStatus, id), &status) == nil && status.NoSpace
	})
}
