package gateway

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"weed/internal/wire"
	"weed/s3/xmlbody"
)

// The states of versioning. A bucket that never had versioning has the state "".
const (
	Enabled   = "Enabled"
	Suspended = "Suspended"
)

// Versioning returns the state of a bucket's versioning.
func (c *Client) Versioning(ctx context.Context, bucket string) (string, error) {
	var v struct{ Status string }
	err := c.GetXML(ctx, Request{Bucket: bucket, Query: Sub("versioning")}, &v)
	return v.Status, err
}

// SetVersioning enables or suspends versioning.
func (c *Client) SetVersioning(ctx context.Context, bucket, state string) error {
	return c.Put(ctx, Request{Bucket: bucket, Query: Sub("versioning")}, xmlbody.AppendNested(nil, state, "VersioningConfiguration", "Status"))
}

// Version is a version or a delete marker in a listing.
type Version struct {
	XMLName xml.Name
	Object
	ID       string `xml:"VersionId"`
	IsLatest bool
}

// IsMarker reports whether the entry is a delete marker.
func (v *Version) IsMarker() bool { return v.XMLName.Local == "DeleteMarker" }

// VersionQuery selects a page of versions.
type VersionQuery struct {
	Prefix, Delimiter      string
	AfterKey, AfterVersion string // without AfterVersion, the page begins after all versions of AfterKey
	Limit                  int
}

// VersionListing is a page of versions. The versions of a key are listed newest first.
type VersionListing struct {
	Versions    []Version `xml:",any"` // two kinds of element, whose order counts
	Folders     []string  `xml:"CommonPrefixes>Prefix"`
	IsTruncated bool
	NextKey     string `xml:"NextKeyMarker"`
	NextVersion string `xml:"NextVersionIdMarker"`
}

// Versions returns a page of versions and delete markers.
func (c *Client) Versions(ctx context.Context, bucket string, q VersionQuery) (page VersionListing, err error) {
	query := queryOf("encoding-type", "url", "max-keys", strconv.Itoa(q.Limit), "delimiter", q.Delimiter, "key-marker", q.AfterKey, "version-id-marker", q.AfterVersion)
	query.Set("versions", "")
	query.Set("prefix", q.Prefix)
	if err := c.GetXML(ctx, Request{Bucket: bucket, Query: query}, &page); err != nil {
		return page, err
	}
	page.Versions = slices.DeleteFunc(page.Versions, func(v Version) bool { return v.ID == "" }) // the other elements of the document
	page.NextKey, err = url.QueryUnescape(page.NextKey)
	for i := 0; i < len(page.Versions) && err == nil; i++ {
		page.Versions[i].Key, err = url.QueryUnescape(page.Versions[i].Key)
	}
	for i := 0; i < len(page.Folders) && err == nil; i++ {
		page.Folders[i], err = url.QueryUnescape(page.Folders[i])
	}
	return page, err
}

// AtVersion returns the request for one version of its object. With "" the request stays about the current version.
func (r Request) AtVersion(id string) Request {
	if id != "" {
		query := url.Values{"versionId": {id}}
		for name, values := range r.Query {
			query[name] = values
		}
		r.Query = query
	}
	return r
}

// Restore copies a version, with its metadata and tags, to a new current version. described is the response to the version's HEAD.
func (c *Client) Restore(ctx context.Context, bucket, key, id string, described http.Header) error {
	const redirect = "X-Amz-Website-Redirect-Location" // the one header that a copy drops
	r := Request{Method: http.MethodPut, Bucket: bucket, Key: key, Header: http.Header{}}
	r.Header.Set("X-Amz-Copy-Source", r.head("").Path+"?versionId="+escape(id))
	if to := described.Get(redirect); to != "" {
		r.Header.Set(redirect, to)
	}
	return c.doXML(ctx, r, nil)
}

// IsLocked reports whether object lock has refused a request.
func IsLocked(err error) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Status == http.StatusForbidden &&
		wire.RefusalOf(wire.Refusal(refused.Header.Get(wire.HeaderRefusal)), refused.Message) == wire.RefusedLocked
}
