package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/wire"
)

const (
	// stallAfter is how long the put of a new blob may take at least, before the masters are asked about it, and asked again.
	stallAfter = 300 * time.Millisecond
	// stallTimeout bounds such a question. The leader may have to make a volume before it answers.
	stallTimeout = 2 * time.Second
)

var errStalled = fmt.Errorf("%w: a server of the volume does not respond", ErrUnavailable)

// UploadNew is UploadTo for a blob that may as well go under another fid: opts are those that fid was assigned with. It does not
// wait for a volume server that has failed if the masters know a better place. Then the error is ErrUnavailable, and the next
// Assign names that place. As after any ErrUnavailable, fid may hold the blob all the same.
func (c *Client) UploadNew(ctx context.Context, opts AssignOptions, host, fid string, b *Blob) (UploadResult, error) {
	res, taken, err := c.local.put(ctx, c, opts, host, fid, b)
	if !taken {
		var o *outgoing
		if o, err = c.uploadRequest(fid, b); err == nil {
			o.host = host
			err = c.sendNew(ctx, opts, fid, o, &res)
		}
	}
	if err != nil {
		return UploadResult{}, fmt.Errorf("upload %s: %w", fid, err)
	}
	return res, nil
}

// sendNew is send that gives up when the masters advise it.
func (c *Client) sendNew(ctx context.Context, opts AssignOptions, fid string, o *outgoing, res *UploadResult) error {
	o.header = append(o.header, Field{wire.HeaderWhileConnected, "1"})
	return c.unlessStalled(ctx, opts, o.host, fid, func(attempt context.Context) error { return c.send(attempt, o, res) })
}

// unlessStalled calls put with a context that ends when the masters advise to give up. A put that is only slow goes on.
func (c *Client) unlessStalled(ctx context.Context, opts AssignOptions, host, fid string, put func(context.Context) error) error {
	attempt, giveUp := context.WithCancel(ctx)
	defer giveUp()
	began := time.Now()
	watch := time.AfterFunc(c.putTime.patience(), func() {
		defer giveUp()
		for {
			wait := c.progress.untilStalled(host, fid, c.putTime.patience())
			if wait == 0 && c.goesElsewhere(attempt, opts, host, fid) {
				return
			}
			select {
			case <-time.After(cmp.Or(wait, stallAfter)):
			case <-attempt.Done():
				return
			}
		}
	})
	defer watch.Stop()
	err := put(attempt)
	switch {
	case err == nil:
		c.progress.note(host, fid)
		c.putTime.note(time.Since(began))
	case ctx.Err() != nil:
	case attempt.Err() != nil:
		return fmt.Errorf("%s: %w", host, errStalled)
	case errors.Is(err, ErrUnavailable):
		c.goesElsewhere(ctx, opts, host, fid) // so that the next assign knows of a server that is gone
	}
	return err
}

// goesElsewhere asks the masters whether to give up a put. Puts that wait for one volume share the question. Without an answer,
// as from masters of earlier versions, the put goes on.
func (c *Client) goesElsewhere(ctx context.Context, opts AssignOptions, host, fid string) bool {
	volume, _, _ := strings.Cut(fid, ",")
	opts.Count = 1 // so that there is a query
	path := wire.PathStalled + opts.query() + "&" + url.Values{"volumeId": {volume}, "server": {host}}.Encode()
	answer := c.stalls.DoChan(path, func() (any, error) {
		var s wire.Stalled
		err := c.postBriefly(c.root, path, &s)
		return s.Elsewhere, err
	})
	select {
	case a := <-answer:
		return a.Err == nil && a.Val.(bool)
	case <-ctx.Done():
		return false
	}
}

// abandon has the masters delete what a failed put may have left under fid, once its volume answers. This process may have
// ended by then.
func (c *Client) abandon(ctx context.Context, fid string, failure error) {
	var refusal *StatusError
	// A refused connection proves nothing: it may be the second one, after the server died with the first.
	if errors.As(failure, &refusal) && refusal.Status != fasthttp.StatusGatewayTimeout {
		return // nothing was stored
	}
	_ = c.postBriefly(ctx, wire.PathAbandon+"?fid="+url.QueryEscape(fid), nil) // at worst a blob stays that nobody knows
}

func (c *Client) postBriefly(ctx context.Context, path string, out any) error {
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	return c.callMaster(ctx, outgoing{method: fasthttp.MethodPost, path: path, idempotent: true}, out)
}
