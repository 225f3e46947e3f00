package s3

import (
	"cmp"
	"context"
	"maps"
	"time"

	"weed/internal/http/budget"
	"weed/internal/task/pause"
	"weed/s3/access"
	"weed/s3/internal/bucket"
	"weed/s3/internal/call"
	"weed/s3/internal/config"
	"weed/s3/internal/grants"
	"weed/s3/internal/multipart"
	"weed/s3/internal/object"
	"weed/s3/internal/write"
	"weed/s3/request"
	"weed/s3/s3err"
)

// slowAfter is the default of Config.SlowAfter. Many clients give up after a minute.
const slowAfter = 10 * time.Second

// newOperations gives each package of handlers its dependencies, and joins their operations.
func (s *Server) newOperations(deps Deps) call.Operations {
	slow := cmp.Or(s.cfg.SlowAfter, slowAfter)
	acls := &grants.Translator{Ring: deps.Ring, IgnoresCanned: s.cfg.IgnoresACLs, Anonymous: func() *access.Identity { return deps.Keys.Of("") }}
	writes := &write.Preparer{Buckets: s.buckets, Settings: s.settings, ACLs: acls,
		CopyBytes: cmp.Or(s.cfg.copyBytes, write.MaxBytes), LargeCopies: s.cfg.LargeCopies}
	configs := &config.Handlers{Buckets: s.buckets, ACLs: acls, Keys: deps.Keys, Paused: deps.Paused, Day: s.cfg.LifecycleDay, WebsiteURL: s.websiteURL}
	if names, ok := deps.Keys.(Names); ok {
		configs.Named = names.Named
	}
	all := call.Operations{request.Preflight: {Unsigned: true}} // serve answers it
	maps.Copy(all, configs.Operations())
	maps.Copy(all, (&bucket.Handlers{Buckets: s.buckets, ACLs: acls, Create: s.createBucket, Ownership: s.ownership, SlowAfter: slow}).Operations())
	maps.Copy(all, (&object.Handlers{Buckets: s.buckets, Writes: writes, ACLs: acls, SlowAfter: slow}).Operations())
	maps.Copy(all, (&multipart.Handlers{Buckets: s.buckets, Writes: writes, SlowAfter: slow}).Operations())
	s.pages = budget.NewResponses(pagesAtOnce)
	for name, op := range all {
		if op.Lists {
			op.Serve = s.withPage(op.Serve)
			all[name] = op
		}
	}
	return all
}

// pagesAtOnce bounds the listings that are being built, or wait for their clients. A full page usually has 300 KB.
const pagesAtOnce = 256

// withPage lets a listing wait for its share of pagesAtOnce.
func (s *Server) withPage(serve func(*call.Request) error) func(*call.Request) error {
	return func(c *call.Request) error {
		if !s.pages.TryAcquire(1) {
			ctx, cancel := context.WithTimeout(c.Ctx, pause.Limit)
			defer cancel()
			if s.pages.Acquire(ctx, 1) != nil {
				return budget.Listings.Refuse(s3err.SlowDown.For("too many listings are in flight: try again in a moment"))
			}
		}
		defer c.Reply.ReleaseWhenSent(s.pages, 1)
		return serve(c)
	}
}
