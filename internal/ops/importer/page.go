package importer

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/filer/objects"
)

// listedVersion is an element Version, DeleteMarker or Contents.
type listedVersion struct {
	XMLName                               xml.Name
	Key, ETag, StorageClass, LastModified string
	ID                                    string `xml:"VersionId"`
	Size                                  int64
	IsLatest                              bool
	UserTags                              string
	UserMetadata                          *struct {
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

// parseListing returns the versions of a page as they are listed, and the parameters for the next page, or nil.
func parseListing(document []byte, versioned bool) (page []version, next url.Values, err error) {
	l, err := decodeListing(document)
	if err != nil {
		return nil, nil, err
	}
	if root := l.XMLName.Local; root != "ListBucketResult" && !versioned || root != "ListVersionsResult" && versioned {
		return nil, nil, fmt.Errorf("it begins with %.50q", root)
	}
	page = make([]version, 0, len(l.Entries))
	for i := range l.Entries {
		if e := &l.Entries[i]; e.XMLName.Local == "Version" || e.XMLName.Local == "DeleteMarker" || e.XMLName.Local == "Contents" {
			e.Key = l.unescape(e.Key)
			page = append(page, e.version())
		}
	}
	switch {
	case !l.IsTruncated:
	case versioned && l.NextKey != "":
		if next = (url.Values{"key-marker": {l.keyMarker(page)}}); l.NextVersion != "" {
			next.Set("version-id-marker", l.NextVersion)
		}
	case !versioned && l.NextToken != "":
		next = url.Values{"continuation-token": {l.NextToken}}
	default:
		err = errors.New("it is truncated, and does not say where it goes on")
	}
	return page, next, err
}

// controlCharacter finds what may be a character that XML 1.0 forbids.
var controlCharacter = regexp.MustCompile(`[\x00-\x08\x0b\x0c\x0e-\x1f]|&#(?:x[0-9a-fA-F]+|[0-9]+);`)

// standIns is the first of 32 characters for private use, which stand for the control characters while a page is parsed.
const standIns = 0x10FF00

// decodeListing also reads the keys with control characters of a server that ignores the request to encode keys. Its page is no valid XML.
func decodeListing(document []byte) (*listing, error) {
	l := &listing{}
	err := xml.Unmarshal(document, l)
	if !errors.As(err, new(*xml.SyntaxError)) {
		return l, err
	}
	l = &listing{}
	err = xml.Unmarshal(controlCharacter.ReplaceAllFunc(document, func(found []byte) []byte {
		code := uint64(found[0])
		if digits, isHex := strings.CutPrefix(strings.Trim(string(found), "&#;"), "x"); isHex {
			code, _ = strconv.ParseUint(digits, 16, 8) // a larger number gives the maximum
		} else if len(found) > 1 {
			code, _ = strconv.ParseUint(digits, 10, 8)
		}
		if code >= ' ' {
			return found
		}
		return []byte(string(rune(standIns + code)))
	}), l)
	restore := func(r rune) rune {
		if r >= standIns && r < standIns+' ' {
			return r - standIns
		}
		return r
	}
	for i := range l.Entries {
		l.Entries[i].Key = strings.Map(restore, l.Entries[i].Key)
	}
	l.NextKey, l.NextToken = strings.Map(restore, l.NextKey), strings.Map(restore, l.NextToken)
	return l, err
}

// unescape decodes a key. A text that can't be decoded was not encoded.
func (l *listing) unescape(key string) string {
	if decoded, err := url.QueryUnescape(key); err == nil && l.EncodingType == "url" {
		return decoded
	}
	return key
}

// keyMarker returns the key after which the next page begins. Older releases of Ceph encode the keys and not the marker, so the marker
// is taken as it is if it then names the end of the page.
func (l *listing) keyMarker(page []version) string {
	has := func(key string) bool { return slices.ContainsFunc(page, func(v version) bool { return v.Key == key }) }
	decoded := l.unescape(l.NextKey)
	if has(l.NextKey) && (page[len(page)-1].Key == l.NextKey || !has(decoded)) {
		return l.NextKey
	}
	return decoded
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
	v.Key, v.VersionID, v.current = e.Key, cmp.Or(e.ID, objects.NullVersion), e.IsLatest
	var err error
	if v.Modified, err = time.Parse(time.RFC3339, e.LastModified); err != nil || e.Size < 0 {
		v.unreadable = fmt.Sprintf("the source lists it with the time %.50q and the size %d", e.LastModified, e.Size)
	}
	if v.DeleteMarker = e.XMLName.Local == "DeleteMarker"; !v.DeleteMarker {
		v.ETag, v.Size, v.StorageClass = strings.Trim(e.ETag, `"`), e.Size, storageClass(e.StorageClass)
	}
	return v
}
