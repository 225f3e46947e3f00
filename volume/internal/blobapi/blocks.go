package blobapi

import (
	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/erasure/stripe"
	"weed/internal/http/httprange"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
)

// rangeByBlocks returns the Range of a request for a fragment, if only that range has to be verified. With a query or an If-Range,
// the response may have other bytes.
func rangeByBlocks(ctx *fasthttp.RequestCtx) []byte {
	h := &ctx.Request.Header
	if !isFragment(ctx) || len(h.Peek(wire.HeaderBlocks)) == 0 || len(ctx.URI().QueryString())+len(h.PeekCanonical(headerIfRange)) > 0 {
		return nil
	}
	return h.PeekCanonical(headerRange)
}

// open opens a large blob, and verifies at least the bytes that the response has.
func (r *reader) open(v *replica.Volume, fid blob.FileID) (*storage.Blob, error) {
	if len(r.blocks) == 0 {
		return v.Open(fid.Key, fid.Cookie)
	}
	return v.OpenPart(fid.Key, fid.Cookie, func(b *storage.Blob) (storage.Part, bool) {
		ranges, _ := httprange.Parse(r.blocks, b.DataSize()) // send responds to a wrong range
		h, err := stripe.TextsIn(b.Pairs).Parse(fid.Key)
		if err != nil || len(ranges) != 1 || fid.Volume-h.First >= blob.VolumeID(h.Shards()) {
			return storage.Part{}, false
		}
		position, w := int(fid.Volume-h.First), h.Around(int(ranges[0].Start), int(ranges[0].Length))
		if !h.Verifies(w) || h.Sums[position] != b.Checksum || int64(h.FragmentBytes(position)) != b.DataSize() {
			return storage.Part{}, false
		}
		return storage.Part{Offset: int64(w.From), Length: int64(h.StoredBytes(position, w)),
			SumBefore: h.SumBefore(position, w.From), SumAfter: h.SumBefore(position, w.To)}, true
	})
}
