package s3

import (
	"errors"

	"weed/filer/objects"
	"weed/s3/xmlbody"
)

// listUploads shows the uploads of a bucket that nobody has finished.
func (c *call) listUploads() error {
	answer := xmlbody.Uploads{Bucket: c.Bucket, Prefix: c.Params.Get("prefix"), Delimiter: c.Params.Get("delimiter"),
		KeyMarker: c.Params.Get("key-marker"), UploadIDMarker: c.Params.Get("upload-id-marker")}
	var err1, err2 error
	answer.MaxUploads, err1 = c.number("max-uploads", maxListed, maxListed)
	answer.URL, err2 = c.encodesURL()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if answer.MaxUploads == 0 {
		return c.xml(answer.AppendXML(nil))
	}
	opts := objects.UploadOptions{Prefix: answer.Prefix, Delimiter: answer.Delimiter, AfterKey: answer.KeyMarker, Limit: answer.MaxUploads}
	if opts.AfterKey != "" { // without that the other marker means nothing
		opts.AfterUpload = answer.UploadIDMarker
	}
	page, err := c.server.buckets.Uploads(c.ctx, c.Bucket, opts)
	if err != nil {
		return err
	}
	for i := range page.Uploads {
		u := &page.Uploads[i]
		answer.List = append(answer.List, xmlbody.Upload{Key: u.Key, ID: u.ID, Initiated: u.Modified, Owner: ownerOf(u.Owner),
			Checksum: checksumIn(&u.Object), StorageClass: u.StorageClass})
		answer.NextKey, answer.NextUploadID = u.Key, u.ID
	}
	answer.Prefixes, answer.Truncated = page.Prefixes, page.More
	if n := len(page.Prefixes); n > 0 && page.Prefixes[n-1] > answer.NextKey {
		answer.NextKey, answer.NextUploadID = page.Prefixes[n-1], ""
	}
	return c.xml(answer.AppendXML(nil))
}
