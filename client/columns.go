package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/security/trust"
	"weed/internal/wire"
)

// fragmentBodyTimeout ends a response that stops in the middle. Its server has read the fragment from the disk before the response began.
const fragmentBodyTimeout = 5 * time.Second

// Columns makes the requests of weed's own servers for the fragments of stripes. No request for a fragment waits for a server that asks for
// patience, because the caller has another way: a writer has another set, and a reader has the other fragments.
type Columns struct{ c *Client }

// Columns returns the client's requests for fragments.
func (c *Client) Columns() Columns { return Columns{c} }

// Assign asks the masters for keys in a set. The assignment has no set if the caller is to write copies.
func (k Columns) Assign(ctx context.Context, request wire.AssignStripes) (a wire.StripeAssignment, err error) {
	o := outgoing{method: fasthttp.MethodPost, path: wire.PathStripeAssign, mime: "application/json", idempotent: true}
	if o.body, err = json.Marshal(request); err == nil {
		err = k.c.callMaster(ctx, o, &a)
	}
	if err == nil && a.Set != nil {
		err = k.c.acceptSet(a.Set, a.Set.First)
	}
	if err != nil {
		return wire.StripeAssignment{}, fmt.Errorf("assign stripes: %w", err)
	}
	return a, nil
}

// acceptSet checks what the masters say about the set of a column, and chooses the addresses.
func (c *Client) acceptSet(set *wire.SetLocation, column uint32) error {
	scheme := erasure.Scheme{Data: set.Data, Parity: set.Parity}
	if scheme.Check() != nil || len(set.Columns) != scheme.Shards() || column-set.First >= uint32(len(set.Columns)) {
		return fmt.Errorf("%w: the master has sent a malformed set for volume %d", ErrUnavailable, column)
	}
	for i := 0; c.cfg.UsePublicURLs && i < len(set.Columns); i++ {
		set.Columns[i].URL = set.Columns[i].PublicURL
	}
	return nil
}

// Locate returns the set of a column, or nil for an ordinary volume. It is cached like Lookup. Callers must not change the result.
func (k Columns) Locate(ctx context.Context, volume blob.VolumeID) (*wire.SetLocation, error) {
	e, err := k.c.locate(ctx, uint32(volume), k.c.cfg.LookupTTL)
	return e.set, err
}

// Relocate is Locate with a response that is at most a second old.
func (k Columns) Relocate(ctx context.Context, volume blob.VolumeID) (*wire.SetLocation, error) {
	e, err := k.c.locate(ctx, uint32(volume), lookupFreshness)
	return e.set, err
}

// LocateOpen asks the leader for the set of a column, without the cache. It returns nil unless that set takes stripes.
func (k Columns) LocateOpen(ctx context.Context, volume blob.VolumeID) (*wire.SetLocation, error) {
	var answer struct {
		Set *wire.SetLocation `json:"set"`
	}
	if err := k.c.askMaster(ctx, fmt.Sprintf("/dir/lookup?volumeId=%d&%s=true", volume, wire.ParamOpenSet), &answer); err != nil || answer.Set == nil {
		return nil, err
	}
	return answer.Set, k.c.acceptSet(answer.Set, uint32(volume))
}

// request addresses a fragment. A watched request fails for a column that is known not to respond.
func (k Columns) request(set *wire.SetLocation, method string, fid blob.FileID, watched bool) (*outgoing, error) {
	position := uint32(fid.Volume) - set.First
	if position >= uint32(len(set.Columns)) {
		return nil, invalid("volume %d is not in the set of volume %d", fid.Volume, set.First)
	}
	column, text := set.Columns[position], fid.String()
	if column.URL == "" {
		return nil, fmt.Errorf("%w: no server has volume %d", ErrUnavailable, fid.Volume)
	}
	if watched && k.c.isSilent(k.c.blobKey(column.URL)) {
		return nil, fmt.Errorf("%s: %w", column.URL, errSilent)
	}
	return &outgoing{method: method, host: column.URL, path: "/" + text, idempotent: true, fid: text, use: trust.Fragment, watched: watched,
		header: append(make([]Field, 0, 5), Field{wire.HeaderColumn, strconv.FormatUint(column.Epoch, 10)},
			Field{wire.HeaderSet, strconv.FormatUint(set.Set, 10)})}, nil
}

