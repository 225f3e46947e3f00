package blobapi

import (
	"encoding/json"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/semaphore"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/cluster/failures"
	"weed/internal/http/httpx"
	"weed/internal/http/imaging"
	"weed/internal/http/unserved"
	"weed/internal/wire"
	"weed/replica"
	"weed/volume/internal/core"
	"weed/volume/internal/httperr"
)

// Config holds the settings of a Handler, and the limits on its memory.
type Config struct {
	URL                string // of this server
	FileSizeLimitBytes int64
	ReadRedirect       bool
	FixOrientation     bool
	// Proxy fetches the blobs of volumes that are not here. If it is nil, readers are redirected. It is not the client for other servers'
	// requests, because reads that wait for a holder must not take the connections that writes need.
	Proxy *client.Client

	Budget *httpx.Budget // for the bodies of uploads
	Images *imaging.Workers

	CodedBuffers *semaphore.Weighted // counts buffers of CodedBufferBytes, for blobs in shards

	// ConfirmColumn returns why an open column takes no put. It may ask the masters.
	ConfirmColumn func(*replica.Volume) error
}

// Masters is the contact of this server with the masters.
type Masters interface {
	// LastKey returns the highest key that masters give out, 0 if it is not known.
	LastKey() uint64
	// ReportReadOnly reports that a volume takes no puts, without waiting.
	ReportReadOnly(id blob.VolumeID)
	// AwaitKnown waits briefly until the leader knows that a volume takes no puts.
	AwaitKnown(id blob.VolumeID)
}

// A Healer repairs the damage that requests meet.
type Healer interface {
	// Heal repairs a damaged blob. It reports whether to read the blob again.
	Heal(v *replica.Volume, key blob.Key) bool
	// HealAfter repairs the cause of err, if that is damage. It reports whether to retry the operation.
	HealAfter(v *replica.Volume, p *blob.Path, err error) bool
	// DeleteLost deletes a blob that no copy has intact. For any other blob it returns damage.
	DeleteLost(v *replica.Volume, p *blob.Path, damage error) error
	// NoteFailedRead records damage that was not repaired.
	NoteFailedRead(v *replica.Volume, key blob.Key, replicated bool)
}

// A Handler serves the blobs of one volume server.
type Handler struct {
	cfg     Config
	node    *core.Node
	masters Masters
	healer  Healer
	metrics *Counters
	chunks  *chunkStore
	keys    diskLocks

	peerSpace peerSpace
}

// New returns a handler that counts its requests in metrics.
func New(cfg Config, node *core.Node, masters Masters, healer Healer, metrics *Counters) *Handler {
	return &Handler{cfg: cfg, node: node, masters: masters, healer: healer, metrics: metrics, chunks: &chunkStore{node, healer},
		peerSpace: peerSpace{asked: map[blob.VolumeID]spaceQuestion{}}}
}

func (s *Handler) fail(ctx *fasthttp.RequestCtx, err error) {
	// Another server tries the other copies, and counts the failure itself if its client gets it.
	row, kind := httperr.Table.Find(err), failures.Request{Role: wire.RoleVolume, Operation: httpx.Operation(ctx)}
	if !httpx.Trusted(ctx) && !s.node.Guard.NoteRefusal(ctx, kind, err) && httpx.IsFault(row.Status, err, httperr.Blameless) {
		s.node.Guard.NoteFailure(ctx, kind, row.Cause())
	}
	httpx.ErrorTable{httperr.ForClient(err)}.Fail(ctx, s.node.Log, err)
}

// IsBlob reports whether a path names a blob: it begins with a digit.
func IsBlob(path []byte) bool { return len(path) > 1 && path[1] >= '0' && path[1] <= '9' }

// Serve serves a request whose path names a blob.
func (s *Handler) Serve(ctx *fasthttp.RequestCtx, path []byte) {
	switch string(ctx.Method()) {
	case fasthttp.MethodGet, fasthttp.MethodHead:
		if s.serves(ctx, unserved.BlobGet) {
			s.get(ctx, path)
		}
		s.metrics.Get.count(ctx)
	case fasthttp.MethodPost, fasthttp.MethodPut:
		if s.serves(ctx, unserved.BlobPut) {
			s.put(ctx, path)
		}
		s.metrics.Put.count(ctx)
	case fasthttp.MethodDelete:
		if s.serves(ctx, unserved.BlobDelete) {
			s.delete(ctx, path)
		}
		s.metrics.Delete.count(ctx)
	default:
		AllowBlob(ctx)
	}
}

// serves refuses parameters that have a meaning elsewhere and none here.
func (s *Handler) serves(ctx *fasthttp.RequestCtx, what unserved.Request) bool {
	if len(ctx.URI().QueryString()) == 0 {
		return true
	}
	args := ctx.QueryArgs()
	err := unserved.Check(what, func(name string) (string, bool) { return string(args.Peek(name)), args.Has(name) }, nil)
	if err != nil {
		s.fail(ctx, err)
	}
	return err == nil
}

// AllowBlob lists the methods of blobs, in response to OPTIONS or to an unsupported method.
func AllowBlob(ctx *fasthttp.RequestCtx) {
	httpx.Allow(ctx, fasthttp.MethodGet, fasthttp.MethodPut, fasthttp.MethodPost, fasthttp.MethodDelete)
}

// answerJSON sends JSON that is already encoded. It indents the JSON if the client asks for that.
func answerJSON(ctx *fasthttp.RequestCtx, status int, text []byte) {
	if httpx.Pretty(ctx) {
		httpx.JSON(ctx, status, json.RawMessage(text))
		return
	}
	httpx.RawJSON(ctx, status, text)
}
