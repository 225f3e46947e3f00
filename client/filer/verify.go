package filer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"weed/client"
	"weed/internal/wire"
)

// VerifyEvent is what Verify tells at a time: one of its fields is set.
type VerifyEvent = wire.VerifyEvent

// VerifyProgress says how far Verify is.
type VerifyProgress = wire.VerifyProgress

// DanglingFile is a file that misses chunks.
type DanglingFile = wire.DanglingFile

// LeakedChunk is a chunk that nothing refers to.
type LeakedChunk = wire.LeakedChunk

// VerifyResult is what Verify has found, and done.
type VerifyResult = wire.VerifyResult

// VerifyOptions say what Verify does.
type VerifyOptions struct {
	// Grace is the age below which a chunk that nothing refers to is left alone, in whole seconds, by the clocks of the
	// volume servers.
	Grace time.Duration
	// Fix has chunks that nothing refers to deleted, if all could be looked at.
	Fix bool
	// MaxDelete lets Fix delete up to so many chunks, even if they are more than a twentieth of the filer's. Otherwise Fix deletes none
	// of so many: see VerifyResult.Unconfirmed.
	MaxDelete int64
	// MoveDangling moves files that miss chunks aside, below /lost+found. It goes with Fix.
	MoveDangling bool
	// Unreadable has file ids of damaged blobs, with spaces between them. The files that use these blobs are reported as dangling. It does
	// not go with Fix, and filers before 0.5.0 ignore it. It takes up to 100,000 ids, and a filer of 0.5.0 refuses more than about 250.
	Unreadable string
	// Indexes asks only the indexes of sound volumes, which is much quicker: see VerifyResult.Indexed. It has no effect with Fix or
	// Unreadable, in a store that has lost files, and on filers up to 0.6.0.
	Indexes bool
}

// Verify has the filer compare its tree with the blobs on the volume servers, and calls event with what it tells, as it
// goes on, until that fails; nil is for nobody. What is wrong is no error but in the result: see VerifyResult.Clean.
// Errors: that of event, a *client.StatusError with 409 while somebody else verifies, client.ErrUnavailable when the filer
// does not tell the end.
func (c *Client) Verify(ctx context.Context, opts VerifyOptions, event func(*VerifyEvent) error) (VerifyResult, error) {
	q := url.Values{"graceSeconds": {strconv.FormatInt(int64((opts.Grace+time.Second-1)/time.Second), 10)}}
	if opts.Fix {
		q.Set("fix", "true")
	}
	if opts.MaxDelete > 0 {
		q.Set("maxDelete", strconv.FormatInt(opts.MaxDelete, 10))
	}
	if opts.Indexes {
		q.Set("indexes", "true")
	}
	if opts.MoveDangling {
		q.Set("moveDangling", "true")
	}
	answer, err := c.sendVerify(ctx, q, opts.Unreadable)
	if err != nil {
		return VerifyResult{}, err
	}
	defer answer.Body.Close()
	for lines := json.NewDecoder(answer.Body); ; {
		var e VerifyEvent
		if err := lines.Decode(&e); err != nil {
			if ctx.Err() != nil {
				return VerifyResult{}, ctx.Err()
			}
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return VerifyResult{}, fmt.Errorf("%w: %s was interrupted: %w", client.ErrUnavailable, c.address, err)
		}
		if e.Result != nil {
			return *e.Result, nil
		}
		if event != nil {
			if err := event(&e); err != nil {
				return VerifyResult{}, err
			}
		}
	}
}

// maxUnreadableInURL keeps a request within the 8 KiB that proxies allow for a URL.
const maxUnreadableInURL = 7500

func (c *Client) sendVerify(ctx context.Context, q url.Values, unreadable string) (*http.Response, error) {
	r := request{method: http.MethodPost, path: wire.PathFilerVerify, query: q}
	if len(unreadable) <= maxUnreadableInURL {
		if unreadable != "" {
			q.Set("unreadable", unreadable)
		}
		return c.send(ctx, r)
	}
	q.Set("unreadable", wire.UnreadableInBody)
	r.body, r.size = strings.NewReader(unreadable), int64(len(unreadable))
	answer, err := c.send(ctx, r)
	if !needsKey(err) {
		return answer, err
	}
	r.body = strings.NewReader(unreadable)
	return c.send(ctx, r)
}
