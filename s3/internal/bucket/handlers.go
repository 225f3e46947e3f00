// Package bucket serves the operations on buckets as a whole: it creates, deletes and lists them, lists their objects, and rewinds them.
// Package config serves their settings.
package bucket

import (
	"context"
	"time"

	"weed/filer/objects"
	"weed/internal/bucket/events"
	"weed/internal/http/budget"
	"weed/s3/internal/call"
	"weed/s3/internal/grants"
	"weed/s3/internal/rights"
	"weed/s3/request"
	"weed/s3/xmlbody"
)

// Handlers serve the operations on buckets.
type Handlers struct {
	Buckets *objects.Buckets
	ACLs    *grants.Translator
	// Create is Buckets.Create with the gateway's settings for new buckets.
	Create    func(ctx context.Context, name string, b objects.Bucket) (*objects.Bucket, error)
	Ownership string        // of new buckets that ask for none
	SlowAfter time.Duration // how long a client hears nothing of a slow rewind

	listed *budget.Responses // see maxListedAtOnce
}

// Operations returns the operations of this package.
func (h *Handlers) Operations() call.Operations {
	h.listed = budget.NewResponses(maxListedAtOnce)
	return call.Operations{
		request.ListBuckets:  {Serve: h.listBuckets, Judges: true},
		request.CreateBucket: {Serve: h.createBucket, MaxDocument: xmlbody.MaxConfigBytes, Confirms: rights.OfBody},
		request.HeadBucket:   {Serve: headBucket},
		request.DeleteBucket: {Serve: h.deleteBucket},
		"GetBucketLocation":  {Serve: getBucketLocation},

		request.ListObjects:   {Serve: h.listObjects, Frequent: true, Lists: true},
		request.ListObjectsV2: {Serve: h.listObjects, Frequent: true, Lists: true},
		"ListObjectVersions":  {Serve: h.listVersions, Lists: true},

		"PreviewRewind": {Serve: h.rewind},
		"RewindBucket":  {Serve: h.rewind, Event: events.Copy},
	}
}
