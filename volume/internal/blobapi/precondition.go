package blobapi

import (
	"errors"
	"sync"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/httprange"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/httperr"
)

// keyLocks make the look at a blob, and the write that depends on it, one step: a write with a condition holds
// the lock of its key alone, the others share it. Keys share locks, which costs a little waiting now and then.
type keyLocks [256]sync.RWMutex

func (l *keyLocks) of(id blob.VolumeID, key blob.Key) *sync.RWMutex {
	const golden = 0x9e3779b97f4a7c15 // spreads neighbours (Knuth, The Art of Computer Programming, 6.4)
	return &l[(uint64(key)+uint64(id)<<32)*golden>>56]
}

// write carries out a put or delete of a key if its conditions hold, and is ErrPrecondition if not; wanted is nil where
// there are none. do must not wait for another write to this server.
func (s *Handler) write(wanted *wanted, v *replica.Volume, p *blob.Path, do func() error) error {
	lock := s.keys.of(p.Volume, p.Key)
	if wanted == nil {
		lock.RLock()
		defer lock.RUnlock()
		return s.doHealed(v, p, do)
	}
	lock.Lock()
	defer lock.Unlock()
	err := s.node.Current(s.node.Store.Member(p.Volume), v, p.Key)
	if err == nil {
		err = wanted.check(v, p)
	}
	if err != nil {
		return err
	}
	return s.doHealed(v, p, do)
}

// doHealed runs an operation on a blob. If it fails for damage that can be repaired, it runs once more.
func (s *Handler) doHealed(v *replica.Volume, p *blob.Path, do func() error) error {
	err := do()
	if s.healer.HealAfter(v, p, err) {
		err = do()
	}
	return err
}

// wanted is what a write wants the blob that is there to be like.
type wanted struct {
	method     string
	conditions httprange.Conditions
}

// wantedBy gathers the conditional fields that count for a write; nil when there are none, the common case.
func wantedBy(ctx *fasthttp.RequestCtx) *wanted {
	h := &ctx.Request.Header
	c := httprange.Conditions{
		IfMatch:           peekTags(h, headerIfMatch),
		IfNoneMatch:       peekTags(h, headerIfNoneMatch),
		IfUnmodifiedSince: h.PeekCanonical(headerIfUnmodifiedSince),
	}
	if len(c.IfMatch)+len(c.IfNoneMatch)+len(c.IfUnmodifiedSince) == 0 {
		return nil
	}
	return &wanted{method: string(ctx.Method()), conditions: c}
}

// check compares the conditions, if there are any, with the blob that is there now. A blob with another cookie is none,
// to this client.
func (w *wanted) check(v *replica.Volume, p *blob.Path) error {
	if w == nil {
		return nil
	}
	etag, modified := "", int64(0)
	switch b, err := v.Open(p.Key, p.Cookie); {
	case err == nil:
		etag, modified = string(appendETag(nil, b.Checksum)), b.LastModified
	case !errors.Is(err, storage.ErrNotFound):
		return err
	}
	if httprange.Evaluate(w.method, w.conditions, etag, modified) == httprange.PreconditionFailed {
		return httperr.ErrPrecondition
	}
	return nil
}
