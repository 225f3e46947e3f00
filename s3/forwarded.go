package s3

import (
	"errors"

	"weed/internal/http/httpx"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/signature"
)

// authenticate finds out what the request asks for, and who has signed it. X-Forwarded-Host may name the bucket. It counts from a trusted
// proxy, or where a signature covers it. Otherwise any client could choose the content that a cache in front keeps for a URL.
func (c *exchange) authenticate() error {
	direct := c.readHead()
	forwarded := direct
	forwarded.Forwarded = true
	if httpx.Proxied(c.http) {
		forwarded.Prefix = c.Client.Prefix
		return c.openAs(forwarded)
	}
	if direct.Get("x-forwarded-host") == "" && direct.Get("x-forwarded-port") == "" {
		return c.openAs(direct)
	}
	switch claimed, err := request.Parse(forwarded, c.server.cfg.Domains); {
	case err != nil, claimed.Op == request.Preflight:
	case claimed.Op == request.PostObject:
		if c.openAs(direct) == nil {
			return nil
		}
		c.mustBeSigned = true // the signature is in the form, and its policy names the bucket
		return c.openAs(forwarded)
	case signature.CoversHost(&claimed):
		err := c.openAs(forwarded)
		if errors.Is(err, s3err.SignatureDoesNotMatch) {
			if again := c.openAs(direct); c.Signer != "" { // the client has signed Host, and a proxy has added the other name
				return again
			}
		}
		return err
	}
	return c.openAs(direct)
}
