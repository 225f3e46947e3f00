// Package gateway is the S3 client with which the shell and the console call a cluster's own gateways.
//
// A Client signs every request with one key. The gateway decides what that key may do: this package knows no rights.
package gateway

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"weed/internal/security/auth"
	"weed/internal/security/trust"
	"weed/internal/task/pause"
	"weed/internal/text/unpack"
	"weed/s3/request"
	"weed/s3/signature"
)

// Region is named in signatures. A gateway accepts any region.
const Region = "us-east-1"

const (
	dialTimeout = pause.Limit
	// maxDocumentBytes bounds a response that is decoded. The longest is a step of a dry run, with 2,000 escaped keys.
	maxDocumentBytes = 16 << 20
	maxErrorBytes    = 256 << 10
)

var errUnreachable = errors.New("the S3 gateway does not respond")

// Error is a refusal by the gateway.
type Error struct {
	Status        int `xml:"-"`
	Code, Message string
	Region        string      // that the server expects in signatures, if that is why it refuses
	Header        http.Header `xml:"-"`
}

func (e *Error) Error() string { return cmp.Or(e.Message, e.Code, http.StatusText(e.Status)) }

// HasStatus reports whether err is an Error with that status.
func HasStatus(err error, status int) bool {
	var refused *Error
	return errors.As(err, &refused) && refused.Status == status
}

// HasCode reports whether err is an Error with that S3 code.
func HasCode(err error, code string) bool {
	var refused *Error
	return errors.As(err, &refused) && refused.Code == code
}

// IsWrongKey reports whether the gateway does not know the key, or knows another secret for it.
func IsWrongKey(err error) bool {
	return HasCode(err, "InvalidAccessKeyId") || HasCode(err, "InvalidToken") || HasCode(err, "SignatureDoesNotMatch")
}

// NewTransport returns the connections that all Clients share. The secret of the cluster only protects the connection: a gateway
// gives an S3 request no rights for it. t may be nil.
func NewTransport(t *trust.Trust) *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			conn, err := t.Dial(ctx, &net.Dialer{Timeout: dialTimeout}, address, trust.HTTP)
			if err != nil {
				return nil, fmt.Errorf("%w: %w", errUnreachable, err)
			}
			return conn, nil
		},
		MaxIdleConnsPerHost:   parallel,
		IdleConnTimeout:       5 * time.Second, // below the gateway's own, so that this side closes
		ResponseHeaderTimeout: 10 * time.Minute,
		ExpectContinueTimeout: 5 * time.Second,
		DisableCompression:    true,
	}
}

// A Client sends the requests of one user.
type Client struct {
	Transport         http.RoundTripper
	Addresses         []string    // host:port or URL of gateways, at least one; the first one that accepts a connection is asked
	AccessKey, Secret string      // of a temporary key as auth.WithToken gives it
	Region            string      // of signatures; "" for the constant
	Header            http.Header // is added to each request, and is not signed
	// Refused may be nil. It returns the error that the caller gets for a refusal, or nil to send the request again, such as after
	// it has changed the key. A Request with Content can't be sent again.
	Refused func(context.Context, *Error) error
}

// A Request is about all buckets, about one Bucket, or about the object with a Key.
type Request struct {
	Method, Bucket, Key string
	Query               url.Values
	Header              http.Header
	Document            []byte    // XML or JSON
	Content             io.Reader // of an object, instead of a Document
	ContentBytes        int64
}

// Sub returns the query for a subresource, such as "cors".
func Sub(name string) url.Values { return url.Values{name: {""}} }

// queryOf returns the parameters that are given as names and values, without those that have no value.
func queryOf(pairs ...string) url.Values {
	query := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			query.Add(pairs[i], pairs[i+1])
		}
	}
	return query
}

func escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// head escapes all but the slashes of the key. So no name can reach another bucket, or add a parameter.
func (r *Request) head(host string) request.Head {
	h := request.Head{Method: r.Method, Host: host, Path: "/" + escape(r.Bucket), Query: strings.ReplaceAll(r.Query.Encode(), "+", "%20")}
	if r.Key != "" {
		h.Path += "/" + strings.ReplaceAll(escape(r.Key), "%2F", "/")
	}
	return h
}

func (c *Client) signer() signature.Signer {
	accessKey, token := auth.CutToken(c.AccessKey)
	return signature.Signer{AccessKey: accessKey, Secret: c.Secret, Region: cmp.Or(c.Region, Region), Token: token}
}

// Open returns a successful response. The caller closes its body.
func (c *Client) Open(ctx context.Context, r Request) (*http.Response, error) {
	for {
		response, err := c.send(ctx, &r)
		var refused *Error
		if c.Refused == nil || !errors.As(err, &refused) {
			return response, err
		}
		if err := c.Refused(ctx, refused); err != nil {
			return nil, err
		}
	}
}

