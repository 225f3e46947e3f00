package filer

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"weed/client"
	"weed/internal/wire"
)

// Keys returns a page of the keys of a bucket that have a prefix, from one on. Unlike List it has those that are no paths.
func (c *Client) Keys(ctx context.Context, bucket, prefix, from string) (page wire.Keys, err error) {
	query := url.Values{"bucket": {bucket}, "prefix": {prefix}, "from": {from}}
	_, err = c.call(ctx, request{method: http.MethodGet, path: wire.PathKeys, query: query}, &page)
	return page, err
}

// BucketSize returns the objects and bytes of a bucket. If its store keeps no count, the filer lists up to a million objects.
func (c *Client) BucketSize(ctx context.Context, bucket string) (sum wire.BucketSize, err error) {
	_, err = c.call(ctx, request{method: http.MethodGet, path: wire.PathBucketSize, query: url.Values{"bucket": {bucket}}}, &sum)
	return sum, err
}

// Unlisted returns the old versions and open uploads of a bucket's keys with a prefix. The filer lists up to a million of each.
func (c *Client) Unlisted(ctx context.Context, bucket, prefix string) (sum wire.UnlistedCount, err error) {
	_, err = c.call(ctx, request{method: http.MethodGet, path: wire.PathUnlisted, query: url.Values{"bucket": {bucket}, "prefix": {prefix}}}, &sum)
	return sum, err
}

// A Target is a file by its Path, or else an object by Bucket and Key.
type Target struct{ Path, Bucket, Key string }

func (t Target) get() request {
	if t.Path != "" {
		return request{method: http.MethodGet, path: t.Path, query: url.Values{}}
	}
	return request{method: http.MethodGet, path: wire.PathObject, query: url.Values{"bucket": {t.Bucket}, "key": {t.Key}}}
}

// StatTarget is Stat for a Target.
func (c *Client) StatTarget(ctx context.Context, t Target) (e Entry, err error) {
	q := t.get()
	q.query.Set("metadata", "true")
	_, err = c.call(ctx, q, &e)
	return e, err
}

// Content is a filer's answer with a whole file, or with a range of it.
type Content struct {
	io.ReadCloser
	Status int // 200 or 206
	Header http.Header
	Size   int64 // bytes that will be read, -1 when the filer does not tell
}

// Open is Get for a proxy: it passes the values of Range and If-Range on, unless they are "". The caller closes what it returns.
func (c *Client) Open(ctx context.Context, t Target, ranges, ifRange string) (*Content, error) {
	q := t.get()
	q.header = http.Header{}
	for name, value := range map[string]string{"Range": ranges, "If-Range": ifRange} {
		if value != "" {
			q.header.Set(name, value)
		}
	}
	answer, err := c.send(ctx, q)
	if err != nil {
		return nil, err
	}
	if answer.Header.Get("Accept-Ranges") == "" {
		_ = answer.Body.Close() // there is a better complaint
		return nil, fmt.Errorf("%w: %s is a directory", client.ErrInvalid, t.Path)
	}
	return &Content{answer.Body, answer.StatusCode, answer.Header, answer.ContentLength}, nil
}
