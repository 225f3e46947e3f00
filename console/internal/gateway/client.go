// Package gateway is the console's S3 client.
//
// A Client signs every request with one key, and names the visitor for which it asks. The gateway decides what that key may do: this
// package knows no rights.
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

	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/internal/security/trust"
	"weed/s3/request"
	"weed/s3/signature"
)

// Region is named in signatures. A gateway accepts any region.
const Region = "us-east-1"

const (
	dialTimeout = 3 * time.Second
	// maxDocumentBytes bounds a response that is decoded. A page of 1,000 keys of the greatest length fits.
	maxDocumentBytes = 8 << 20
)

var errUnreachable = errors.New("the S3 gateway does not respond")

// Error is a response with a status from 300 on.
type Error struct {
	Status        int `xml:"-"`
	Code, Message string
	Header        http.Header `xml:"-"`
}

func (e *Error) Error() string { return cmp.Or(e.Message, e.Code, http.StatusText(e.Status)) }

// HasStatus reports whether err is an Error with that status.
func HasStatus(err error, status int) bool {
	var refused *Error
	return errors.As(err, &refused) && refused.Status == status
}

// IsWrongKey reports whether the gateway does not know the key, or knows another secret for it.
func IsWrongKey(err error) bool {
	var refused *Error
	return errors.As(err, &refused) && (refused.Code == "InvalidAccessKeyId" || refused.Code == "InvalidToken" || refused.Code == "SignatureDoesNotMatch")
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

// A Client sends the requests of one visitor.
type Client struct {
	Transport         http.RoundTripper
	Addresses         []string     // of gateways, at least one; the first one that accepts a connection is asked
	AccessKey, Secret string       // of a temporary key as auth.WithToken gives it
	Visitor           httpx.Client // for the conditions of policies, and for the audit log
	UserAgent         string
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
	return signature.Signer{AccessKey: accessKey, Secret: c.Secret, Region: Region, Token: token}
}

// Open returns a successful response. The caller closes its body.
func (c *Client) Open(ctx context.Context, r Request) (response *http.Response, err error) {
	for _, address := range c.Addresses {
		var signed *http.Request
		if signed, err = c.sign(ctx, address, &r); err != nil {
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
	_ = xml.NewDecoder(io.LimitReader(response.Body, maxDocumentBytes)).Decode(refused) // without a body the status remains
	return nil, refused
}

func (c *Client) sign(ctx context.Context, address string, r *Request) (*http.Request, error) {
	head, sum := r.head(address), sha256.Sum256(r.Document)
	out, err := http.NewRequestWithContext(ctx, r.Method, "http://"+address+head.Path+"?"+head.Query, bytes.NewReader(r.Document))
	if err != nil {
		return nil, err
	}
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
	out.Header.Set(httpx.HeaderVisitor, c.Visitor.AsVisitor())
	out.Header.Set("User-Agent", c.UserAgent)
	return out, nil
}

// Do returns the body of a successful response.
func (c *Client) Do(ctx context.Context, r Request) ([]byte, error) {
	response, err := c.Open(ctx, r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(io.LimitReader(response.Body, maxDocumentBytes))
}

// GetXML sends a GET, and decodes the response into out.
func (c *Client) GetXML(ctx context.Context, r Request, out any) error {
	r.Method = http.MethodGet
	body, err := c.Do(ctx, r)
	if err != nil {
		return err
	}
	return xml.Unmarshal(body, out)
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

// Endpoint returns the URL at which clients reach a gateway. The console's own connections have TLS in any case, so it asks without.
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
