package volume

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/storage"
)

// A volume that SeaweedFS has written is prepared before its log is copied. Its empty blobs get records of our form, and it takes
// what is newer in a copy that the other server has from SeaweedFS. Masters repeat their order until that is done.

// preparations are those that run, or have failed and were not asked for since.
type preparations struct {
	ctx   context.Context // ends with the server
	group sync.WaitGroup
	open  sync.Map // *preparation by blob.VolumeID
}

type preparation struct {
	progress atomic.Int64
	done     chan struct{}
	err      error
}

var errInPlace = fmt.Errorf(`%w: it is read where SeaweedFS left it, and is not copied: "weed takeover" says what can be done`, storage.ErrReadOnly)

// prepare returns what must end before a volume is copied to a server, or with "" into a backup. That is nil if it can be copied now.
// compare is that of wire.ChangeCopies.
func (s *Server) prepare(v *replica.Volume, to replication.Server, compare bool) (*preparation, error) {
	if !v.Foreign() && !compare {
		return nil, nil
	}
	if v.Foreign() && v.ReadOnly()&storage.CauseFiles != 0 {
		return nil, errInPlace
	}
	if found, ok := s.preparations.open.Load(v.ID()); ok {
		p := found.(*preparation)
		select {
		case <-p.done:
			s.preparations.open.CompareAndDelete(v.ID(), p)
			return p, p.err
		default:
			return p, nil
		}
	}
	other, err := s.unmergedCopy(v, to)
	switch {
	case err != nil, other == nil && !v.HasBareBlobs():
		return nil, err
	case !v.Leads():
		return nil, replication.ErrNotPrimary
	}
	p := &preparation{done: make(chan struct{})}
	if first, running := s.preparations.open.LoadOrStore(v.ID(), p); running {
		return first.(*preparation), nil
	}
	s.preparations.group.Go(func() {
		defer close(p.done)
		if p.err = s.extend(v, other, &p.progress); p.err == nil {
			s.preparations.open.Delete(v.ID())
		}
		s.beat.kick()
	})
	return p, nil
}

// extend takes one step. The other copy, which may be nil, gives way only when a comparison finds nothing to add any more: what an
// earlier one has added is on all members then.
func (s *Server) extend(v *replica.Volume, other *otherCopy, progress *atomic.Int64) (err error) {
	a, err := v.NewAdditions()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	if other != nil {
		listed, err := a.Merge(s.preparations.ctx, other, progress)
		if err != nil {
			return fmt.Errorf("compare the copy on %s: %w", other.address, err)
		}
		if listed > 0 {
			s.cfg.Logger.Warn("only one copy from SeaweedFS has some blobs. They are kept, but may have been deleted and vacuumed in the other",
				"volume", v.ID(), "other", other.address, "blobs", listed, "list", blob.VolumeFileName(v.Collection(), v.ID())+storage.OneCopyExtension)
		}
		if a.Records == 0 {
			_, err = other.ask(fasthttp.MethodPost, "")
			return err
		}
	}
	s.cfg.Logger.Info("a volume from SeaweedFS gets records before it is copied", "volume", v.ID(), "records", a.Records)
	return s.store.Extend(v.ID(), a)
}

// otherCopy is an Unmerged one on another server. It is a storage.OtherCopy.
type otherCopy struct {
	s       *Server
	address string
	path    string
}

// unmergedCopy returns nil if the server has none.
func (s *Server) unmergedCopy(v *replica.Volume, on replication.Server) (*otherCopy, error) {
	if on == "" || v.Placement().Copies() == 1 {
		return nil, nil
	}
	o := &otherCopy{s, s.addressOf(on), fmt.Sprintf("%s?volumeId=%d", wire.PathVolumeUnmerged, v.ID())}
	_, err := o.Latest(math.MaxInt64 / 2)
	if errors.Is(err, client.ErrNotFound) {
		return nil, nil
	}
	return o, err
}

func (o *otherCopy) Latest(from int64) (page []storage.Latest, err error) {
	err = o.s.client.GetJSON(o.s.preparations.ctx, o.address, fmt.Sprint(o.path, "&offset=", from), &page)
	return page, err
}

func (o *otherCopy) ReadAt(p []byte, offset int64) (int, error) {
	b, err := o.ask(fasthttp.MethodGet, fmt.Sprint("&offset=", offset, "&length=", len(p)))
	return copy(p, b), err
}

func (o *otherCopy) ask(method, query string) ([]byte, error) {
	status, body, err := o.s.client.Forward(o.s.preparations.ctx, &client.Request{Method: method, Host: o.address, Path: o.path + query}, nil)
	if err == nil && status != fasthttp.StatusOK {
		return nil, fmt.Errorf("%s answers %d: %.200s", o.address, status, body)
	}
	return body, err
}

// latestPage is how many records one answer describes. Each may cost a seek.
const latestPage = 1000

// serveUnmerged is the other side: see wire.PathVolumeUnmerged.
func (s *Server) serveUnmerged(ctx *fasthttp.RequestCtx) {
	if err := s.answerUnmerged(ctx, ctx.QueryArgs()); err != nil {
		s.fail(ctx, err)
	}
}

func (s *Server) answerUnmerged(ctx *fasthttp.RequestCtx, args *fasthttp.Args) error {
	v, err := s.queriedVolume(args)
	switch {
	case err != nil:
		return err
	case !v.Unmerged():
		return storage.ErrNotFound
	case ctx.IsPost():
		defer s.beat.kick()
		return s.store.Yield(v.ID())
	}
	offset, err := unsigned(args, "offset", math.MaxInt64/2)
	if err != nil {
		return err
	}
	if !args.Has("length") {
		var page []storage.Latest
		err = v.Latest(offset, func(l storage.Latest) bool {
			page = append(page, l)
			return len(page) < latestPage
		})
		httpx.JSON(ctx, fasthttp.StatusOK, page)
		return err
	}
	length, err := unsigned(args, "length", wire.MaxLogBytes)
	if err != nil {
		return err
	}
	b := make([]byte, length)
	if _, err = v.ReadFile(offset, b); err == nil {
		ctx.Response.SetBodyRaw(b)
	}
	return err
}

// readyForBackup returns an error until the log has all that a backup needs. The backup begins again then, with the new length.
func (s *Server) readyForBackup(v *replica.Volume) error {
	if !v.HasBareBlobs() || !v.Leads() || v.ReadOnly()&storage.CauseDamaged != 0 {
		return nil
	}
	p, err := s.prepare(v, "", false)
	if p == nil {
		return err
	}
	if <-p.done; p.err != nil {
		return p.err
	}
	return errGeneration
}
