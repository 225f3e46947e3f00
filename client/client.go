package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"weed/internal/cluster/clusterid"
	"weed/internal/security/trust"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// Config tells how a Client works. The zero value of every field but Masters means its default.
type Config struct {
	// Masters are the addresses (host:port) of the masters. A Client without any can still make the calls
	// that name a server: Forward, PostJSON, UploadTo.
	Masters []string
	// DataCenter is where the client runs. Reads try the copies there first, and Assign prefers volumes that have a copy there.
	DataCenter string
	// UsePublicURLs makes the client reach volume servers at their public URLs, as from outside the cluster's network.
	// Such a URL may have a scheme and a path. With https, its certificate is checked by TLS, or else by the system's authorities.
	UsePublicURLs bool
	// MaxConnsPerHost bounds the connections to one server, busy ones and idle ones; a call that needs one
	// more waits for it. An open Download holds one. Default 256.
	MaxConnsPerHost int
	// DetachDownloads exempts open Downloads from MaxConnsPerHost, so that slow readers delay no other call. The caller has to bound
	// its Downloads, as a server does by the number of its own connections.
	DetachDownloads bool
	// MaxIdle is how long an unused connection is kept. It must stay below the servers' idle timeout of
	// 30 s, so that it is this side that closes. Default 20 s.
	MaxIdle time.Duration
	// IOTimeout is how long a server may move no byte in the middle of an exchange. Default 30 s.
	IOTimeout time.Duration
	// DialTimeout bounds the making of a connection. Default 3 s.
	DialTimeout time.Duration
	// RetryWait bounds the time that one call spends waiting because servers answer 503 or 429 with
	// Retry-After. Default 10 s, and 30 s if the cause is a server that is late; negative means not to wait.
	RetryWait time.Duration
	// LookupTTL is how long the locations of a volume are believed. Default 1 min.
	LookupTTL time.Duration
	// LookupEntries bounds the volumes whose locations are kept. Default 16384.
	LookupEntries int
	// MaxGetBytes bounds what Get puts into memory. Default 256 MiB.
	MaxGetBytes int64
	// Trust lets the client into a cluster with a secret: see ReadSecret. With it masters are asked over TLS, and blobs are
	// written with tokens that the client makes by itself. Default nil: there is no secret.
	Trust *trust.Trust
	// AccessKey and SecretKey are the key of a user, for a client without the secret. The masters get it with each request, and
	// give tokens for blobs. Other servers get it only in a closed cluster, or with verified TLS. Default: none.
	AccessKey, SecretKey string
	// TLS is for servers that have a certificate, and a client without the secret. Default nil: plain HTTP.
	TLS *tls.Config
	// Local is a volume server of the same cluster in this process, nil for none. UploadTo, and Download with BytesOnly, go
	// to it without a connection where it takes them. If it is a Primary, UploadNew also does so for volumes with several copies.
	Local Local
	// Store is for the clients of weed's own servers. They name their store in each request, and other stores refuse them. Default nil: none is named.
	Store clusterid.Sender
}

// ReadSecret reads the file with the secret of a cluster, for Config.Trust. It is read again when it changes.
func ReadSecret(path string) (*trust.Trust, error) {
	return trust.Open(path, trust.Required, slog.New(slog.DiscardHandler))
}

// maxJSONBytes bounds an answer that is decoded in memory; the largest is the topology of a big cluster.
const maxJSONBytes = 64 << 20

func (cfg Config) withDefaults() (Config, error) {
	masters := make([]string, 0, len(cfg.Masters))
	for _, m := range cfg.Masters {
		if m = strings.TrimSpace(m); m == "" {
			continue
		}
		if _, _, err := net.SplitHostPort(m); err != nil {
			return cfg, invalid("master %q is not host:port", m)
		}
		masters = append(masters, m)
	}
	cfg.Masters = masters
	setDefault(&cfg.MaxConnsPerHost, 256)
	setDefault(&cfg.MaxIdle, 20*time.Second)
	setDefault(&cfg.IOTimeout, 30*time.Second)
	setDefault(&cfg.DialTimeout, 3*time.Second)
	setDefault(&cfg.LookupTTL, time.Minute)
	setDefault(&cfg.LookupEntries, 16384)
	setDefault(&cfg.MaxGetBytes, 256<<20)
	return cfg, nil
}

