// Package remote is how a tool with the secret of a cluster reaches its masters, its servers and its metadata stores.
package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"weed/client"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	// Patience is how long a run waits for a server that has failed, or for its successor.
	Patience = time.Minute
	// RetryPause is the time between two tries.
	RetryPause = 100 * time.Millisecond

	idleConnections = 256 // to one server: as many as the most workers of a tool
)

// Cluster is a running cluster.
type Cluster struct {
	Client *client.Client
	Secret *secret.Secret // nil if the tool has none
	http   http.Client    // for filers, and for requests with long bodies
}

// Connect makes no connection yet. The caller must call Close.
func Connect(cfg client.Config) (*Cluster, error) {
	masters, err := client.New(cfg)
	if err != nil {
		return nil, err
	}
	c := &Cluster{Client: masters}
	if cfg.Trust != nil {
		c.Secret = cfg.Trust.Secret()
	}
	c.http.Transport = &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return cfg.Trust.Dial(ctx, &net.Dialer{Timeout: 3 * time.Second}, address, trust.HTTP)
		},
		MaxIdleConnsPerHost: idleConnections, IdleConnTimeout: 10 * time.Second, DisableCompression: true,
	}
	return c, nil
}

// Close closes the connections.
func (c *Cluster) Close() error {
	c.http.CloseIdleConnections()
	return c.Client.Close()
}

// Request is one exchange with a server.
type Request struct {
	Method, Server, Path string
	Query                url.Values
	Body                 io.Reader
	Bytes                int64 // of the body
}

// Send passes the body of a successful response to read, which may be nil. Errors: client.ErrUnavailable, a *client.StatusError.
func (c *Cluster) Send(ctx context.Context, q Request, read func(io.Reader) error) error {
	where := url.URL{Scheme: "http", Host: q.Server, Path: q.Path, RawQuery: q.Query.Encode()}
	r, err := http.NewRequestWithContext(ctx, q.Method, where.String(), q.Body)
	if err != nil {
		return err
	}
	r.ContentLength = q.Bytes
	r.Header.Set(wire.HeaderForFiler, "1")
	response, err := c.http.Do(r)
	if err == nil {
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			var said struct{ Error string }
			_ = json.NewDecoder(io.LimitReader(response.Body, 64<<10)).Decode(&said) // the status may have to do
			return &client.StatusError{Status: response.StatusCode, Message: cmp.Or(said.Error, response.Status), URL: q.Server,
				Kind: wire.Refusal(response.Header.Get(wire.HeaderRefusal))}
		}
		if read != nil {
			err = read(response.Body)
		}
	}
	if wrapped := new(url.Error); errors.As(err, &wrapped) {
		err = wrapped.Err
	}
	if err != nil {
		return fmt.Errorf("%w: %s: %w", client.ErrUnavailable, q.Server, err)
	}
	return nil
}

// StatusOf returns the status of a refusal, and 0 for other errors.
func StatusOf(err error) int {
	if refusal := new(client.StatusError); errors.As(err, &refusal) {
		return refusal.Status
	}
	return 0
}

// IsDenied reports whether a server wants another login.
func IsDenied(err error) bool {
	return StatusOf(err) == http.StatusUnauthorized || StatusOf(err) == http.StatusForbidden
}

// IsPassing reports whether a later try may succeed.
func IsPassing(err error) bool {
	return errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrCompacted) || StatusOf(err) == http.StatusServiceUnavailable
}

// Persist repeats try while its failure may pass, for up to a time after the first failure.
func Persist(ctx context.Context, limit time.Duration, try func() error) error {
	var first time.Time
	for {
		err := try()
		if first.IsZero() {
			first = time.Now()
		}
		if !IsPassing(err) || time.Since(first) > limit {
			return err
		}
		if !pause.For(ctx, RetryPause) {
			return ctx.Err()
		}
	}
}
