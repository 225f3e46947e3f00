package shell

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"weed/internal/ops/gateway"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/s3/access"
	"weed/s3/keyring"
	"weed/s3/request"
)

// newKeyPatience is how long a gateway may take to hear of a key that was just made.
const newKeyPatience = 3 * time.Second

// openGateway returns the S3 client for one command.
func (e *Env) openGateway(ctx context.Context) (*gateway.Client, error) {
	link, err := e.linkToGateway(ctx)
	if err != nil {
		return nil, err
	}
	return &link.client, nil
}

func (e *Env) linkToGateway(ctx context.Context) (*gatewayLink, error) {
	keys, err := e.gatewayKeys(ctx)
	if err != nil {
		return nil, err
	}
	base := e.shell.gateway
	if base == "" {
		return nil, errors.New("no S3 gateway of this store can be reached: start weed server with -s3, or name a gateway with -s3=host:port")
	}
	if !strings.Contains(base, "://") {
		if base = "http://" + e.shell.gateway; e.shell.tls != nil && e.shell.trust == nil {
			base = "https://" + e.shell.gateway
		}
	}
	connection := &http.Transport{DisableKeepAlives: true, TLSClientConfig: e.shell.tls} // and no proxy: it is a server of this cluster
	if base == "http://"+e.shell.gateway {                                               // a URL is taken as it is: a proxy may stand there
		connection.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
			return e.shell.trust.Dial(ctx, &net.Dialer{Timeout: pause.Limit}, address, trust.HTTP)
		}
	}
	link := &gatewayLink{env: e, connection: connection, keys: keys}
	link.client = gateway.Client{Transport: link, Addresses: []string{base}, AccessKey: keys[0].AccessKey, Secret: keys[0].Secret, Refused: link.refused}
	return link, nil
}

// forMany returns a client for many requests at once. It keeps its connections until done is called, because a handshake costs far more
// than a small request. It keeps the link's present key, so the link must have served a request.
func (l *gatewayLink) forMany(atOnce int) (_ *gateway.Client, done func()) {
	many := &gatewayLink{env: l.env, client: l.client, connection: l.connection.Clone()}
	many.connection.DisableKeepAlives, many.connection.MaxIdleConnsPerHost = false, atOnce
	many.client.Transport, many.client.Refused = many, func(_ context.Context, refusal *gateway.Error) error { return worded(refusal) }
	return &many.client, many.connection.CloseIdleConnections
}

// A gatewayLink adds to the S3 client what is the shell's own: the choice among its keys, and its advice in errors.
type gatewayLink struct {
	env          *Env
	client       gateway.Client
	connection   *http.Transport
	keys         []keyring.Key
	unknownKeys  int       // how often the gateway did not know a key
	unknownSince time.Time // when it first did not
}

// RoundTrip implements http.RoundTripper.
func (l *gatewayLink) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := l.connection.RoundTrip(r)
	switch address := l.env.shell.gateway; {
	case err == nil:
	case r.Context().Err() != nil:
		return nil, r.Context().Err()
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return nil, fmt.Errorf("the gateway at %s: %w. Give -tls.ca, or leave out https:// to connect with the cluster's secret", address, err)
	default:
		return nil, fmt.Errorf("no S3 gateway answers at %s (%w): name one with -s3=host:port", address, err)
	}
	if reason, err := url.QueryUnescape(response.Header.Get(wire.HeaderPaused)); err == nil {
		writePaused(l.env.Err, reason)
	}
	return response, nil
}

// worded returns a refusal as the error of a command.
func worded(refusal *gateway.Error) error {
	if refusal.Code == "" { // not from S3, so a 404 does not mean that a setting is missing
		return fmt.Errorf("%d %s", refusal.Status, http.StatusText(refusal.Status))
	}
	refusal.Message = strings.TrimSuffix(refusal.Message, ".")
	return refusal
}

// refused tries the keys in turn until the gateway knows one.
func (l *gatewayLink) refused(ctx context.Context, refusal *gateway.Error) error {
	if refusal.Code != "InvalidAccessKeyId" {
		return worded(refusal)
	}
	if l.unknownKeys++; l.unknownKeys == 1 {
		l.unknownSince = time.Now()
	}
	next := l.unknownKeys % len(l.keys)
	if next == 0 && time.Since(l.unknownSince) > newKeyPatience {
		return fmt.Errorf("the gateway at %s does not know the key %s: start it with the same -secretFile as this shell, and the same masters, "+
			"or set one of its keys in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", l.env.shell.gateway, l.keys[0].AccessKey)
	}
	if next == 0 && !pause.For(ctx, l.env.shell.pollEvery) {
		return ctx.Err()
	}
	l.client.AccessKey, l.client.Secret = l.keys[next].AccessKey, l.keys[next].Secret
	return nil
}

// gatewayKeys returns the keys to sign with, the best first: one that the secret of the cluster gives, and the shell's own.
func (e *Env) gatewayKeys(ctx context.Context) (keys []keyring.Key, err error) {
	records, err := e.s3Keys(true)
	if err == nil {
		var key keyring.Key
		// A stored key comes first, because gateways of older releases know no other.
		if key, err = firstAdmin(ctx, &records); errors.Is(err, errNoAdmin) {
			key, err = keyring.ClusterKey(records.Secret), nil
		}
		if err == nil {
			keys = append(keys, key)
		}
	}
	if e.shell.key != nil {
		if accessKey, secret, missing := e.shell.key(ctx); missing == nil {
			return append(keys, keyring.Key{AccessKey: accessKey, Secret: secret}), nil
		}
	}
	if errors.Is(err, errNoClusterSecret) {
		err = fmt.Errorf("%w. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY may also hold a key", err)
	}
	return keys, err
}

var errNoAdmin = errors.New("there is no key that may do everything: make one with s3.key.create")

// firstAdmin returns the first key that may do everything.
func firstAdmin(ctx context.Context, records *keyring.Records) (keyring.Key, error) {
	keys, err := records.List(ctx)
	if err != nil {
		return keyring.Key{}, err
	}
	var closed error
	for _, k := range keys {
		closed = cmp.Or(closed, k.Err)
		if who, err := access.NewIdentity(k.Identity, k.Actions); err == nil && k.Err == nil && !k.Disabled && !k.Expired() && !k.Narrowed && !k.IsMirrored() &&
			access.Allowed(who, nil, request.CreateBucket, "*", "") {
			return k, nil
		}
	}
	if closed != nil {
		return keyring.Key{}, fmt.Errorf("the secret of this shell opens no key that may do everything: %w", closed)
	}
	return keyring.Key{}, errNoAdmin
}

// Login returns what finds a key for filers that ask for one: the first that may do everything.
func Login(masters keyring.Masters, find func() (*secret.Secret, error)) func(context.Context) (accessKey, secretKey string, err error) {
	return func(ctx context.Context) (accessKey, secretKey string, err error) {
		s, err := find()
		if err == nil && s == nil {
			err = errNoClusterSecret
		}
		if err != nil {
			return "", "", err
		}
		key, err := firstAdmin(ctx, &keyring.Records{Masters: masters, Secret: s})
		return key.AccessKey, key.Secret, err
	}
}
