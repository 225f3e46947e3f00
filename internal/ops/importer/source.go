package importer

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"weed/internal/minio"
	"weed/internal/ops/gateway"
	"weed/internal/ops/remote"
	"weed/internal/security/auth"
	"weed/internal/task/pause"
	"weed/internal/text/unpack"
	"weed/s3/s3err"
)

// Key is the key for the source. Token is "" unless the key is temporary.
type Key struct{ AccessKey, Secret, Token string }

// Source reads another S3 server. It sends only GET and HEAD.
type Source struct {
	endpoint  *url.URL
	key       Key
	transport *http.Transport
	region    atomic.Pointer[string]
	patience  time.Duration // for a source that is down or busy
	now       func() time.Time
	pause     func(context.Context, time.Duration) bool

	isMinIO bool
	listed  []string // the buckets
}

// ParseEndpoint reads the URL of a source.
func ParseEndpoint(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || strings.Trim(u.Path, "/") != "" || u.User != nil || u.RawQuery != "" {
		return nil, errors.New("give the URL of an S3 server without a path and without a key, such as http://old:9000")
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host}, nil
}

// IDOf returns the text by which buckets remember their source.
func IDOf(endpoint *url.URL) string { return strings.ToLower(endpoint.Host) }

// NewSource makes no connection yet. region may be "": most servers name theirs when they refuse a signature.
func NewSource(endpoint *url.URL, key Key, region string) *Source {
	s := &Source{endpoint: endpoint, key: key, patience: remote.Patience, now: time.Now, pause: pause.For, transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: 10 * time.Second}).DialContext,
		MaxIdleConnsPerHost: MaxWorkers, IdleConnTimeout: 10 * time.Second, DisableCompression: true, ReadBufferSize: 32 << 10,
	}}
	s.region.Store(&region)
	return s
}

// ID is IDOf for this source.
func (s *Source) ID() string { return IDOf(s.endpoint) }

// Close closes the connections.
func (s *Source) Close() { s.transport.CloseIdleConnections() }

// Connect checks the key, and finds the region and the kind of server. It fails at once if the source is down.
func (s *Source) Connect(ctx context.Context) error {
	response, err := s.open(ctx, gateway.Request{Method: http.MethodGet})
	var refused *gateway.Error
	switch {
	case err == nil:
		s.isMinIO = strings.HasPrefix(response.Header.Get("Server"), "MinIO")
		_ = response.Body.Close()
	case gateway.IsWrongKey(err):
		return fmt.Errorf("%s does not accept the key %s: %s", s.endpoint, s.key.AccessKey, reason(err))
	case gateway.HasStatus(err, http.StatusBadRequest) && gateway.HasCode(err, "") && s.endpoint.Scheme == "http":
		return fmt.Errorf("%s does not answer as an S3 server: if it has TLS, give https://%s", s.endpoint, s.endpoint.Host)
	case !errors.As(err, &refused) || refused.Code != "AccessDenied": // a key for some buckets may be unable to list all
		return fmt.Errorf("%s does not answer as an S3 server: %s", s.endpoint, reason(err))
	default:
		s.isMinIO = strings.HasPrefix(refused.Header.Get("Server"), "MinIO")
	}
	if !s.isMinIO { // a proxy may have replaced the header
		_, err := s.Admin().Identities(ctx)
		s.isMinIO = err == nil
	}
	return nil
}

// IsMinIO is known after Connect.
func (s *Source) IsMinIO() bool { return s.isMinIO }

