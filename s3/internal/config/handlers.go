// Package config serves the operations that read and change a bucket's settings, and the dry runs that show their effect.
// Each file lists its own operations. No handler invalidates a cache: package objects does that with each change of a record.
package config

import (
	"context"
	"maps"
	"time"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/internal/call"
	"weed/s3/internal/grants"
	"weed/s3/signature"
)

// Keys finds the identities of a gateway.
type Keys interface {
	signature.Keys
	// Of returns the identity of an access key, or the anonymous identity for "".
	Of(accessKey string) *access.Identity
}

// Handlers serve the operations on settings.
type Handlers struct {
	Buckets    *objects.Buckets
	ACLs       *grants.Translator
	Keys       Keys
	Named      func(user string) *access.Identity               // returns nil unless one identity has the name; may be nil
	Paused     func(context.Context) (reason string, err error) // why events and lifecycle rules are paused; may be nil
	WebsiteURL func(bucket string) string                       // returns "" if the gateway has no port for websites
	Day        time.Duration                                    // the length of a day in lifecycle rules
}

// Operations returns the operations of this package.
func (h *Handlers) Operations() call.Operations {
	all := unsupportedOperations()
	for _, group := range []call.Operations{h.documentOperations(), h.accessOperations(), h.storageOperations(), h.ruleOperations(), h.controlOperations(), h.websiteOperations(),
		fixedOperations(h)} {
		maps.Copy(all, group)
	}
	return all
}

// edit changes the record of the request's bucket.
func (h *Handlers) edit(c *call.Request, change func(*objects.Bucket)) error {
	_, err := h.Buckets.ChangeBucket(c.Ctx, c.Bucket, func(b *objects.Bucket) error {
		change(b)
		return nil
	})
	return err
}

// configure stores a named setting of the bucket, or removes it if value is "". It responds with status.
func (h *Handlers) configure(c *call.Request, setting, value string, status int) error {
	err := h.edit(c, func(b *objects.Bucket) {
		if b.Settings == nil {
			b.Settings = make(map[string]string)
		}
		if b.Settings[setting] = value; value == "" {
			delete(b.Settings, setting)
		}
	})
	if err != nil {
		return err
	}
	return c.Reply.Status(status)
}
