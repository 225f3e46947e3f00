package blobapi

import (
	"errors"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httprange"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/httperr"
)

// keyLocks make the check of a condition and its write atomic. A conditional write locks its key exclusively, and other writes share the
// lock. Several keys map to one lock, which costs a short wait now and then.
type keyLocks [256]sync.RWMutex

func (l *keyLocks) of(id blob.VolumeID, key blob.Key) *sync.RWMutex {
	const golden = 0x9e3779b97f4a7c15 // spreads neighbours (Knuth, The Art of Computer Programming, 6.4)
	return &l[(uint64(key)+uint64(id)<<32)*golden>>56]
}

// diskLocks has the keyLocks of each directory, so that a write which is stuck in one disk holds no lock of another disk.
type diskLocks struct {
	all atomic.Pointer[map[string]*keyLocks] // replaced, and never changed
}

func (d *diskLocks) in(dir string) *keyLocks {
	for {
		old := d.all.Load()
		if old != nil && (*old)[dir] != nil {
			return (*old)[dir]
		}
		next := map[string]*keyLocks{dir: new(keyLocks)}
		if old != nil {
			maps.Copy(next, *old)
		}
		d.all.CompareAndSwap(old, &next)
	}
}

// write runs a put or delete if its conditions hold, and returns ErrPrecondition otherwise. wanted is nil without conditions. do must not
// wait for another write to this server.
func (s *Handler) write(wanted *wanted, v *replica.Volume, p *blob.Path, do func() error) error {
	lock := s.keys.in(v.Directory()).of(p.Volume, p.Key)
	if wanted == nil {
		lock.RLock()
		defer lock.RUnlock()
		return s.doHealed(v, p, do)
	}
	lock.Lock()
	defer lock.Unlock()
	err := s.node.Current(v.Member(), v, p.Key)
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

// wanted holds the conditions of a write.
type wanted struct {
	method     string
	conditions httprange.Conditions
}

// wantedBy collects the conditional headers that apply to a write. It returns nil if there are none, which is the common case.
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

// check compares the conditions, if there are any, with the current blob. A blob with another cookie counts as missing.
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
