// Package multipart serves multipart uploads: it creates, lists, completes and aborts them, and stores their parts.
package multipart

import (
	"time"

	"weed/filer/objects"
	"weed/s3/internal/call"
	"weed/s3/internal/write"
	"weed/s3/request"
	"weed/s3/xmlbody"
)

// Handlers serve the operations on uploads.
type Handlers struct {
	Buckets   *objects.Buckets
	Writes    *write.Preparer
	SlowAfter time.Duration // how long a client hears nothing of a slow copy
}

// Operations returns the operations of this package.
func (h *Handlers) Operations() call.Operations {
	return call.Operations{
		"CreateMultipartUpload":         {Serve: h.createUpload},
		request.UploadPart:              {Serve: h.uploadPart, Check: h.checkPart, Frequent: true},
		request.UploadPartCopy:          {Serve: h.uploadPartCopy},
		request.ListParts:               {Serve: h.listParts, Lists: true},
		request.CompleteMultipartUpload: {Serve: h.completeUpload, MaxDocument: xmlbody.MaxListBytes},
		request.AbortMultipartUpload:    {Serve: h.abortUpload},
		"ListMultipartUploads":          {Serve: h.listUploads, Lists: true},
	}
}
