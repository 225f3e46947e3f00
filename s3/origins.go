package s3

import (
	"errors"
	"net/http"

	"weed/filer/objects"
	"weed/s3/cors"
	"weed/s3/s3err"
)

// corsRules returns the rules of the request's bucket. Where it has none, or there is no bucket, they are the gateway's default.
func (c *exchange) corsRules() ([]cors.Rule, error) {
	in, err := c.In, error(nil)
	if in == nil && c.Bucket != "" { // a preflight, or a request that was refused early
		in, err = c.server.settings.Read(c.Ctx, c.Bucket)
	}
	if err == nil && in != nil && len(in.CORS) > 0 {
		return in.CORS, nil
	}
	if errors.Is(err, objects.ErrNoBucket) && c.server.defaultCORS != nil {
		err = nil // the page may be about to create it
	}
	return c.server.defaultCORS, err
}

// preflight answers a browser that asks whether a page may send a request. It is not signed and needs no right.
func (c *exchange) preflight() error {
	rules, err := c.corsRules()
	if err != nil {
		return err
	}
	fields, err := cors.Preflight(rules, c.Get("origin"), c.Get("access-control-request-method"), c.Get("access-control-request-headers"))
	c.setAll(fields)
	switch {
	case c.Bucket == "": // proxies ask so whether the gateway is there
		return c.Reply.Status(http.StatusNoContent)
	case len(rules) == 0 && errors.Is(err, s3err.AccessForbidden):
		return s3err.AccessForbidden.Because("CORSResponse: CORS is not enabled for this bucket.")
	}
	return err
}

// answerOrigin tells a browser whether a page of another origin may see the response, whatever that is.
func (c *exchange) answerOrigin() {
	origin := c.Get("origin")
	if origin == "" || c.http.Response.Header.Peek("Access-Control-Allow-Origin") != nil {
		return
	}
	if rules, err := c.corsRules(); err == nil {
		c.setAll(cors.Answer(rules, origin, c.Method))
	}
}

func (c *exchange) setAll(fields []cors.Field) {
	for _, f := range fields {
		c.Reply.Set(f.Name, f.Value)
	}
}