func (c *Client) send(ctx context.Context, r *Request) (response *http.Response, err error) {
	for _, address := range c.Addresses {
		var signed *http.Request
		if signed, err = c.sign(ctx, address, r); err != nil {
			return nil, err
		}
		if response, err = c.Transport.RoundTrip(signed); !errors.Is(err, errUnreachable) { // else nothing was sent
			break
		}
	}
	if err != nil || response.StatusCode < http.StatusMultipleChoices {
		return response, err
	}
	defer response.Body.Close()
	refused := &Error{Status: response.StatusCode, Header: response.Header}
	_ = xml.NewDecoder(io.LimitReader(response.Body, maxErrorBytes)).Decode(refused) // without a body the status remains
	return nil, refused
}

func (c *Client) sign(ctx context.Context, address string, r *Request) (*http.Request, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	head, sum := r.head(""), sha256.Sum256(r.Document)
	out, err := http.NewRequestWithContext(ctx, r.Method, address+head.Path+"?"+head.Query, bytes.NewReader(r.Document))
	if err != nil {
		return nil, err
	}
	head.Host, head.Path = out.URL.Host, out.URL.EscapedPath() // with the path of a proxy's URL
	maps.Copy(out.Header, r.Header)
	if r.Document != nil {
		digest := md5.Sum(r.Document)
		out.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(digest[:]))
	}
	for name := range out.Header {
		head.Fields = append(head.Fields, request.Field{Name: name, Value: out.Header.Get(name)})
	}
	payload := hex.EncodeToString(sum[:])
	if r.ContentBytes > 0 {
		payload, out.Body, out.GetBody, out.ContentLength = "UNSIGNED-PAYLOAD", io.NopCloser(r.Content), nil, r.ContentBytes
		out.Header.Set("Expect", "100-continue") // a refusal arrives before the content is sent
	}
	if _, err := c.signer().Sign(&head, payload, time.Now()); err != nil {
		return nil, err
	}
	for _, f := range head.Fields {
		out.Header.Set(f.Name, f.Value)
	}
	maps.Copy(out.Header, c.Header)
	return out, nil
}

// Do returns the body of a successful response.
func (c *Client) Do(ctx context.Context, r Request) ([]byte, error) {
	response, err := c.Open(ctx, r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxDocumentBytes))
	if tooLarge := unpack.CheckXML(body); tooLarge != nil {
		return nil, fmt.Errorf("the response of the gateway: %w", tooLarge)
	}
	return body, err
}

// GetXML sends a GET, and decodes the response into out.
func (c *Client) GetXML(ctx context.Context, r Request, out any) error {
	r.Method = http.MethodGet
	return c.doXML(ctx, r, out)
}

// doXML decodes the response into out, unless out is nil.
func (c *Client) doXML(ctx context.Context, r Request, out any) error {
	body, err := c.Do(ctx, r)
	if err != nil {
		return err
	}
	// A slow copy or rewind gets 200 before its outcome is known.
	late := struct {
		XMLName xml.Name `xml:"Error"`
		Error
	}{Error: Error{Status: http.StatusBadGateway}}
	if xml.Unmarshal(body, &late) == nil {
		if c.Refused != nil {
			return cmp.Or(c.Refused(ctx, &late.Error), error(&late.Error))
		}
		return &late.Error
	}
	if out == nil {
		return nil
	}
	if err := xml.Unmarshal(body, out); err != nil {
		return fmt.Errorf("what answers at %s is no S3 gateway: %w", strings.Join(c.Addresses, " or "), err)
	}
	return nil
}

// PutXML sends a PUT with in as its document.
func (c *Client) PutXML(ctx context.Context, r Request, in any) error {
	document, err := xml.Marshal(in)
	if err != nil {
		return err
	}
	return c.Put(ctx, r, document)
}

// Put sends a PUT with a document.
func (c *Client) Put(ctx context.Context, r Request, document []byte) error {
	r.Method, r.Document = http.MethodPut, document
	_, err := c.Do(ctx, r)
	return err
}

// Delete sends a DELETE.
func (c *Client) Delete(ctx context.Context, r Request) error {
	r.Method = http.MethodDelete
	_, err := c.Do(ctx, r)
	return err
}

// Link returns a URL at endpoint with which anybody can download an object for some time.
func (c *Client) Link(endpoint *url.URL, bucket, key string, life time.Duration) (string, error) {
	head := (&Request{Method: http.MethodGet, Bucket: bucket, Key: key}).head(endpoint.Host)
	head.Path = strings.TrimSuffix(endpoint.EscapedPath(), "/") + head.Path
	err := c.signer().Presign(&head, life, time.Now())
	return endpoint.Scheme + "://" + head.Host + head.Path + "?" + head.Query, err
}

// Endpoint returns the URL at which clients reach a gateway. A Client's own connections have TLS in any case, so it asks without.
func Endpoint(ctx context.Context, address string) *url.URL {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	endpoint := &url.URL{Scheme: "http", Host: address}
	probe, err := http.NewRequestWithContext(ctx, http.MethodGet, endpoint.String()+"/healthz", http.NoBody)
	if err != nil {
		return endpoint
	}
	if response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(probe); err == nil {
		defer response.Body.Close()
		if response.StatusCode == http.StatusBadRequest { // a server with a certificate refuses plain HTTP
			endpoint.Scheme = "https"
		}
	}
	return endpoint
}