// Put stores a fragment with its header and further pairs. It succeeds only if the server reports the header's checksum.
func (k Columns) Put(ctx context.Context, set *wire.SetLocation, fid blob.FileID, h *stripe.Header, data []byte, pairs map[string]string) error {
	// A put finds out for itself: one late probe of a busy server must not turn stripes into copies.
	o, err := k.request(set, fasthttp.MethodPut, fid, false)
	if err != nil {
		return err
	}
	o.body = data
	o.header = append(o.header, Field{wire.HeaderWhileConnected, "1"}, Field{pairPrefix + stripe.Pair, h.Text(fid.Key)})
	if blocks := h.BlocksText(fid.Key); blocks != "" {
		o.header = append(o.header, Field{pairPrefix + stripe.BlocksPair, blocks})
	}
	for _, name := range sortedKeys(pairs) {
		o.header = append(o.header, Field{pairPrefix + name, pairs[name]})
	}
	var stored UploadResult
	if err := k.c.send(ctx, o, &stored); err != nil {
		return fmt.Errorf("upload %s: %w", fid, err)
	}
	sum, err := strconv.ParseUint(strings.Trim(stored.ETag, `"`), 16, 32)
	if want := h.Sums[uint32(fid.Volume)-set.First]; err != nil || uint32(sum) != want || stored.Size != int64(len(data)) {
		return fmt.Errorf("upload %s: %w: %s has stored %d bytes with the checksum %s instead of %d with %08x",
			fid, ErrUnavailable, o.host, stored.Size, stored.ETag, len(data), want)
	}
	return nil
}

// FragmentOptions says how a fragment is read. The zero value reads all of it.
type FragmentOptions struct {
	Range   string        // see DownloadOptions
	Timeout time.Duration // for the beginning of the response; 0 is Config.IOTimeout
	// Patient waits for a server that misses a probe, or pauses in its response. It is for a reader that has no other way.
	Patient bool
	// ByBlocks says that only the Range has to be verified, and not the whole fragment.
	ByBlocks bool
}

// Open reads a fragment from its column, and also returns the text of its stripe.Header. ErrNotFound says that this column lacks the key.
// set is nil if it is dissolved.
func (k Columns) Open(ctx context.Context, set *wire.SetLocation, fid blob.FileID, opts FragmentOptions) (d *Download, header string, err error) {
	d, texts, err := k.OpenWithPairs(ctx, set, fid, opts)
	return d, texts.Stripe, err
}

// OpenWithPairs is Open that also returns the checksums of the blocks.
func (k Columns) OpenWithPairs(ctx context.Context, set *wire.SetLocation, fid blob.FileID, opts FragmentOptions) (*Download, stripe.Texts, error) {
	d, texts, err := k.open(ctx, set, fid, opts)
	if err == nil {
		return d, texts, nil
	}
	// The column may have moved. The reader does not wait for the masters, which may have lost the same disk.
	if set != nil && ctx.Err() == nil {
		if _, fresh := k.c.lookups.get(set.First, k.c.clock.Now().Add(-lookupFreshness)); !fresh {
			k.c.startLookup(set.First)
		}
	}
	return nil, stripe.Texts{}, fmt.Errorf("download %s: %w", fid, err)
}

func (k Columns) open(ctx context.Context, set *wire.SetLocation, fid blob.FileID, opts FragmentOptions) (*Download, stripe.Texts, error) {
	if isOrdinary(set, fid.Volume) {
		return k.openOrdinary(ctx, fid, opts)
	}
	o, err := k.request(set, fasthttp.MethodGet, fid, !opts.Patient)
	if err != nil {
		return nil, stripe.Texts{}, err
	}
	o.use, o.timeout = trust.Read, opts.Timeout
	if opts.Range != "" {
		o.header = append(o.header, Field{fasthttp.HeaderRange, opts.Range})
		if opts.ByBlocks {
			o.header = append(o.header, Field{wire.HeaderBlocks, "1"})
		}
	}
	cn, err := k.c.start(ctx, o)
	if err != nil {
		return nil, stripe.Texts{}, err
	}
	return k.download(ctx, cn, o, opts)
}

