package filer

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/internal/security/trust"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// Config tells how a Client works. The zero value of every field but Address means its default.
type Config struct {
	// Address is the filer's host:port.
	Address string
	// MaxConns bounds the connections, busy ones and idle ones; a call that needs one more waits for it. A Download
	// that is open holds one. Default 64.
	MaxConns int
	// AnswerTimeout is how long a filer may take to begin its answer once it has the request. Default 10 min: a
	// large directory takes a while to be loaded.
	AnswerTimeout time.Duration
	// Login finds an access key and its secret, for a filer that asks for one: below buckets, or in a cluster with a secret. They
	// are sent as they are. An error ends the call that needs them. nil has none.
	Login func(ctx context.Context) (accessKey, secret string, err error)
	// Vouch is called before an order about a site or a target is sent, because such an order may hold keys. An error ends the
	// call. nil trusts the filer.
	Vouch func(ctx context.Context) error
	// Trust and TLS are as in client.Config.
	Trust *trust.Trust
	TLS   *tls.Config
}

// Client talks to one filer. All methods may be called concurrently.
type Client struct {
	address string
	scheme  string
	http    http.Client
	conns   *http.Transport
	closed  atomic.Bool
	login   func(ctx context.Context) (accessKey, secret string, err error)
	vouch   func(ctx context.Context) error
	key     atomic.Pointer[url.Userinfo] // once a filer has asked for it
}

const (
	maxErrorBytes = 64 << 10
	maxJSONBytes  = 256 << 20 // a page of the largest entries
	minRetryAfter = time.Second
	maxRedirects  = 10
)

// New returns a client. It makes no connection yet. An address that is not host:port is client.ErrInvalid.
func New(cfg Config) (*Client, error) {
	if host, port, err := net.SplitHostPort(cfg.Address); err != nil || host == "" || port == "" || strings.ContainsAny(cfg.Address, "/?#@ ") {
		return nil, fmt.Errorf("%w: filer %q is not host:port", client.ErrInvalid, cfg.Address)
	}
	if cfg.MaxConns <= 0 {
		cfg.MaxConns = 64
	}
	if cfg.AnswerTimeout <= 0 {
		cfg.AnswerTimeout = 10 * time.Minute
	}
	if cfg.Vouch == nil {
		cfg.Vouch = func(context.Context) error { return nil }
	}
	conns := &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return cfg.Trust.Dial(ctx, &net.Dialer{Timeout: pause.Limit}, address, trust.HTTP)
		},
		TLSClientConfig:       cfg.TLS,
		MaxConnsPerHost:       cfg.MaxConns,
		MaxIdleConnsPerHost:   cfg.MaxConns,
		IdleConnTimeout:       20 * time.Second, // below the filer's own, so that this side closes
		ResponseHeaderTimeout: cfg.AnswerTimeout,
		ExpectContinueTimeout: 5 * time.Second,
		DisableCompression:    true,
	}
	c := &Client{address: cfg.Address, scheme: "http", conns: conns, login: cfg.Login, vouch: cfg.Vouch}
	if cfg.TLS != nil && cfg.Trust == nil {
		c.scheme = "https"
	}
	c.http.Transport, c.http.CheckRedirect = conns, keepKeyAtFiler
	return c, nil
}

// keepKeyAtFiler takes the key off a redirect to another server. net/http would pass it on to every port of the filer's host.
func keepKeyAtFiler(r *http.Request, via []*http.Request) error {
	if len(via) >= maxRedirects {
		return fmt.Errorf("stopped after %d redirects", maxRedirects)
	}
	if first := via[0].URL; r.URL.Host != first.Host || r.URL.Scheme != first.Scheme {
		r.Header.Del("Authorization")
	}
	return nil
}

// Address returns the filer's host:port.
func (c *Client) Address() string { return c.address }

// Close closes the idle connections. Calls that are under way end by themselves; later calls fail with
// client.ErrClosed. It returns nil.
func (c *Client) Close() error {
	c.closed.Store(true)
	c.conns.CloseIdleConnections()
	return nil
}

// ErrOnlyS3 says that an S3 gateway serves no filer on its port.
var ErrOnlyS3 = errors.New("this S3 gateway serves no files on its port: it runs an older release, or its filer has a separate port")

// CheckGateway is the first call to make if Address is an S3 gateway. A gateway that serves no filer would take other calls for
// requests of S3. Errors: ErrOnlyS3, and those of Rules.
func (c *Client) CheckGateway(ctx context.Context) error {
	_, err := c.Rules(ctx) // to S3 its path is in a bucket with an invalid name
	var refused *client.StatusError
	// The error was not JSON. But a gateway that is closed responds so to every request.
	if errors.As(err, &refused) && refused.Message == http.StatusText(refused.Status) && refused.Status != http.StatusServiceUnavailable {
		return ErrOnlyS3
	}
	return err
}

// request is one exchange.
type request struct {
	method string
	path   string
	query  url.Values
	header http.Header
	body   io.Reader
	size   int64 // of body, -1 when it is not known
}

