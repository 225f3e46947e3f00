package s3

import (
	"errors"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/s3err"
)

// enter finds the bucket that the request is about, and checks the rights that the head decides. From then on the request's context
// reaches only a bucket in which those rights were checked.
func (c *call) enter(op operation) (err error) {
	if c.Bucket == "" || c.Op == request.CreateBucket {
		c.in = &bucket{Bucket: objects.Bucket{Name: c.Bucket}}
		return c.checkRights(op)
	}
	// Remembered settings only ever allow a request. The store is asked before a refusal, so a new bucket never has the rules of an old one.
	if c.in, _ = c.server.settings.Recent(c.Bucket); c.in != nil && c.mayRecall(op) && c.checkRights(op) == nil {
		c.counts, c.ctx = c.server.metrics.ofBucket(c.Bucket), objects.Judged(c.ctx, &c.in.Bucket, c.enterSuccessor)
		return nil
	}
	c.in, err = c.server.settings.Read(c.ctx, c.Bucket)
	// A policy that can't be read keeps everybody out, but for the admin who comes to replace it.
	aboutPolicy := c.Op == "GetBucketPolicy" || c.Op == "PutBucketPolicy" || c.Op == "DeleteBucketPolicy"
	if err != nil && (!aboutPolicy || !errors.Is(err, errPolicy)) {
		return err
	}
	c.counts, c.ctx = c.server.metrics.ofBucket(c.Bucket), objects.Judged(c.ctx, &c.in.Bucket, nil)
	return c.checkRights(op)
}

// mayRecall reports whether the request may be judged by settings that are up to a second old. The rights for the null version depend on
// the state of versioning, and the deletion of a version may bypass a lock.
func (c *call) mayRecall(op operation) bool {
	version := c.versionID()
	return op.frequent && version != objects.NullVersion && (version == "" || c.Op != request.DeleteObject)
}

// enterSuccessor judges a frequent operation again, because another gateway has replaced the remembered bucket.
func (c *call) enterSuccessor(successor *objects.Bucket) error {
	before := c.in
	in, err := c.server.parseBucket(successor)
	if err != nil {
		return err
	}
	c.in = in
	if err := c.checkRights(operations[c.Op]); err != nil || c.Op != request.PutObject {
		return err
	}
	if _, err := c.describeWrite(); err != nil {
		return err
	}
	if in.Encryption != before.Encryption || in.Ownership != before.Ownership || in.Ownership != "" && in.Owner != before.Owner {
		// The object has got its encryption, its owner and its ACL by the old settings.
		return s3err.ServiceUnavailable.Because("The bucket was replaced during the upload: send the object again.")
	}
	return nil
}

// checkRights judges the head of a request in c.in.
func (c *call) checkRights(op operation) error {
	c.provisional, c.undecided = false, nil
	switch owner := c.Get("x-amz-expected-bucket-owner"); {
	case owner != "" && owner != c.in.Owner && c.Bucket != "" && c.Op != request.CreateBucket:
		return s3err.AccessDenied
	case op.serve == nil:
		return s3err.NotImplemented.Because("%s is not implemented", c.Op)
	case c.signer == "" && (c.Op == "PutBucketAcl" || c.Op == "PutObjectAcl"): // as in AWS, whatever a policy or an ACL says
		return c.denied()
	case !op.judges && !c.admitted():
		return c.refusal()
	case c.Op == "DeleteObjects" && c.signer == "" && !access.AllowedSomewhere(c.who, c.in.policy, c.Op, c.Bucket) && !c.allowed(c.Op, ""):
		return c.denied() // a user gets an error for each key, as in S3
	}
	return c.checkNarrowing()
}
