package client

import (
	"context"
	"fmt"
	"net/http"
)

// Proxy sends a GET or HEAD of a blob to the copies of its volume in turn, and opens the first response that is final. It is for a volume
// server that lacks the volume: r is the request of that server's client, and r.Host is the server itself, which is never asked.
// vouches says that the caller has checked the client's token. Otherwise the request goes without the cluster's secret, and the copy checks it.
//
// Errors are those of Download. The caller closes the Download.
func (c *Client) Proxy(ctx context.Context, fid string, r *Request, vouches bool) (status int, d *Download, err error) {
	err = c.onReplicas(ctx, fid, true, func(host string, watched bool) error {
		if host == r.Host {
			return fmt.Errorf("%w: %s does not serve its copy", ErrUnavailable, host)
		}
		o := &outgoing{method: r.Method, host: host, path: r.Path, header: r.Header, idempotent: true, watched: watched, anonymous: !vouches}
		cn, err := c.start(ctx, o)
		if err != nil {
			return err
		}
		switch status = cn.head.StatusCode(); {
		case status == http.StatusMovedPermanently: // the volume has left that server too, so the masters are asked again
			return fmt.Errorf("%w: %s", ErrUnavailable, c.finishError(ctx, cn, o).Error())
		case status == http.StatusNotFound, status == http.StatusTooManyRequests, status >= http.StatusInternalServerError:
			return c.finishError(ctx, cn, o)
		}
		d, err = c.openResponse(ctx, cn, o, fid, r)
		return err
	})
	if err != nil {
		return 0, nil, fmt.Errorf("proxy %s: %w", fid, err)
	}
	return status, d, nil
}

// ForwardRead is Forward for a GET or HEAD of a blob, whose response may have any size. The caller closes the Download.
func (c *Client) ForwardRead(ctx context.Context, fid string, r *Request) (status int, d *Download, err error) {
	o := &outgoing{method: r.Method, host: r.Host, path: r.Path, header: r.Header, idempotent: true}
	cn, err := c.start(ctx, o)
	if err == nil {
		status = cn.head.StatusCode()
		d, err = c.openResponse(ctx, cn, o, fid, r)
	}
	if err != nil {
		return 0, nil, fmt.Errorf("forward the read of %s: %w", fid, err)
	}
	return status, d, nil
}

// openResponse is openBody that gives the headers to r.AnswerField.
func (c *Client) openResponse(ctx context.Context, cn *conn, o *outgoing, fid string, r *Request) (*Download, error) {
	// A response that openBody refuses must not leave its headers among the headers of the next copy.
	if _, err := cn.length(o.method); err == nil && r.AnswerField != nil {
		for name, value := range cn.head.All() {
			r.AnswerField(name, value)
		}
	}
	return c.openBody(ctx, cn, o, fid)
}
