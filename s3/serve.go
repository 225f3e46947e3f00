package s3

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/valyala/fasthttp"

	"weed/filer/objects"
	"weed/internal/httpx"
	"weed/internal/trace"
	"weed/s3/access"
	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/signature"
)

// A call is a request on its way through the gateway. It is used again when it is answered; what is read or kept longer
// than that has strings of its own.
type call struct {
	request.Call
	server *Server
	http   *fasthttp.RequestCtx
	ctx    context.Context
	now    time.Time
	id     string
	who    *access.Identity
	body   *signature.Body // nil when there is none
	in     *bucket         // that the request is about, nil until it is found
	counts *bucketCounts   // nil unless the bucket is there
	found  *objects.Object // by a read, also if its conditions fail

	working bool // after the handler has returned: see slowly

	fields [48]request.Field // room for Call.Fields
}

var calls = sync.Pool{New: func() any { return new(call) }}

// handle answers one request.
func (s *Server) handle(ctx *fasthttp.RequestCtx) {
	if s.servePage(ctx) {
		return
	}
	c := calls.Get().(*call)
	c.id = httpx.Trace(ctx)
	c.server, c.http, c.ctx, c.now = s, ctx, trace.With(s.life, c.id), s.now()
	err := c.serve()
	c.body.Close()
	if err != nil {
		c.fail(err)
	}
	c.answerOrigin()
	c.set("x-amz-request-id", c.id)
	s.metrics.count(c.Method, ctx.Response.StatusCode())
	c.counts.count(ctx)
	if c.working {
		return // and still needs the call
	}
	clear(c.fields[:len(c.Fields)])
	*c = call{}
	calls.Put(c)
}

// serve is what happens to every request, in this order. Its error is what the client is told.
func (c *call) serve() error {
	head := c.readHead()
	var err error
	c.Call, err = request.Parse(head, c.server.cfg.Domains)
	c.own()
	if err != nil {
		return err
	}
	switch c.Op {
	case request.Preflight: // browsers don't sign it
		return c.preflight()
	case request.PostObject: // the signature is in the form
		return c.postObject()
	}
	op := operations[c.Op]
	opened, err := c.server.verifier.Open(&c.Call, c.stream(), c.length(), op.sums, c.now)
	if err != nil {
		return c.unidentified(err)
	}
	c.body = opened.Body
	c.identify(opened.AccessKey)
	if op.serve == nil && opened.AccessKey == "" {
		return c.denied()
	}
	if err := c.enter(); err != nil {
		return err
	}
	if op.serve == nil {
		return s3err.NotImplemented.Because("%s is not implemented", c.Op)
	}
	if !op.judges && !c.allowed(c.Op, c.Key) {
		return c.denied()
	}
	if err := c.CheckFields(); err != nil {
		return err
	}
	if err := c.checkNarrowing(); err != nil {
		return err
	}
	return op.serve(c)
}

// readHead takes the head of the request as it was sent, without copying it.
func (c *call) readHead() request.Head {
	h := &c.http.Request.Header
	head := request.Head{Method: text(h.Method()), Host: text(h.Host()), Fields: c.fields[:0],
		// Whoever sends it: a host that is not the signed one gives nobody a right, and proxies need no list.
		Forwarded: true}
	head.SetTarget(text(h.RequestURI()))
	for name, value := range h.All() {
		head.Fields = append(head.Fields, request.Field{Name: text(name), Value: text(value)})
	}
	return head
}

// own gives the call a bucket and a key of its own: stores keep them, and the request's buffer is used again.
func (c *call) own() { c.Bucket, c.Key = strings.Clone(c.Bucket), strings.Clone(c.Key) }

// text is b as a string that is good as long as b is.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// stream is the body as it arrives.
func (c *call) stream() io.Reader {
	if r := httpx.Stream(c.http); r != nil {
		return r
	}
	return http.NoBody
}

// length is the body's, -1 if it comes in chunks of HTTP.
func (c *call) length() int64 {
	if !c.http.Request.IsBodyStream() {
		return 0
	}
	return int64(max(c.http.Request.Header.ContentLength(), -1))
}

// enter finds the bucket that the request is about. That of a new one is not there.
func (c *call) enter() error {
	if c.Bucket == "" || c.Op == request.CreateBucket {
		c.in = &bucket{}
		return nil
	}
	var err error
	if c.in, err = c.server.settings.of(c.ctx, c.Bucket); err != nil {
		return err
	}
	c.counts = c.server.metrics.ofBucket(c.Bucket)
	if owner := c.Get("x-amz-expected-bucket-owner"); owner != "" && owner != c.in.Owner {
		return s3err.AccessDenied
	}
	return nil
}