// isOrdinary reports whether a volume is no column. set is from the lookup of any volume of that set.
func isOrdinary(set *wire.SetLocation, volume blob.VolumeID) bool {
	if set == nil {
		return true
	}
	position := uint32(volume) - set.First
	return position < uint32(len(set.Columns)) && set.Columns[position].Ordinary
}

// openOrdinary asks each copy of a former column once.
func (k Columns) openOrdinary(ctx context.Context, fid blob.FileID, opts FragmentOptions) (*Download, stripe.Texts, error) {
	locations, at, failure := k.c.lookup(ctx, uint32(fid.Volume))
	for _, l := range k.c.silentLast(k.c.order(locations)) {
		cn, o, err := k.c.get(ctx, l.URL, fid.String(), "", (&DownloadOptions{Range: opts.Range}).header(), !opts.Patient)
		if err == nil {
			return k.download(ctx, cn, o, opts)
		}
		if !errors.Is(failure, ErrLate) { // a late copy is worth another request
			failure = err
		}
	}
	k.c.lookups.forget(uint32(fid.Volume), at)
	return nil, stripe.Texts{}, failure
}

func (k Columns) download(ctx context.Context, cn *conn, o *outgoing, opts FragmentOptions) (*Download, stripe.Texts, error) {
	if opts.Patient {
		cn.setTimeout(k.c.cfg.IOTimeout)
	} else {
		cn.setTimeout(min(fragmentBodyTimeout, k.c.cfg.IOTimeout))
	}
	if status := cn.head.StatusCode(); status != http.StatusOK && status != http.StatusPartialContent {
		return nil, stripe.Texts{}, k.c.finishError(ctx, cn, o)
	}
	texts := stripe.Texts{Stripe: string(cn.head.Peek(stripe.Pair)), Blocks: string(cn.head.Peek(stripe.BlocksPair))}
	d, err := k.c.newDownload(ctx, cn, o, o.fid, true)
	return d, texts, err
}

// Suspect asks a column to repair a fragment.
func (k Columns) Suspect(ctx context.Context, set *wire.SetLocation, fid blob.FileID) error {
	if isOrdinary(set, fid.Volume) { // its copies or shards repair each other
		return nil
	}
	to, err := k.request(set, fasthttp.MethodPost, fid, true)
	if err != nil {
		return err
	}
	path := wire.PathColumnSuspect + "?fid=" + url.QueryEscape(to.fid)
	return k.c.callJSON(ctx, &outgoing{method: to.method, host: to.host, path: path, idempotent: true, watched: true}, nil)
}

// delete deletes one fragment.
func (k Columns) delete(ctx context.Context, set *wire.SetLocation, fid blob.FileID, response *deleted) error {
	o, err := k.request(set, fasthttp.MethodDelete, fid, true)
	if err != nil {
		return err
	}
	return k.c.callJSON(ctx, o, response)
}

// deleteTogether deletes fragments of one column with one request, and returns the sizes of those that it has deleted. It returns nothing
// for an ordinary volume, and after any failure: a single delete has the better error, and also works with 0.7.0.
func (k Columns) deleteTogether(ctx context.Context, volume blob.VolumeID, fids []string) (sizes map[string]int64) {
	set, err := k.forDelete(ctx, volume)
	if err != nil || isOrdinary(set, volume) {
		return nil
	}
	to, err := k.request(set, fasthttp.MethodPost, blob.FileID{Volume: volume}, true)
	if err != nil {
		return nil
	}
	path := fmt.Sprintf("%s?volumeId=%d&set=%d&epoch=%d&fids=%s", wire.PathColumnDelete, volume, set.Set, set.Columns[uint32(volume)-set.First].Epoch,
		url.QueryEscape(strings.Join(fids, ";")))
	if k.c.callJSON(ctx, &outgoing{method: to.method, host: to.host, path: path, idempotent: true, watched: true}, &sizes) != nil {
		return nil
	}
	return sizes
}

// forDelete is Locate with a fresh set, because a former holder that is cut off from the masters would confirm a deletion.
func (k Columns) forDelete(ctx context.Context, volume blob.VolumeID) (*wire.SetLocation, error) {
	set, err := k.Locate(ctx, volume)
	if set != nil {
		return k.Relocate(ctx, volume)
	}
	return nil, err
}
