package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/internal/bucket/sse"
	"weed/internal/ops/gateway"
	"weed/s3"
	"weed/s3/checksum"
	"weed/s3/xmlbody"
)

const customerKeyText = "it is encrypted with a key that only its client has (SSE-C)"

// isGone reports whether the source has said that it has no such version. A 404 for the bucket, or from a proxy, says nothing.
func isGone(err error) bool {
	var refused *gateway.Error
	return errors.As(err, &refused) && refused.Status == http.StatusNotFound && (refused.Code == "NoSuchVersion" || refused.Code == "NoSuchKey")
}

// explain is reason for a refused read of a version.
func explain(err error) string {
	var refused *gateway.Error
	switch {
	case !errors.As(err, &refused):
	case refused.Code == "InvalidObjectState":
		return "it is in a cold tier, and has to be restored at the source first"
	case refused.Status == http.StatusBadRequest && strings.Contains(strings.ToLower(refused.Message), "encrypt"):
		return customerKeyText
	case refused.Status == http.StatusPreconditionFailed || isGone(err):
		return "the source lists it, but does not deliver it"
	}
	return reason(err)
}

// request is about one version. id "" is the current one.
func (b *bucket) request(method, key, id string) gateway.Request {
	r := gateway.Request{Method: method, Bucket: b.name, Key: key, Header: http.Header{}}
	if b.settings.versioned() {
		return r.AtVersion(id)
	}
	return r
}

// probe asks for at most one byte of a version. Unlike the response to a HEAD, a refusal has a code.
func (b *bucket) probe(ctx context.Context, r gateway.Request) error {
	r.Method, r.Header = http.MethodGet, r.Header.Clone()
	r.Header.Set("Range", "bytes=0-0")
	response, err := b.Source.open(ctx, r)
	if err == nil {
		return response.Body.Close()
	}
	return err
}

const acceptEncoding = "Accept-Encoding"

// send sends a GET or a HEAD about the stored bytes of a version. size is their number, or negative if it is unknown.
func (b *bucket) send(ctx context.Context, r gateway.Request, size int64) (*http.Response, error) {
	r.Header.Set("X-Amz-Checksum-Mode", "ENABLED")
	r.Header.Set(acceptEncoding, "gzip") // otherwise Google Cloud Storage decompresses what is stored with gzip
	response, err := b.Source.open(ctx, r)
	r.Header.Set(acceptEncoding, "identity")
	if err == nil && mayBeCompressedOnTheWay(response, size) {
		_ = response.Body.Close()
		response, err = b.Source.open(ctx, r)
	}
	if r.Method == http.MethodHead && isRefusal(err) {
		err = cmp.Or(b.probe(ctx, r), err)
	}
	return response, err
}

// mayBeCompressedOnTheWay reports whether the server or a proxy may have added the gzip of a response.
func mayBeCompressedOnTheWay(response *http.Response, size int64) bool {
	h, length := response.Header, response.ContentLength
	return strings.Contains(strings.Join(h.Values("Content-Encoding"), ","), "gzip") && h.Get("X-Goog-Stored-Content-Encoding") != "gzip" &&
		(length < 0 || size >= 0 && length != size)
}

// read completes the description of a listed version. use, unless nil, gets the response.
func (b *bucket) read(ctx context.Context, method string, v *version, use func(*http.Response) error) error {
	r := b.request(method, v.Key, v.Version())
	if v.ETag != "" && !b.settings.versioned() { // SeaweedFS compares the condition with the latest version, whichever is asked for
		r.Header.Set("If-Match", `"`+v.ETag+`"`)
	}
	response, err := b.send(ctx, r, v.Size)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	h := response.Header
	if etag := strings.Trim(h.Get("ETag"), `"`); etag != v.ETag && etag != "" || response.ContentLength != v.Size && response.ContentLength >= 0 {
		return sourceError{&gateway.Error{Status: http.StatusPreconditionFailed}}
	}
	if class := h.Get("X-Amz-Storage-Class"); method == http.MethodHead && (class == "GLACIER" || class == "DEEP_ARCHIVE") && b.Mode == DryRun &&
		!strings.Contains(h.Get("X-Amz-Restore"), `ongoing-request="false"`) {
		return sourceError{&gateway.Error{Status: http.StatusForbidden, Code: "InvalidObjectState"}} // what a GET would say
	}
	if err := describe(&v.Object, h); err != nil {
		return err
	}
	// Some servers do not count the tags in their responses. The last run asks in any case.
	if count := h.Get("X-Amz-Tagging-Count"); count == "0" || count == "" && (b.Mode != Finish || b.Source.isMinIO && v.hinted && len(v.Tags) == 0) {
		v.Tags = nil
	} else if !v.hinted || count != fmt.Sprint(len(v.Tags)) {
		err = b.readTags(ctx, v)
	}
	if err != nil || use == nil {
		return err
	}
	return use(response)
}