// send returns an answer that is a success, whose body the caller closes. A filer that asks for a key gets it; where a body
// is sent the caller has to try again then, and is told by needsKey.
func (c *Client) send(ctx context.Context, q request) (*http.Response, error) {
	had := c.key.Load()
	answer, err := c.exchange(ctx, q)
	if had != nil || c.login == nil || !needsKey(err) {
		return answer, err
	}
	if bad := c.logIn(ctx); bad != nil {
		return nil, bad
	}
	if q.body != nil {
		return nil, err
	}
	return c.exchange(ctx, q)
}

// needsKey reports whether a filer has refused a request because of its key.
func needsKey(err error) bool {
	var refused *client.StatusError
	return errors.As(err, &refused) && refused.Status == http.StatusUnauthorized
}

// logIn has all later requests carry a key.
func (c *Client) logIn(ctx context.Context) error {
	if c.login == nil || c.key.Load() != nil {
		return nil
	}
	accessKey, secret, err := c.login(ctx)
	if err == nil {
		c.key.Store(url.UserPassword(accessKey, secret))
	}
	return err
}

func (c *Client) exchange(ctx context.Context, q request) (*http.Response, error) {
	if c.closed.Load() {
		return nil, client.ErrClosed
	}
	if !strings.HasPrefix(q.path, "/") {
		return nil, fmt.Errorf("%w: path %q does not begin with a slash", client.ErrInvalid, q.path)
	}
	where := url.URL{Scheme: c.scheme, Host: c.address, Path: q.path, RawQuery: q.query.Encode()}
	body := q.body
	if q.size == 0 {
		body = nil
	} else if body != nil {
		body = struct{ io.Reader }{body} // what is the caller's is not closed here
	}
	r, err := http.NewRequestWithContext(ctx, q.method, where.String(), body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", client.ErrInvalid, err)
	}
	if q.header != nil {
		r.Header = q.header
	}
	r.Header.Set(wire.HeaderForFiler, "1")
	if body != nil {
		r.ContentLength = q.size
	}
	if key := c.key.Load(); key != nil {
		secret, _ := key.Password()
		r.SetBasicAuth(key.Username(), secret)
	} else if c.login != nil && body != nil {
		r.Header.Set("Expect", "100-continue") // the filer may ask for a key before it takes the body
	}
	answer, err := c.http.Do(r)
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case isDial(err):
		return nil, &NoFilerError{c.address, cause(err)}
	default:
		return nil, fmt.Errorf("%w: %s: %w", client.ErrUnavailable, c.address, cause(err))
	}
	if answer.StatusCode < 300 {
		return answer, nil
	}
	defer answer.Body.Close()
	return nil, refusal(answer, c.address+where.Path)
}

func isDial(err error) bool {
	var failed *net.OpError
	return errors.As(err, &failed) && failed.Op == "dial"
}

// NoFilerError says that there is no connection to the filer, or that it is none. It is client.ErrUnavailable and
// client.ErrNotReached.
type NoFilerError struct {
	Address string // host:port
	Err     error  // why
}

// Error names the filer, and the reason in the words of the system.
func (e *NoFilerError) Error() string {
	text := e.Err.Error()
	return "no filer responds at " + e.Address + text[strings.LastIndex(text, ": "):] // it begins with what was dialed
}

// Unwrap returns the kinds of failure, and the reason.
func (e *NoFilerError) Unwrap() []error {
	return []error{client.ErrNotReached, client.ErrUnavailable, e.Err}
}

// cause takes the method and the address off an error of net/http.
func cause(err error) error {
	var wrapped *url.Error
	if errors.As(err, &wrapped) {
		return wrapped.Err
	}
	return err
}

// refusal reads an answer that is no success.
func refusal(answer *http.Response, where string) error {
	s := &client.StatusError{Status: answer.StatusCode, Message: http.StatusText(answer.StatusCode), URL: where,
		Kind: wire.Refusal(answer.Header.Get(wire.HeaderRefusal))}
	text, _ := io.ReadAll(io.LimitReader(answer.Body, maxErrorBytes)) // what has come may do
	var said struct {
		Error string `json:"error"`
	}
	if json.Unmarshal(text, &said) == nil && said.Error != "" {
		s.Message = said.Error
	}
	if n, err := strconv.ParseUint(answer.Header.Get("Retry-After"), 10, 16); err == nil {
		s.RetryAfter = max(time.Duration(n)*time.Second, minRetryAfter)
	}
	return s
}

// call makes an exchange whose answer is JSON, and decodes it; into may be nil.
func (c *Client) call(ctx context.Context, q request, into any) (http.Header, error) {
	answer, err := c.send(ctx, q)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if into == nil {
		_, err = io.Copy(io.Discard, io.LimitReader(answer.Body, maxErrorBytes))
	} else {
		err = json.NewDecoder(io.LimitReader(answer.Body, maxJSONBytes)).Decode(into)
	}
	switch {
	case err == nil:
		return answer.Header, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	}
	return nil, fmt.Errorf("%w: %s: the response can't be read: %w", client.ErrUnavailable, c.address, err)
}