// setDefault replaces a value that is not positive.
func setDefault[T ~int | ~int64](v *T, def T) {
	if *v <= 0 {
		*v = def
	}
}

// clock is time as the retries and the cache see it.
type clock interface {
	Now() time.Time
	// Sleep returns nil after d, or the context's error as soon as it ends.
	Sleep(ctx context.Context, d time.Duration) error
}

type systemClock struct{}

func (systemClock) Now() time.Time { return time.Now() }

func (systemClock) Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Client talks to one cluster. All methods may be called concurrently.
type Client struct {
	cfg      Config
	clock    clock
	pool     *pool
	lookups  lookupCache
	stalls   singleflight.Group // questions about puts that hang
	silent   silentServers
	progress progress
	putTime  putTime
	local    localPuts

	master  atomic.Int32  // index of the master that answered last
	replica atomic.Uint32 // rotates reads over the replicas
	tokens  tokens
	login   string // the Authorization field with the key, "" for none

	clusterClosed atomic.Pointer[closedAnswer]
	s3Keys        atomic.Pointer[wire.S3KeysUpdate] // the last response, with all records

	root      context.Context // ends with Close; the shared lookups run under it
	cancel    context.CancelFunc
	wg        sync.WaitGroup
	closeOnce sync.Once
}

// New returns a client. It makes no connection yet. An address that is not host:port is ErrInvalid.
func New(cfg Config) (*Client, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, fmt.Errorf("new client: %w", err)
	}
	c := &Client{cfg: cfg, clock: systemClock{}, pool: newPool(cfg)}
	c.tokens.forWrites.Store(cfg.Trust != nil)
	if cfg.AccessKey != "" {
		c.login = "Basic " + base64.StdEncoding.EncodeToString([]byte(cfg.AccessKey+":"+cfg.SecretKey))
	}
	c.lookups.init(cfg.LookupEntries)
	c.root, c.cancel = context.WithCancel(context.Background())
	c.wg.Go(func() { c.pool.reap(c.root) })
	return c, nil
}

// Close closes the idle connections and ends the client's goroutines. Calls that are under way end under
// their own contexts and close their connections themselves; later calls fail with ErrClosed. It returns nil.
func (c *Client) Close() error {
	c.closeOnce.Do(func() {
		c.cancel()
		c.pool.close()
	})
	c.wg.Wait()
	return nil
}

// patience is what is left of Config.RetryWait in one call.
type patience struct {
	c        *Client
	left     time.Duration
	began    time.Time // of the first wait
	extended bool
}

// defaultRetryWait outlasts a failover.
const defaultRetryWait = 10 * time.Second

func (c *Client) patience() patience {
	return patience{c: c, left: max(cmp.Or(c.cfg.RetryWait, defaultRetryWait), 0)}
}

// extend gives the call the time for servers that are only slow, unless the caller has chosen a time.
func (p *patience) extend() {
	if !p.extended && p.c.cfg.RetryWait == 0 {
		p.left, p.extended = p.left+pause.Limit-defaultRetryWait, true
	}
}

// wait sleeps for as long as the failed server asked. It reports false when the call must end with err:
// the server did not ask, the wait would be too long, or the context ended meanwhile.
func (p *patience) wait(ctx context.Context, err error) bool { return p.sleep(ctx, retryAfter(err)) }

// sleep is wait for a time of the caller's choice.
func (p *patience) sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 || d > p.left {
		return false
	}
	if deadline, ok := ctx.Deadline(); ok && deadline.Sub(p.c.clock.Now()) < d {
		return false
	}
	// The servers may have waited, too, before each refusal.
	if now := p.c.clock.Now(); p.began.IsZero() {
		p.began = now
	} else if now.Sub(p.began) > max(p.c.cfg.RetryWait, pause.Limit) {
		return false
	}
	p.left -= d
	return p.c.clock.Sleep(ctx, d) == nil
}
