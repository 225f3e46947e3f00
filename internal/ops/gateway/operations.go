package gateway

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"net/url"
	"time"

	"golang.org/x/sync/errgroup"
)

// parallel is how many requests of one visitor are in flight.
const parallel = 16

// Each calls do for several items at a time, and stops at the first error.
func Each[T any](ctx context.Context, items []T, do func(context.Context, *T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallel)
	for i := range items {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return do(ctx, &items[i])
		})
	}
	return group.Wait()
}

// Bucket is an entry in the list of buckets.
type Bucket struct {
	Name         string
	CreationDate time.Time
}

// Buckets is a page of the buckets that the key has rights in.
type Buckets struct {
	Owner string   `xml:"Owner>DisplayName"` // the account of the key
	List  []Bucket `xml:"Buckets>Bucket"`
	Next  string   `xml:"ContinuationToken"`
}

// Buckets returns up to 2,000 buckets with a prefix. from is "", or Next of the page before.
func (c *Client) Buckets(ctx context.Context, prefix, from string) (page Buckets, err error) {
	err = c.GetXML(ctx, Request{Query: url.Values{"max-buckets": {"2000"}, "prefix": {prefix}, "continuation-token": {from}}}, &page)
	return page, err
}

// IsPublic reports whether clients without a key may do something in a bucket.
func (c *Client) IsPublic(ctx context.Context, bucket string) (bool, error) {
	var status struct{ IsPublic bool }
	err := c.GetXML(ctx, Request{Bucket: bucket, Query: Sub("policyStatus")}, &status)
	return status.IsPublic, Optional(err)
}

// Optional returns nil for the error of a setting that nobody has set.
func Optional(err error) error {
	var refused *Error
	if errors.As(err, &refused) && refused.Status == http.StatusNotFound && refused.Code != "NoSuchBucket" && refused.Code != "NoSuchKey" {
		return nil
	}
	return err
}

// Object is an entry in a listing.
type Object struct {
	Key          string
	Size         uint64
	LastModified time.Time
}

// Listing is a page of up to 1,000 objects and folders.
type Listing struct {
	Objects []Object `xml:"Contents"`
	Folders []string `xml:"CommonPrefixes>Prefix"`
	Next    string   `xml:"NextContinuationToken"`
}

// List returns a page of a bucket. from is "", or Next of the page before.
func (c *Client) List(ctx context.Context, bucket, prefix, delimiter, from string) (page Listing, err error) {
	query := queryOf("list-type", "2", "encoding-type", "url", "delimiter", delimiter, "continuation-token", from) // XML can't hold every character of a key
	query.Set("prefix", prefix)
	err = c.GetXML(ctx, Request{Bucket: bucket, Query: query}, &page)
	for i := 0; i < len(page.Objects) && err == nil; i++ {
		page.Objects[i].Key, err = url.QueryUnescape(page.Objects[i].Key)
	}
	for i := 0; i < len(page.Folders) && err == nil; i++ {
		page.Folders[i], err = url.QueryUnescape(page.Folders[i])
	}
	return page, err
}

// Head returns the headers of an object.
func (c *Client) Head(ctx context.Context, bucket, key string) (http.Header, error) {
	return c.HeadVersion(ctx, bucket, key, "")
}

// HeadVersion returns the headers of a version, or of the current version if id is "".
func (c *Client) HeadVersion(ctx context.Context, bucket, key, id string) (http.Header, error) {
	response, err := c.Open(ctx, Request{Method: http.MethodHead, Bucket: bucket, Key: key}.AtVersion(id))
	if err != nil {
		return nil, err
	}
	return response.Header, response.Body.Close()
}

// Describe replaces the headers and the metadata of an object, if it still has that ETag. It copies the object to itself.
func (c *Client) Describe(ctx context.Context, bucket, key, etag string, header http.Header) error {
	r := Request{Method: http.MethodPut, Bucket: bucket, Key: key, Header: header.Clone()}
	r.Header.Set("X-Amz-Copy-Source", r.head("").Path)
	r.Header.Set("X-Amz-Copy-Source-If-Match", etag)
	r.Header.Set("X-Amz-Metadata-Directive", "REPLACE")
	return c.doXML(ctx, r, nil)
}

// Pair is a tag, or an entry of metadata.
type Pair struct{ Key, Value string }

type tagging struct {
	XMLName xml.Name `xml:"Tagging"`
	Tags    []Pair   `xml:"TagSet>Tag"`
}

// Tags returns the tags of an object, or of the bucket if key is "".
func (c *Client) Tags(ctx context.Context, bucket, key string) ([]Pair, error) {
	var t tagging
	err := c.GetXML(ctx, Request{Bucket: bucket, Key: key, Query: Sub("tagging")}, &t)
	return t.Tags, Optional(err)
}

// SetTags replaces the tags of an object, or of the bucket if key is "".
func (c *Client) SetTags(ctx context.Context, bucket, key string, tags []Pair) error {
	r := Request{Bucket: bucket, Key: key, Query: Sub("tagging")}
	if len(tags) == 0 {
		return c.Delete(ctx, r)
	}
	return c.PutXML(ctx, r, tagging{Tags: tags})
}
