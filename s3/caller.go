package s3

import (
	"errors"
	"net/http"

	"weed/internal/http/httpx"
	"weed/internal/security/auth"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/signature"
)

// identify finds the identity of the signer, or the anonymous one.
func (c *exchange) identify() { c.Rights.Identify(c.signerIdentity()) }

func (c *exchange) signerIdentity() *access.Identity {
	if c.Signer == "" {
		return c.server.keys.Of("")
	}
	return c.server.keys.Of(auth.WithToken(c.Signer, signature.SessionToken(&c.Call)))
}

// unidentified returns the error of a signature, after it has counted one that was made without the right key.
func (c *exchange) unidentified(err error) error {
	if errors.Is(err, s3err.SignatureDoesNotMatch) || errors.Is(err, s3err.InvalidAccessKeyID) {
		c.wrongLogin = c.server.cfg.Guard.WrongLogin(c.http)
	}
	return err
}

// unverified is the name in the audit log of a caller that was refused before its signature was checked, as with an expired link.
const unverified = "an unverified signature"

// audit tells the audit log who has sent the request, and what it was about. The log takes a read only if it was refused.
func (c *exchange) audit() {
	if !c.server.cfg.Guard.Audits() || httpx.IsRead(c.http) && c.http.Response.StatusCode() != http.StatusForbidden {
		return
	}
	who := httpx.Caller{Name: access.Anonymous}
	switch _, hasPolicy := c.Lookup("policy"); {
	case c.wrongLogin.Err != nil:
		who = c.wrongLogin
	case c.Signer != "":
		who = httpx.Caller{Proof: httpx.ByKey, Name: c.signerIdentity().Name, Key: c.Signer}
	case signature.Signed(&c.Call), c.Op == request.PostObject && hasPolicy:
		who.Name = unverified
	}
	httpx.SetCaller(c.http, who)
	if c.Op == "" { // it was not understood
		return
	}
	httpx.Concerns(c.http, string(c.Op)+" "+c.Bucket+"/"+c.Key) // the bucket may be in the host, and the key in a form
	if c.Op == request.CopyObject || c.Op == request.UploadPartCopy {
		if from, err := c.Rights.Source(); err == nil {
			httpx.Concerns(c.http, "from "+from.Bucket+"/"+from.Key)
		}
	}
	for _, o := range c.Reply.Deleted {
		outcome := "deleted "
		if o.Err != nil {
			outcome = "refused "
		}
		if o.VersionID != "" {
			outcome += "version " + o.VersionID + " of "
		}
		httpx.Concerns(c.http, outcome+o.Key)
	}
}