// allowed reports whether the client may do op in this bucket. For listings key is their prefix.
func (c *call) allowed(op request.Operation, key string) bool {
	return access.Allowed(c.who, c.in.policy.For(c), op, c.Bucket, key)
}

// An operation is how one is served.
type operation struct {
	serve  func(*call) error
	judges bool         // the handler asks for rights itself, because they depend on more than bucket and key
	sums   checksum.Set // that its body computes in any case
}

// operations are those that this server does. Everything else that the service model knows is refused by name.
var operations map[request.Operation]operation

func init() { // handlers look at it, too
	operations = map[request.Operation]operation{
		request.ListBuckets:   {serve: (*call).listBuckets, judges: true},
		request.CreateBucket:  {serve: (*call).createBucket},
		request.HeadBucket:    {serve: (*call).headBucket},
		request.DeleteBucket:  {serve: (*call).deleteBucket},
		"GetBucketLocation":   {serve: (*call).getBucketLocation},
		"GetBucketTagging":    {serve: (*call).getBucketTagging},
		"PutBucketTagging":    {serve: (*call).putBucketTagging},
		"DeleteBucketTagging": {serve: (*call).deleteBucketTagging},
		"GetBucketCors":       {serve: (*call).getBucketCORS},
		"PutBucketCors":       {serve: (*call).putBucketCORS},
		"DeleteBucketCors":    {serve: (*call).deleteBucketCORS},
		"GetBucketPolicy":     {serve: (*call).getBucketPolicy},
		"PutBucketPolicy":     {serve: (*call).putBucketPolicy},
		"DeleteBucketPolicy":  {serve: (*call).deleteBucketPolicy},

		request.ListObjects:   {serve: (*call).listObjects, judges: true},
		request.ListObjectsV2: {serve: (*call).listObjects, judges: true},
		"ListObjectVersions":  {serve: (*call).listVersions, judges: true},

		request.PutObject:     {serve: (*call).putObject, sums: stored},
		request.CopyObject:    {serve: (*call).copyObject},
		request.GetObject:     {serve: (*call).getObject},
		request.HeadObject:    {serve: (*call).getObject},
		"GetObjectAttributes": {serve: (*call).getObjectAttributes},
		request.DeleteObject:  {serve: (*call).deleteObject},
		"DeleteObjects":       {serve: (*call).deleteObjects, judges: true},
		"GetObjectTagging":    {serve: (*call).getObjectTagging},
		"PutObjectTagging":    {serve: (*call).putObjectTagging},
		"DeleteObjectTagging": {serve: (*call).deleteObjectTagging},

		"CreateMultipartUpload":         {serve: (*call).createUpload},
		request.UploadPart:              {serve: (*call).uploadPart},
		request.UploadPartCopy:          {serve: (*call).uploadPartCopy},
		request.ListParts:               {serve: (*call).listParts},
		request.CompleteMultipartUpload: {serve: (*call).completeUpload},
		request.AbortMultipartUpload:    {serve: (*call).abortUpload},
		"ListMultipartUploads":          {serve: (*call).listUploads, judges: true},

		"GetBucketAcl":          {serve: (*call).getACL},
		"PutBucketAcl":          {serve: (*call).putACL},
		"GetObjectAcl":          {serve: (*call).getACL},
		"PutObjectAcl":          {serve: (*call).putACL},
		"GetBucketPolicyStatus": {serve: (*call).getPolicyStatus},

		"GetPublicAccessBlock":          {serve: (*call).getPublicAccess},
		"PutPublicAccessBlock":          {serve: (*call).putPublicAccess},
		"DeletePublicAccessBlock":       {serve: (*call).deletePublicAccess},
		"GetBucketOwnershipControls":    {serve: (*call).getOwnership},
		"PutBucketOwnershipControls":    {serve: (*call).putOwnership},
		"DeleteBucketOwnershipControls": {serve: (*call).deleteOwnership},

		"DeleteBucketEncryption":  {serve: (*call).removeUnset},
		"DeleteBucketLifecycle":   {serve: (*call).removeUnset},
		"DeleteBucketReplication": {serve: (*call).removeUnset},
		"DeleteBucketWebsite":     {serve: (*call).removeUnset},
	}
	for op := range unsets {
		operations[op] = operation{serve: (*call).getUnset}
	}
}
