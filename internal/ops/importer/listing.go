package importer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/internal/ops/gateway"
)

// version is a version or a delete marker in a listing of the source or of the cluster.
type version struct {
	objects.Foreign
	// hinted says that the source's listing has shown the metadata, the tags and the lock. Only MinIO's does.
	hinted bool
	// unreadable says why the source can't deliver the content, if its listing tells.
	unreadable string
	// hidesOlder says that clients of the cluster get an older content of the key while this version is missing.
	hidesOlder bool
}

// listedVersion is an element Version, DeleteMarker or Contents.
type listedVersion struct {
	XMLName                 xml.Name
	Key, ETag, StorageClass string
	ID                      string `xml:"VersionId"`
	Size                    int64
	LastModified            time.Time
	UserTags                string
	UserMetadata            *struct {
		Fields []struct {
			XMLName xml.Name
			Value   string `xml:",chardata"`
		} `xml:",any"`
	}
}

// listing is a page of ListObjectVersions or of ListObjectsV2.
type listing struct {
	XMLName      xml.Name
	Entries      []listedVersion `xml:",any"` // several kinds of element, whose order counts
	EncodingType string
	IsTruncated  bool
	NextKey      string `xml:"NextKeyMarker"`
	NextVersion  string `xml:"NextVersionIdMarker"`
	NextToken    string `xml:"NextContinuationToken"`
}

// parseListing returns the versions of a page, and the parameters for the next page, or nil.
func parseListing(document []byte, versioned bool) (page []version, next url.Values, err error) {
	var l listing
	if err := xml.NewDecoder(bytes.NewReader(document)).Decode(&l); err != nil {
		return nil, nil, err
	}
	if root := l.XMLName.Local; root != "ListBucketResult" && !versioned || root != "ListVersionsResult" && versioned {
		return nil, nil, fmt.Errorf("it begins with %.50q", root)
	}
	unescape := func(text *string) {
		if l.EncodingType == "url" && err == nil {
			*text, err = url.QueryUnescape(*text)
		}
	}
	page = make([]version, 0, len(l.Entries))
	for i := range l.Entries {
		if e := &l.Entries[i]; e.XMLName.Local == "Version" || e.XMLName.Local == "DeleteMarker" || e.XMLName.Local == "Contents" {
			unescape(&e.Key)
			page = append(page, e.version())
		}
	}
	switch unescape(&l.NextKey); {
	case !l.IsTruncated:
	case versioned && l.NextKey != "":
		if next = (url.Values{"key-marker": {l.NextKey}}); l.NextVersion != "" {
			next.Set("version-id-marker", l.NextVersion)
		}
	case !versioned && l.NextToken != "":
		next = url.Values{"continuation-token": {l.NextToken}}
	default:
		err = errors.New("it is truncated, and does not say where it goes on")
	}
	return page, next, err
}

func (e *listedVersion) version() (v version) {
	if e.UserMetadata != nil {
		header := make(http.Header, len(e.UserMetadata.Fields))
		for _, f := range e.UserMetadata.Fields {
			header.Set(f.XMLName.Local, f.Value)
		}
		tags, err := url.ParseQuery(e.UserTags)
		v.hinted = describe(&v.Object, header) == nil && err == nil
		for name := range tags {
			set(&v.Tags, name, tags.Get(name))
		}
		if header.Get("X-Amz-Server-Side-Encryption-Customer-Algorithm") != "" {
			v.unreadable = customerKeyText
		}
	}
	v.Key, v.VersionID, v.Modified = e.Key, cmp.Or(e.ID, objects.NullVersion), e.LastModified
	if v.DeleteMarker = e.XMLName.Local == "DeleteMarker"; !v.DeleteMarker {
		v.ETag, v.Size, v.StorageClass = strings.Trim(e.ETag, `"`), e.Size, storageClass(e.StorageClass)
	}
	return v
}

// listed yields the pages of the source's versions whose keys have a prefix. The versions of a key come from new to old.
func (b *bucket) listed(ctx context.Context, prefix string) iter.Seq2[[]version, error] {
	return func(yield func([]version, error) bool) {
		for position := (url.Values{}); position != nil; {
			query := url.Values{"encoding-type": {"url"}, "prefix": {prefix}, "max-keys": {"1000"}, "list-type": {"2"}}
			if b.settings.versioned() { // several servers can't list the versions of a bucket without versioning
				query.Del("list-type")
				query.Set("versions", "")
			}
			if b.Source.isMinIO {
				query.Set("metadata", "true")
			}
			for name := range position {
				query.Set(name, position.Get(name))
			}
			var page []version
			var next url.Values
			err := b.Source.persist(ctx, func() error {
				document, err := b.Source.document(ctx, gateway.Request{Bucket: b.name, Query: query})
				if err != nil {
					return err
				}
				if page, next, err = parseListing(document, b.settings.versioned()); err != nil {
					return sourceError{fmt.Errorf("its listing can't be read: %w", err)}
				}
				return nil
			})
			if err == nil && next != nil && next.Encode() == position.Encode() {
				err = errors.New("the source's listing does not advance")
			}
			if position = next; !yield(page, err) || err != nil {
				return
			}
		}
	}
}

// ahead reads the next page while the caller works on one.
func ahead(pages iter.Seq2[[]version, error]) iter.Seq2[[]version, error] {
	type result struct {
		page []version
		err  error
	}
	return func(yield func([]version, error) bool) {
		results, done := make(chan result), make(chan struct{})
		defer close(done)
		go func() {
			defer close(results)
			for page, err := range pages {
				select {
				case results <- result{page, err}:
				case <-done:
					return
				}
			}
		}()
		for r := range results {
			if !yield(r.page, r.err) {
				return
			}
		}
	}
}

// maxVersions bounds the versions of one key, and the versions in all workers' hands. Each takes about a kilobyte.
const maxVersions = 50_000

// byKey yields the versions of each key. Of a key with too many it yields maxVersions and one.
func byKey(pages iter.Seq2[[]version, error]) iter.Seq2[[]version, error] {
	return func(yield func([]version, error) bool) {
		var key []version
		for page, err := range pages {
			if err != nil {
				yield(nil, err)
				return
			}
			for i := range page {
				if len(key) > 0 && key[0].Key != page[i].Key {
					if !yield(key, nil) {
						return
					}
					key = nil
				}
				if len(key) <= maxVersions {
					key = append(key, page[i])
				}
			}
		}
		if len(key) > 0 {
			yield(key, nil)
		}
	}
}

// ofKey returns the versions of one key from a listing in which it comes first, if at all.
func ofKey(pages iter.Seq2[[]version, error], key string) ([]version, error) {
	for versions, err := range byKey(pages) {
		if err != nil || versions[0].Key == key {
			return versions, err
		}
		break
	}
	return nil, nil
}
