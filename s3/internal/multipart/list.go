package multipart

import (
	"errors"

	"weed/filer/objects"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/reply"
	"weed/s3/xmlbody"
)

// listUploads lists the open uploads of a bucket.
func (h *Handlers) listUploads(c *call.Request) error {
	answer := xmlbody.Uploads{Bucket: c.Bucket, Prefix: c.Params.Get("prefix"), Delimiter: c.Params.Get("delimiter"),
		KeyMarker: c.Params.Get("key-marker"), UploadIDMarker: c.Params.Get("upload-id-marker")}
	var err1, err2 error
	answer.MaxUploads, err1 = arg.Number(c.Params, "max-uploads", arg.MaxListed, arg.MaxListed)
	answer.URL, err2 = arg.EncodesURL(c.Params)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if answer.MaxUploads == 0 {
		return c.Reply.XML(answer.AppendXML(nil))
	}
	opts := objects.UploadOptions{Prefix: answer.Prefix, Delimiter: answer.Delimiter, AfterKey: answer.KeyMarker, Limit: answer.MaxUploads}
	if opts.AfterKey != "" { // without that the other marker means nothing
		opts.AfterUpload = answer.UploadIDMarker
	}
	page, err := h.Buckets.Uploads(c.Ctx, c.Bucket, opts)
	if err != nil {
		return err
	}
	for i := range page.Uploads {
		u := &page.Uploads[i]
		answer.List = append(answer.List, xmlbody.Upload{Key: u.Key, ID: u.ID, Initiated: u.Modified, Owner: reply.Owner(u.Owner),
			Checksum: reply.Checksum(&u.Object), StorageClass: u.StorageClass})
		answer.NextKey, answer.NextUploadID = u.Key, u.ID
	}
	answer.Prefixes, answer.Truncated = page.Prefixes, page.More
	if n := len(page.Prefixes); n > 0 && page.Prefixes[n-1] > answer.NextKey {
		answer.NextKey, answer.NextUploadID = page.Prefixes[n-1], ""
	}
	return c.Reply.XML(answer.AppendXML(nil))
}

func (h *Handlers) listParts(c *call.Request) error {
	answer := xmlbody.Parts{Bucket: c.Bucket, Key: c.Key, UploadID: arg.UploadID(c.Params)}
	var err1, err2 error
	answer.MaxParts, err1 = arg.Number(c.Params, "max-parts", arg.MaxListed, arg.MaxListed)
	answer.Marker, err2 = arg.Number(c.Params, "part-number-marker", 1<<31-1, 0)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	upload, err := h.Buckets.Upload(c.Ctx, c.Bucket, c.Key, answer.UploadID)
	if err != nil {
		return err
	}
	showsChecksums, err := c.UnlockIfSent(upload)
	if err != nil {
		return err
	}
	showAbortDate(c, upload.Modified)
	answer.Owner, answer.Checksum, answer.StorageClass = reply.Owner(upload.Owner), reply.Checksum(upload), upload.StorageClass
	var parts []objects.Part
	if answer.MaxParts > 0 {
		if parts, answer.Truncated, err = h.Buckets.Parts(c.Ctx, c.Bucket, answer.UploadID, answer.Marker, answer.MaxParts); err != nil {
			return err
		}
	}
	if err := upload.RevealParts(parts); err != nil {
		return err
	}
	for i := range parts {
		if !showsChecksums {
			parts[i].Checksums = nil
		}
		answer.List = append(answer.List, reply.Part(&parts[i]))
		answer.Next = parts[i].Number
	}
	return c.Reply.XML(answer.AppendXML(nil))
}
