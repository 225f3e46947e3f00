package s3

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/valyala/fasthttp"

	"weed/filer/objects"
	"weed/internal/http/httpx"
	"weed/s3/keyring"
)

// Config of a gateway. Zero values mean the defaults named.
type Config struct {
	Bind    string       // host:port to listen on
	TLS     *tls.Config  // nil: plain HTTP
	Guard   *httpx.Guard // for metrics, proxies, wrong logins and the audit log; may be nil
	Domains []string     // under which a bucket may be a host: bucket.domain; in lower case, without ports
	Buckets []string     // that are made at the start unless they are there
	ACLs    bool         // new buckets have ACLs enabled, unless their creator says otherwise
	Origins []string     // whose pages may use a bucket that has no CORS rules; * for all

	// DropsSlash lets new buckets drop the leading slash of a key, once all servers know that setting.
	DropsSlash bool
	// IgnoresACLs accepts x-amz-acl for a new object or bucket where ACLs are disabled, and grants nothing.
	IgnoresACLs bool
	// LargeCopies lets CopyObject copy more than 5 GiB.
	LargeCopies bool
	copyBytes   int64 // replaces those 5 GiB in tests

	Website WebsiteConfig

	IdleTimeout  time.Duration // how long a client may send nothing; 30 s
	DrainTimeout time.Duration // how long requests may go on after the end; 10 s
	SlowAfter    time.Duration // how long a client hears nothing of a copy that takes long; 10 s
	LifecycleDay time.Duration // the length of a day in lifecycle rules, as the filer has it; 24 h
	MaxConns     int           // open connections; what the limit of open files allows by default
}

// WebsiteConfig is the port on which buckets are websites.
type WebsiteConfig struct {
	Bind    string      // host:port to listen on; "": no websites are served
	TLS     *tls.Config // nil: plain HTTP
	Domains []string    // under which a bucket is a host: bucket.domain; in lower case, without ports. Clients are shown the first
}

// Deps are what a gateway works with.
type Deps struct {
	Buckets  *objects.Buckets        // required; they work as long as their filer runs
	Keys     Keys                    // required
	Ring     *keyring.Ring           // the one behind Keys, for STS, IAM and the ids in ACLs; may be nil
	Logger   *slog.Logger            // nil: discard
	Registry *prometheus.Registry    // of /metrics; nil: one of its own
	Now      func() time.Time        // nil: time.Now
	Listener net.Listener            // nil: one on Config.Bind; Run closes it
	Console  fasthttp.RequestHandler // sends a browser to the console; nil: there is none
	Filer    Filer                   // nil: the port serves S3 only
	Sites    Sites                   // nil: no other site is served
	// WebsiteListener replaces Config.Website.Bind. Run closes it. It may be nil.
	WebsiteListener net.Listener
	// Paused returns why events and lifecycle rules are paused, for the responses that show rules. It may be nil.
	Paused func(context.Context) (reason string, err error)
	// MayStop returns nil if the cluster goes on serving when this machine stops. Without it, the machine never may.
	MayStop func(context.Context) error
	// BucketsCreated is called when all of Config.Buckets exist, before a health check passes. It may be nil.
	BucketsCreated func()
}

func (d Deps) withDefaults() (Deps, error) {
	if d.Buckets == nil || d.Keys == nil {
		return d, errors.New("an S3 gateway needs buckets and keys")
	}
	if d.Logger == nil {
		d.Logger = slog.New(slog.DiscardHandler)
	}
	if d.Registry == nil {
		d.Registry = prometheus.NewRegistry()
	}
	if d.MayStop == nil {
		d.MayStop = func(context.Context) error { return errors.New("the gateway knows no other machine") }
	}
	if d.BucketsCreated == nil {
		d.BucketsCreated = func() {}
	}
	if d.Now == nil {
		d.Now = time.Now
	}
	return d, nil
}
