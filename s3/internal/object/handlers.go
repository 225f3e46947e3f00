// Package object serves the operations on single objects and their versions: reads, writes, copies and deletions, and their tags, ACLs and locks.
package object

import (
	"time"

	"weed/filer/objects"
	"weed/internal/bucket/events"
	"weed/s3/internal/call"
	"weed/s3/internal/grants"
	"weed/s3/internal/rights"
	"weed/s3/internal/write"
	"weed/s3/request"
	"weed/s3/xmlbody"
)

// Handlers serve the operations on objects.
type Handlers struct {
	Buckets   *objects.Buckets
	Writes    *write.Preparer
	ACLs      *grants.Translator
	SlowAfter time.Duration // how long a client hears nothing of a slow copy
}

// Operations returns the operations of this package.
func (h *Handlers) Operations() call.Operations {
	return call.Operations{
		request.GetObject:     {Serve: h.getObject, Confirms: rights.OfObject, Frequent: true},
		request.HeadObject:    {Serve: h.getObject, Confirms: rights.OfObject, Frequent: true},
		"GetObjectAttributes": {Serve: h.getObjectAttributes, Confirms: rights.OfObject},

		request.PutObject:  {Serve: h.putObject, Check: h.checkPut, Recheck: h.recheckPut, Sums: DefaultSums, Frequent: true},
		request.PostObject: {Serve: h.postObject, Unsigned: true, Event: events.Post},
		request.CopyObject: {Serve: h.copyObject, Event: events.Copy},

		request.DeleteObject: {Serve: h.deleteObject, Frequent: true},
		"DeleteObjects":      {Serve: h.deleteObjects, Judges: true, MaxDocument: xmlbody.MaxListBytes},

		"GetObjectTagging":    {Serve: h.getObjectTagging, Confirms: rights.OfObject},
		"PutObjectTagging":    {Serve: h.putObjectTagging, MaxDocument: xmlbody.MaxConfigBytes, Confirms: rights.OfObject | rights.OfBody, Event: events.TagsPut},
		"DeleteObjectTagging": {Serve: h.deleteObjectTagging, Confirms: rights.OfObject, Event: events.TagsDeleted},

		"GetObjectAcl": {Serve: h.getACL, Confirms: rights.OfObject},
		"PutObjectAcl": {Serve: h.putObjectACL, MaxDocument: xmlbody.MaxConfigBytes, Confirms: rights.OfObject, Event: events.ACLPut},

		"GetObjectRetention": {Serve: h.getRetention},
		"PutObjectRetention": {Serve: h.putRetention, MaxDocument: xmlbody.MaxConfigBytes, Confirms: rights.OfBody, Event: events.RetentionPut},
		"GetObjectLegalHold": {Serve: h.getLegalHold},
		"PutObjectLegalHold": {Serve: h.putLegalHold, MaxDocument: xmlbody.MaxConfigBytes, Confirms: rights.OfBody},
	}
}