func (b *bucket) readTags(ctx context.Context, v *version) error {
	r := b.request(http.MethodGet, v.Key, v.Version())
	r.Query = withParameter(r.Query, "tagging")
	var document struct {
		Tags []xmlbody.Tag `xml:"TagSet>Tag"`
	}
	v.Tags = nil
	err := b.Source.decode(ctx, r, &document)
	if isAbsent(err) && !isGone(err) {
		return nil
	}
	for _, t := range document.Tags {
		set(&v.Tags, t.Key, t.Value)
	}
	return err
}

func withParameter(query map[string][]string, name string) map[string][]string {
	set(&query, name, []string{""})
	return query
}

func set[T any](m *map[string]T, name string, value T) {
	if *m == nil {
		*m = map[string]T{}
	}
	(*m)[name] = value
}

// find returns what a listing would show of a version. id "" is the current version.
func (b *bucket) find(ctx context.Context, key, id string) (*version, error) {
	v := &version{Foreign: objects.Foreign{Object: objects.Object{Key: key, VersionID: id}}}
	response, err := b.send(ctx, b.request(http.MethodHead, key, id), -1)
	var refused *gateway.Error
	if errors.As(err, &refused) && id != "" && (refused.Header.Get("X-Amz-Delete-Marker") == "true" || refused.Code == "MethodNotAllowed") {
		v.DeleteMarker = true
		return v, nil
	}
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	h := response.Header
	v.VersionID, v.ETag, v.Size = cmp.Or(id, h.Get("X-Amz-Version-Id"), objects.NullVersion), strings.Trim(h.Get("ETag"), `"`), response.ContentLength
	v.StorageClass = storageClass(h.Get("X-Amz-Storage-Class"))
	if v.Modified, err = http.ParseTime(h.Get("Last-Modified")); err != nil || v.Size < 0 {
		return nil, difference("the source does not tell its time and its size")
	}
	return v, nil
}

// findUnlisted returns the source's versions of a key that the operator has named. Without a listing only the current version and the
// versions that earlier runs have brought can be found.
func (p *pass) findUnlisted(ctx context.Context, key string, here []version) (there []version, err error) {
	if there, err = ofKey(p.listed(ctx, key), key); err != nil || there != nil {
		return there, err
	}
	named := &version{Foreign: objects.Foreign{Object: objects.Object{Key: key}}}
	err = p.attempt(ctx, named, func() error {
		v, err := p.find(ctx, key, "")
		if isGone(err) {
			p.Report.Note(p.nameKey(key), "the file of keys names it, but the source has no current version of it")
			return nil
		}
		if err == nil {
			there = []version{*v}
		}
		return err
	})
	if there == nil {
		return nil, err
	}
	for i := range here { // those that are left have been checked by their ids
		if here[i].Version() == there[0].Version() {
			there[0].timedLike(&here[i])
		} else {
			there = append(there, here[i])
		}
	}
	if p.settings.versioned() {
		p.Report.Note(p.nameKey(key), "the source does not list it, so its older versions can't be found")
	}
	return there, err
}

func storageClass(name string) string {
	if name == "STANDARD" {
		return ""
	}
	return name
}

// describe reads the headers, the metadata, the lock, the encryption and the checksum of a version.
func describe(o *objects.Object, h http.Header) error {
	const metaPrefix = "X-Amz-Meta-"
	o.Headers, o.Metadata, o.Checksums = nil, nil, nil
	for name, values := range h {
		if stored, value := s3.StoredHeader(name), strings.Join(values, ","); stored != "" && value != "" {
			set(&o.Headers, stored, value)
		} else if len(name) > len(metaPrefix) && strings.EqualFold(name[:len(metaPrefix)], metaPrefix) {
			set(&o.Metadata, strings.ToLower(name[len(metaPrefix):]), value)
		}
	}
	for a := range checksum.All {
		if value := h.Get(a.Header()); value != "" && o.Checksums == nil {
			o.Checksums = []objects.Checksum{{Algorithm: a.Name(), Value: value, Composite: strings.Contains(value, "-")}}
		}
	}
	switch algorithm := h.Get("X-Amz-Server-Side-Encryption"); {
	case strings.HasPrefix(algorithm, sse.KMS.Algorithm()):
		o.Encryption = sse.NamedKey(h.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"), h.Get("X-Amz-Server-Side-Encryption-Bucket-Key-Enabled") == "true")
	case algorithm != "":
		o.Encryption = sse.Choice{Mode: sse.S3}
	default:
		o.Encryption = sse.Choice{}
	}
	hold := h.Get("X-Amz-Object-Lock-Legal-Hold")
	o.Lock, o.HoldOff = objects.Lock{Mode: strings.ToUpper(h.Get("X-Amz-Object-Lock-Mode")), Hold: hold == "ON"}, hold == "OFF"
	if o.Lock.Mode == "" {
		return nil
	}
	until, err := time.Parse(time.RFC3339, h.Get("X-Amz-Object-Lock-Retain-Until-Date"))
	if o.Lock.Until = time.UnixMilli(until.UnixMilli()); err != nil || !xmlbody.IsMode(o.Lock.Mode) {
		return difference("its retention can't be read, so it is not imported")
	}
	return nil
}
