package shell

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/wire"
	"weed/s3/access"
	"weed/s3/keyring"
	"weed/s3/request"
	"weed/s3/signature"
)

// maxGatewayAnswer bounds an answer of the gateway. The longest is a step of a dry run, with 2,000 escaped keys.
const maxGatewayAnswer = 16 << 20

// newKeyPatience is how long a gateway may take to hear of a key that was just made.
const newKeyPatience = 3 * time.Second

// gatewayError is what a gateway says of a request that it refuses.
type gatewayError struct {
	XMLName       xml.Name
	Code, Message string
}

func (e *gatewayError) Error() string {
	if e.Message == "" {
		return e.Code
	}
	return strings.TrimSuffix(e.Message, ".")
}

// callGateway sends a request without a body to the S3 gateway and decodes the XML of the answer, unless out is nil.
func (e *Env) callGateway(ctx context.Context, method, target string, out any) error {
	return e.sendGateway(ctx, method, target, nil, out)
}

// sendGateway is callGateway with a body.
func (e *Env) sendGateway(ctx context.Context, method, target string, body []byte, out any) error {
	keys, err := e.gatewayKeys(ctx)
	if err != nil {
		return err
	}
	return e.sendGatewayAs(ctx, keys, method, target, body, out)
}

// sendGatewayAs signs with the first of the keys that the gateway knows.
func (e *Env) sendGatewayAs(ctx context.Context, keys []keyring.Key, method, target string, body []byte, out any) error {
	for begun := time.Now(); ; {
		for _, key := range keys {
			err := e.askGateway(ctx, signature.Signer{AccessKey: key.AccessKey, Secret: key.Secret, Region: "us-east-1"}, method, target, body, out)
			var refused *gatewayError
			if !errors.As(err, &refused) || refused.Code != "InvalidAccessKeyId" {
				return err
			}
		}
		if time.Since(begun) > newKeyPatience {
			return fmt.Errorf("the gateway at %s does not know the key %s: start it with the same -secretFile as this shell, and the same masters, "+
				"or set one of its keys in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", e.shell.gateway, keys[0].AccessKey)
		}
		select {
		case <-time.After(e.shell.pollEvery):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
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
		if who, err := access.NewIdentity(k.Identity, k.Actions); err == nil && k.Err == nil && !k.Disabled && !k.Expired() &&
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

func (e *Env) askGateway(ctx context.Context, signer signature.Signer, method, target string, body []byte, out any) error {
	base := e.shell.gateway
	if !strings.Contains(base, "://") {
		if base = "http://" + e.shell.gateway; e.shell.tls != nil && e.shell.trust == nil {
			base = "https://" + e.shell.gateway
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, base+target, bytes.NewReader(body))
	if err != nil {
		return err
	}
	head := request.Head{Method: method, Host: req.URL.Host}
	head.SetTarget(req.URL.RequestURI())
	sum := sha256.Sum256(body)
	if _, err := signer.Sign(&head, hex.EncodeToString(sum[:]), time.Now()); err != nil {
		return err
	}
	for _, f := range head.Fields {
		req.Header.Set(f.Name, f.Value)
	}
	connection := http.Transport{DisableKeepAlives: true, TLSClientConfig: e.shell.tls} // and no proxy: it is a server of this cluster
	if base == "http://"+e.shell.gateway {                                              // a URL is taken as it is: a proxy may stand there
		connection.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
			return e.shell.trust.Dial(ctx, &net.Dialer{Timeout: newKeyPatience}, address, trust.HTTP)
		}
	}
	answer, err := connection.RoundTrip(req)
	if err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errors.As(err, new(*tls.CertificateVerificationError)) {
			return fmt.Errorf("the gateway at %s: %w. Give -tls.ca, or leave out https:// to connect with the cluster's secret", e.shell.gateway, err)
		}
		return fmt.Errorf("no S3 gateway answers at %s (%w): name one with -s3=host:port", e.shell.gateway, err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxGatewayAnswer))
	if err != nil {
		return err
	}
	refused := gatewayError{Code: answer.Status}
	_ = xml.Unmarshal(text, &refused)                                 // what is no error of S3 has its status
	if answer.StatusCode >= 300 || refused.XMLName.Local == "Error" { // a long operation has sent 200 before it fails
		return &refused
	}
	if reason, err := url.QueryUnescape(answer.Header.Get(wire.HeaderPaused)); err == nil {
		writePaused(e.Err, reason)
	}
	if raw, ok := out.(*[]byte); ok {
		*raw = text
		return nil
	}
	if out == nil {
		return nil
	}
	if err := xml.Unmarshal(text, out); err != nil {
		return fmt.Errorf("what answers at %s is no S3 gateway: %w", e.shell.gateway, err)
	}
	return nil
}
