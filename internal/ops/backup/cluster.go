// Package backup copies a whole running cluster into a target, and restores it from there. docs/design/backup.md says why a point is one moment.
// Package repo has the format.
package backup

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
	"sync"
	"time"

	"weed/client"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	// patience is how long a run waits for a server that has failed, or for its successor.
	patience   = time.Minute
	retryPause = 100 * time.Millisecond
)

// Cluster is a running cluster.
type Cluster struct {
	client *client.Client
	secret *secret.Secret // nil if the tool has none
	http   http.Client    // for filers, and for requests with long bodies
}

// Connect makes no connection yet. The caller must call Close.
func Connect(cfg client.Config) (*Cluster, error) {
	masters, err := client.New(cfg)
	if err != nil {
		return nil, err
	}
	c := &Cluster{client: masters}
	if cfg.Trust != nil {
		c.secret = cfg.Trust.Secret()
	}
	c.http.Transport = &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return cfg.Trust.Dial(ctx, &net.Dialer{Timeout: 3 * time.Second}, address, trust.HTTP)
		},
		MaxIdleConnsPerHost: partWorkers, IdleConnTimeout: 10 * time.Second, DisableCompression: true,
	}
	return c, nil
}

// Close closes the connections.
func (c *Cluster) Close() error {
	c.http.CloseIdleConnections()
	return c.client.Close()
}

// request is one exchange with a server.
type request struct {
	method, server, path string
	query                url.Values
	body                 io.Reader
	bytes                int64 // of the body
}

// send passes the body of a successful response to read, which may be nil. Errors: client.ErrUnavailable, a *client.StatusError.
func (c *Cluster) send(ctx context.Context, q request, read func(io.Reader) error) error {
	where := url.URL{Scheme: "http", Host: q.server, Path: q.path, RawQuery: q.query.Encode()}
	r, err := http.NewRequestWithContext(ctx, q.method, where.String(), q.body)
	if err != nil {
		return err
	}
	r.ContentLength = q.bytes
	r.Header.Set(wire.HeaderForFiler, "1")
	response, err := c.http.Do(r)
	if err == nil {
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			var said struct{ Error string }
			_ = json.NewDecoder(io.LimitReader(response.Body, 64<<10)).Decode(&said) // the status may have to do
			return &client.StatusError{Status: response.StatusCode, Message: cmp.Or(said.Error, response.Status), URL: q.server}
		}
		if read != nil {
			err = read(response.Body)
		}
	}
	if wrapped := new(url.Error); errors.As(err, &wrapped) {
		err = wrapped.Err
	}
	if err != nil {
		return fmt.Errorf("%w: %s: %w", client.ErrUnavailable, q.server, err)
	}
	return nil
}

// statusOf returns the status of a refusal, and 0 for other errors.
func statusOf(err error) int {
	if refusal := new(client.StatusError); errors.As(err, &refusal) {
		return refusal.Status
	}
	return 0
}

func isDenied(err error) bool {
	return statusOf(err) == http.StatusUnauthorized || statusOf(err) == http.StatusForbidden
}

// isPassing reports whether a later try may succeed.
func isPassing(err error) bool {
	return errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrCompacted) || statusOf(err) == http.StatusServiceUnavailable
}

// persist repeats try while its failure may pass, for up to a time after the first failure.
func persist(ctx context.Context, limit time.Duration, try func() error) error {
	var first time.Time
	for {
		err := try()
		if first.IsZero() {
			first = time.Now()
		}
		if !isPassing(err) || time.Since(first) > limit {
			return err
		}
		if !pause.For(ctx, retryPause) {
			return ctx.Err()
		}
	}
}

// report tells every master how the last backup has ended. A master that is away learns of the next one.
func (c *Cluster) report(ctx context.Context, status wire.BackupStatus) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	masters, _ := c.client.ClusterStatus(ctx)
	var all sync.WaitGroup
	for _, m := range masters.Members {
		all.Go(func() { _ = c.client.PostJSON(ctx, m.Address, wire.PathBackupStatus, &status, nil) })
	}
	all.Wait()
}
