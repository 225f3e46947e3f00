// Package call is the contract between the gateway and the handlers of S3 operations: what a handler gets, and what it declares about its operation.
package call

import (
	"bytes"
	"cmp"
	"context"
	"io"

	"weed/s3/internal/reply"
	"weed/s3/internal/rights"
	"weed/s3/signature"
	"weed/s3/xmlbody"
)

// A Request is what a handler gets. Its signature is verified, its bucket is found, and Rights has admitted it.
// The gateway reuses it, and the buffer behind its strings, after the response. Bucket and Key are copies that a store may keep.
type Request struct {
	rights.Attempt
	Ctx      context.Context // reaches only the bucket in which the request was judged
	Rights   rights.Judge    // for the rights that depend on the object or on the body
	Body     *signature.Body // the content of an object or a part
	Document Document        // the body of an operation with MaxDocument
	Reply    reply.Writer
}

// A Document is a body of XML or JSON that the gateway has received and verified.
type Document struct {
	Text    []byte
	Parsers chan struct{} // holds a token for each document of the gateway that is being parsed
}

// Parse gives the request's document to a parser. It waits while too many documents are being parsed.
func Parse[T any](c *Request, parser func(io.Reader) (T, error)) (T, error) {
	c.Document.Parsers <- struct{}{}
	defer func() { <-c.Document.Parsers }()
	return parser(bytes.NewReader(c.Document.Text))
}

// ParseTags parses a document of tags, and refuses more than most.
func ParseTags(c *Request, most int) ([]xmlbody.Tag, error) {
	return Parse(c, func(r io.Reader) ([]xmlbody.Tag, error) { return xmlbody.ReadTagging(r, most) })
}

// Location returns the URL at which the client reaches a path of the gateway.
func (c *Request) Location(path string) string {
	client, scheme := c.Client, "http://"
	if client.HTTPS {
		scheme = "https://"
	}
	return scheme + cmp.Or(client.Host, c.Host) + client.Prefix + path
}
