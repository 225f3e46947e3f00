package s3

import (
	"errors"

	"weed/internal/httpx"
	"weed/s3/s3err"
)

// identify notes who has signed the request; accessKey is "" if nobody has.
func (c *call) identify(accessKey string) {
	c.who = c.server.keys.Of(accessKey).For(c)
	if !c.server.cfg.Guard.Audits() || httpx.IsRead(c.http) {
		return
	}
	httpx.SetCaller(c.http, httpx.Caller{Proof: httpx.ByKey, Name: c.who.Name, Key: accessKey})
	httpx.Concerns(c.http, string(c.Op)+" "+c.Bucket+"/"+c.Key) // the bucket may be in the host, and the key in a form
}

// unidentified returns the error of a signature, after it has counted one that was made without the right key.
func (c *call) unidentified(err error) error {
	if errors.Is(err, s3err.SignatureDoesNotMatch) || errors.Is(err, s3err.InvalidAccessKeyID) {
		httpx.SetCaller(c.http, c.server.cfg.Guard.WrongLogin(c.http))
	}
	return err
}
