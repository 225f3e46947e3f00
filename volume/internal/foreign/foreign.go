package foreign

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/storage"
	"weed/volume/internal/core"
)

// A volume that SeaweedFS has written is prepared before its log is copied. Its empty blobs get records in our format. It
// also takes what is newer in a copy that the other server has from SeaweedFS. Masters repeat their command until that is
// done.

// Preparations holds the running preparations, and the failed preparations whose error was not yet reported.
type Preparations struct {
	node  *core.Node
	ctx   context.Context // ends with the server
	group sync.WaitGroup
	open  sync.Map // *preparation by blob.VolumeID
}

// A Preparation is the work on one volume.
type Preparation struct {
	steps atomic.Int64
	done  chan struct{}
	err   error
	// reclaimed is the server whose orphan replica had nothing more to add at the time ended. Both are set before done is closed.
	reclaimed string
	ended     time.Time
}

// New returns an empty set. Start must be called before Prepare.
func New(node *core.Node) *Preparations { return &Preparations{node: node} }

// Start sets the context that ends all preparations.
func (ps *Preparations) Start(ctx context.Context) { ps.ctx = ctx }

// Wait returns when no preparation runs.
func (ps *Preparations) Wait() { ps.group.Wait() }

// Progress returns a number that grows while the preparation advances.
func (p *Preparation) Progress() int64 { return p.steps.Load() }

var errInPlace = fmt.Errorf(`%w: it is read where SeaweedFS left it, and is not copied: "weed takeover" says what can be done`, storage.ErrReadOnly)

// Prepare returns the work that must end before a volume is copied to a server, or with "" into a backup. It returns nil if
// the volume can be copied now. For compare see wire.ChangeCopies.
func (ps *Preparations) Prepare(v *replica.Volume, to replication.Server, compare bool) (*Preparation, error) {
	if err := v.CheckOrdinary(); err != nil {
		return nil, err
	}
	if !v.Foreign() && !compare {
		return nil, nil
	}
	if v.Foreign() && v.ReadOnly()&storage.CauseFiles != 0 {
		return nil, errInPlace
	}
	if found, ok := ps.open.Load(v.ID()); ok {
		p := found.(*Preparation)
		select {
		case <-p.done:
			ps.open.CompareAndDelete(v.ID(), p)
			return p, p.err
		default:
			return p, nil
		}
	}
	other, err := ps.unmergedCopy(v, to)
	switch {
	case err != nil, other == nil && !v.HasBareBlobs():
		return nil, err
	case !v.Leads():
		return nil, replication.ErrNotPrimary
	}
	return ps.begin(v, func(p *Preparation) error { return ps.extend(v, other, &p.steps) }), nil
}

// begin starts work on a volume, unless other work runs there. It returns the work that runs.
func (ps *Preparations) begin(v *replica.Volume, work func(*Preparation) error) *Preparation {
	p := &Preparation{done: make(chan struct{})}
	if first, running := ps.open.LoadOrStore(v.ID(), p); running {
		return first.(*Preparation)
	}
	ps.group.Go(func() {
		defer close(p.done)
		if p.err = work(p); p.err == nil && p.reclaimed == "" {
			ps.open.Delete(v.ID())
		}
		ps.node.Changed()
	})
	return p
}

// extend takes one step. The other copy may be nil. It is replaced only when a comparison finds nothing more to add: by then
// all members have what earlier comparisons added.
func (ps *Preparations) extend(v *replica.Volume, other *otherCopy, progress *atomic.Int64) (err error) {
	a, err := v.NewAdditions()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.Close()) }()
	if other != nil {
		listed, err := a.Merge(ps.ctx, other, progress)
		if err != nil {
			return fmt.Errorf("compare the copy on %s: %w", other.address, err)
		}
		if listed > 0 {
			ps.node.Log.Warn("only one copy from SeaweedFS has some blobs. They are kept, but may have been deleted and vacuumed in the other",
				"volume", v.ID(), "other", other.address, "blobs", listed, "list", blob.VolumeFileName(v.Collection(), v.ID())+storage.OneCopyExtension)
		}
		if a.Records == 0 {
			_, err = other.ask(fasthttp.MethodPost, "")
			return err
		}
	}
	ps.node.Log.Info("a volume from SeaweedFS gets records before it is copied", "volume", v.ID(), "records", a.Records)
	return ps.node.Store.Extend(v.ID(), a)
}

// ReadyForBackup returns an error until the log has all that a backup needs. The backup begins again then, with the new length.
func (ps *Preparations) ReadyForBackup(v *replica.Volume) error {
	if !v.HasBareBlobs() || !v.Leads() || v.ReadOnly()&storage.CauseDamaged != 0 {
		return nil
	}
	p, err := ps.Prepare(v, "", false)
	if p == nil {
		return err
	}
	if <-p.done; p.err != nil {
		return p.err
	}
	return core.ErrGeneration
}

// otherCopy is an unmerged copy or an orphan replica on another server. It implements storage.OtherCopy.
type otherCopy struct {
	of      *Preparations
	address string
	path    string
}

// unmergedCopy returns nil if the server has none.
func (ps *Preparations) unmergedCopy(v *replica.Volume, on replication.Server) (*otherCopy, error) {
	if on == "" || v.Placement().Copies() == 1 {
		return nil, nil
	}
	o := &otherCopy{ps, ps.node.AddressOf(on), wire.PathVolumeUnmerged + wire.CopyQuery(string(on), uint32(v.ID()))}
	_, err := o.Latest(math.MaxInt64 / 2)
	if errors.Is(err, client.ErrNotFound) {
		return nil, nil
	}
	return o, err
}

func (o *otherCopy) Latest(from int64) (page []storage.Latest, err error) {
	err = o.of.node.Client.GetJSON(o.of.ctx, o.address, fmt.Sprint(o.path, "&offset=", from), &page)
	return page, err
}

func (o *otherCopy) ReadAt(p []byte, offset int64) (int, error) {
	b, err := o.ask(fasthttp.MethodGet, fmt.Sprint("&offset=", offset, "&length=", len(p)))
	return copy(p, b), err
}

func (o *otherCopy) ask(method, query string) ([]byte, error) {
	status, body, err := o.of.node.Client.Forward(o.of.ctx, &client.Request{Method: method, Host: o.address, Path: o.path + query}, nil)
	if err == nil && status != fasthttp.StatusOK {
		return nil, fmt.Errorf("%s responds %d: %.200s", o.address, status, body)
	}
	return body, err
}
