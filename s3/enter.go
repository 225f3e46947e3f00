package s3

import (
	"errors"
	"strings"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/settings"
	"weed/s3/request"
	"weed/s3/s3err"
)

// enter finds the bucket that the request is about, and checks the rights that the head decides. From then on the request's context
// reaches only a bucket in which those rights were checked.
func (c *exchange) enter(op call.Operation) (err error) {
	if c.Bucket == "" || c.Op == request.CreateBucket {
		c.In = &settings.Bucket{Bucket: objects.Bucket{Name: c.Bucket}}
		return c.checkRights(op)
	}
	// Cached settings only ever allow a request. The store is asked before a refusal, so a new bucket never has the rules of an old one.
	if c.In, _ = c.server.settings.Recent(c.Bucket); c.In != nil && c.mayRecall(op) && c.checkRights(op) == nil {
		c.counts, c.Ctx = c.server.metrics.ofBucket(c.Bucket), objects.Judged(c.Ctx, &c.In.Bucket, c.enterSuccessor)
		return nil
	}
	c.In, err = c.server.settings.Read(c.Ctx, c.Bucket)
	// A policy that can't be read keeps everybody out, but for the admin who comes to replace it.
	aboutPolicy := c.Op == "GetBucketPolicy" || c.Op == "PutBucketPolicy" || c.Op == "DeleteBucketPolicy"
	if err != nil && (!aboutPolicy || !errors.Is(err, settings.ErrPolicy)) {
		return err
	}
	c.counts, c.Ctx = c.server.metrics.ofBucket(c.Bucket), objects.Judged(c.Ctx, &c.In.Bucket, nil)
	c.Key = c.In.KeyFor(c.Key)
	return c.checkRights(op)
}

// mayRecall reports whether the request may be judged by settings that are up to a second old. The rights for the null version depend on
// the state of versioning, and the deletion of a version may bypass a lock. For a key with a leading slash, the settings decide which
// object is meant, and a second judgement could not change that key any more.
func (c *exchange) mayRecall(op call.Operation) bool {
	version := arg.VersionID(c.Params)
	return op.Frequent && !strings.HasPrefix(c.Key, "/") && version != objects.NullVersion && (version == "" || c.Op != request.DeleteObject)
}

// enterSuccessor judges a frequent operation again, because another gateway has replaced the cached bucket.
func (c *exchange) enterSuccessor(successor *objects.Bucket) error {
	before, op := c.In, c.server.operations[c.Op]
	in, err := c.server.settings.Parse(successor)
	if err != nil {
		return err
	}
	c.In = in
	if err := c.checkRights(op); err != nil || op.Recheck == nil {
		return err
	}
	return op.Recheck(&c.Request, before)
}

// checkRights judges the head of a request in c.In.
func (c *exchange) checkRights(op call.Operation) error {
	c.Rights.Begin(op.Confirms)
	switch owner := c.Get("x-amz-expected-bucket-owner"); {
	case owner != "" && owner != c.In.Owner && c.Bucket != "" && c.Op != request.CreateBucket:
		return s3err.AccessDenied
	case c.Op == "PutBucketReplication":
		return s3err.NotImplemented.Because("PutBucketReplication is not implemented: site.mirror in weed shell mirrors a bucket to another weed")
	case op.Serve == nil:
		return s3err.NotImplemented.Because("%s is not implemented", c.Op)
	case c.Signer == "" && (c.Op == "PutBucketAcl" || c.Op == "PutObjectAcl"): // as in AWS, whatever a policy or an ACL says
		return c.Rights.Denied()
	case !op.Judges && !c.Rights.Admit():
		return c.Rights.Refusal(c.server.settings)
	case c.Op == "DeleteObjects" && c.Signer == "" && !access.AllowedSomewhere(c.Who, c.In.Policy, c.Op, c.Bucket) && !c.Rights.Allowed(c.Op, ""):
		return c.Rights.Denied() // a user gets an error for each key, as in S3
	}
	return c.Rights.CheckConditions()
}