// Admin returns the client of MinIO's admin API.
func (s *Source) Admin() *minio.Client {
	client := &http.Client{Transport: s.transport, Timeout: stallTime, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return minio.NewClient(s.endpoint, *s.region.Load(), s.accessKey(), s.key.Secret, client)
}

func (s *Source) accessKey() string { return auth.WithToken(s.key.AccessKey, s.key.Token) }

// sourceError is a failure of the source, as opposed to one of the cluster.
type sourceError struct{ error }

func (e sourceError) Unwrap() error { return e.error }

func isOfSource(err error) bool { return errors.As(err, new(sourceError)) }

// isRefusal reports whether the source has answered, and would give the same answer again.
func isRefusal(err error) bool {
	var refused *gateway.Error
	return errors.As(err, &refused) && refused.Code != "RequestTimeout" && refused.Status != http.StatusTooManyRequests &&
		(refused.Status < http.StatusInternalServerError || refused.Status == http.StatusNotImplemented)
}

// reason returns the text of an error without what differs from run to run.
func reason(err error) string {
	var refused *gateway.Error
	var own *s3err.Error
	var broken *net.OpError
	switch {
	case errors.As(err, &refused) && refused.Code != "":
		return fmt.Sprintf("%.100s (%.300s)", refused.Code, strings.TrimSuffix(refused.Message, "."))
	case errors.As(err, &refused):
		return fmt.Sprintf("status %d", refused.Status)
	case errors.As(err, &own):
		return own.Text()
	case errors.As(err, &broken):
		return broken.Err.Error()
	}
	return err.Error()
}

// open returns a successful response, whose body the caller closes. All its errors, and those of the body, are sourceErrors.
func (s *Source) open(ctx context.Context, r gateway.Request) (*http.Response, error) {
	ctx, w := watch(ctx, fmt.Errorf("it has sent nothing for %v", stallTime))
	client := gateway.Client{Transport: s.transport, Addresses: []string{s.endpoint.String()}, AccessKey: s.accessKey(), Secret: s.key.Secret, Region: *s.region.Load()}
	if value := r.Header.Get(acceptEncoding); value != "" { // it stays unsigned, because proxies change it
		client.Header, r.Header = http.Header{acceptEncoding: {value}}, r.Header.Clone()
		r.Header.Del(acceptEncoding)
	}
	corrected := false
	client.Refused = func(_ context.Context, e *gateway.Error) error {
		if region := cmp.Or(e.Region, e.Header.Get("X-Amz-Bucket-Region")); !corrected && region != "" && region != client.Region && e.Status == http.StatusBadRequest {
			client.Region, corrected = region, true
			s.region.Store(&region)
			return nil
		}
		return e
	}
	response, err := client.Open(ctx, r)
	if w.rest(); err != nil {
		w.end()
		return nil, sourceError{err}
	}
	response.Body = &sourceBody{hooked{response.Body, w.wait, w.rest}, response.Body, w}
	return response, nil
}

type sourceBody struct {
	r      io.Reader
	closer io.Closer
	w      *watchdog
}

func (b *sourceBody) Read(p []byte) (int, error) {
	n, err := b.r.Read(p)
	if err != nil && err != io.EOF {
		err = sourceError{err}
	}
	return n, err
}

func (b *sourceBody) Close() error {
	defer b.w.end()
	return b.closer.Close()
}

// maxDocumentBytes bounds a listing. A page with the metadata of a thousand versions has a few megabytes.
const maxDocumentBytes = 32 << 20

// document returns the body of a GET. It tries once.
func (s *Source) document(ctx context.Context, r gateway.Request) ([]byte, error) {
	r.Method = http.MethodGet
	response, err := s.open(ctx, r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxDocumentBytes))
	if tooLarge := unpack.CheckXML(body); tooLarge != nil {
		return nil, sourceError{fmt.Errorf("its response: %w", tooLarge)}
	}
	return body, err
}

// decode is document for XML.
func (s *Source) decode(ctx context.Context, r gateway.Request, out any) error {
	body, err := s.document(ctx, r)
	if err == nil {
		if err = xml.Unmarshal(body, out); err != nil {
			err = sourceError{fmt.Errorf("its response is no document of S3: %w", err)}
		}
	}
	return err
}

// persist repeats a read while the source fails without refusing it.
func (s *Source) persist(ctx context.Context, read func() error) error {
	var first time.Time
	for try := 1; ; try++ {
		err := read()
		if first.IsZero() {
			first = s.now()
		}
		switch {
		case !isOfSource(err) || isRefusal(err):
			return err
		case s.now().Sub(first) >= s.patience:
			return fmt.Errorf("%s fails: %s. The same command goes on where this run has ended", s.endpoint, reason(err))
		case !s.backOff(ctx, try):
			return ctx.Err()
		}
	}
}

// backOff waits after a failed try, twice as long each time and for at most five seconds. It reports whether ctx is still alive.
func (s *Source) backOff(ctx context.Context, try int) bool {
	wait := min(remote.RetryPause<<min(try-1, 6), 5*time.Second)
	return s.pause(ctx, wait/2+rand.N(wait/2)) // so the workers do not return together
}

// await waits until the source serves a bucket.
func (s *Source) await(ctx context.Context, bucket string) error {
	return s.persist(ctx, func() error {
		_, err := s.document(ctx, gateway.Request{Bucket: bucket, Query: url.Values{"list-type": {"2"}, "max-keys": {"1"}}})
		return err
	})
}

// buckets returns the names of all buckets.
func (s *Source) buckets(ctx context.Context) (names []string, _ error) {
	for query := (url.Values{}); ; {
		var page struct {
			XMLName xml.Name `xml:"ListAllMyBucketsResult"`
			Names   []string `xml:"Buckets>Bucket>Name"`
			Next    string   `xml:"ContinuationToken"`
		}
		if err := s.persist(ctx, func() error { return s.decode(ctx, gateway.Request{Query: query}, &page) }); isRefusal(err) {
			return nil, fmt.Errorf("%s does not list its buckets: %s. Use another key, or name the buckets with -bucket", s.endpoint, reason(err))
		} else if err != nil {
			return nil, err
		}
		if names = append(names, page.Names...); page.Next == "" || page.Next == query.Get("continuation-token") {
			s.listed = names
			return names, nil
		}
		query.Set("continuation-token", page.Next)
	}
}
