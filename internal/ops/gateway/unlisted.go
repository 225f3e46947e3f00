package gateway

import (
	"context"
	"encoding/xml"
	"net/http"
	"net/url"
	"regexp"
)

// Unlisted sums up what takes space in a bucket, and is in no listing of objects. Delete markers do not count.
type Unlisted struct{ OldVersions, OldVersionBytes, Uploads, UploadBytes uint64 }

// Usage sums up what a bucket holds.
type Usage struct {
	Objects, ObjectBytes uint64 // the current ones
	Unlisted             Unlisted
}

// Usage lists all versions and open uploads of a bucket, and sums them up.
func (c *Client) Usage(ctx context.Context, bucket string) (sum Usage, _ error) {
	for q, more := (VersionQuery{Limit: 1000}), true; more; {
		page, err := c.Versions(ctx, bucket, q)
		if err != nil {
			return sum, err
		}
		for i := range page.Versions {
			switch v := &page.Versions[i]; {
			case v.IsMarker():
			case v.IsLatest:
				sum.Objects, sum.ObjectBytes = sum.Objects+1, sum.ObjectBytes+v.Size
			default:
				sum.Unlisted.OldVersions++
				sum.Unlisted.OldVersionBytes += v.Size
			}
		}
		q.AfterKey, q.AfterVersion, more = page.NextKey, page.NextVersion, page.IsTruncated
	}
	err := c.addUploads(ctx, bucket, &sum.Unlisted)
	return sum, err
}

func (c *Client) addUploads(ctx context.Context, bucket string, sum *Unlisted) error {
	for afterKey, afterUpload := "", ""; ; {
		var page struct {
			Uploads []struct {
				Key string
				ID  string `xml:"UploadId"`
			} `xml:"Upload"`
			IsTruncated bool
		}
		query := queryOf("encoding-type", "url", "key-marker", afterKey, "upload-id-marker", afterUpload)
		query.Set("uploads", "")
		err := c.GetXML(ctx, Request{Bucket: bucket, Query: query}, &page)
		if err != nil {
			return err
		}
		for _, u := range page.Uploads {
			if afterKey, err = url.QueryUnescape(u.Key); err != nil {
				return err
			}
			afterUpload = u.ID
			if bytes, err := c.uploadBytes(ctx, bucket, afterKey, u.ID); err == nil {
				sum.Uploads, sum.UploadBytes = sum.Uploads+1, sum.UploadBytes+bytes
			} else if !HasCode(err, "NoSuchUpload") { // it may have been completed meanwhile
				return err
			}
		}
		if !page.IsTruncated || len(page.Uploads) == 0 {
			return nil
		}
	}
}

func (c *Client) uploadBytes(ctx context.Context, bucket, key, upload string) (bytes uint64, err error) {
	for after := ""; ; {
		var page struct {
			Sizes       []uint64 `xml:"Part>Size"`
			Next        string   `xml:"NextPartNumberMarker"`
			IsTruncated bool
		}
		body, err := c.Do(ctx, Request{Method: http.MethodGet, Bucket: bucket, Key: key, Query: queryOf("uploadId", upload, "part-number-marker", after)})
		if err != nil {
			return 0, err
		}
		// ListParts has no encoding-type, and the parser refuses some characters that a key may have.
		if err := xml.Unmarshal(keyElement.ReplaceAll(body, nil), &page); err != nil {
			return 0, err
		}
		for _, size := range page.Sizes {
			bytes += size
		}
		if after = page.Next; !page.IsTruncated {
			return bytes, nil
		}
	}
}

var keyElement = regexp.MustCompile(`<Key>[^<]*</Key>`)
