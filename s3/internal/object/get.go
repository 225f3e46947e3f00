package object

import (
	"mime"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"weed/filer/objects"
	"weed/internal/http/field"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/read"
	"weed/s3/internal/reply"
	"weed/s3/request"
	"weed/s3/s3err"
)

// getObject serves GetObject and HeadObject.
func (h *Handlers) getObject(c *call.Request) error {
	want, err := selectionOf(c)
	if err != nil {
		return err
	}
	content, err := read.Open(c.Ctx, h.Buckets, &read.Query{Bucket: c.Bucket, Key: c.Key, VersionID: arg.VersionID(c.Params), Selection: want,
		HeadOnly: c.Op == request.HeadObject, Check: func(o *objects.Object) error {
			if err := c.Rights.Confirm(o); err != nil {
				return err
			}
			c.Reply.Found = o
			return c.Unlock(o, &arg.OwnKey)
		}})
	o := content.Object
	if err != nil {
		o, err = c.Rights.ConfirmRead(o, err)
		return h.hide(c, o, err)
	}
	ofPart := want.Part > 0 && o.Parts > 0
	content.Describe(&c.Reply)
	if err := show(c, o, content.Length == o.Size && !ofPart); err != nil {
		content.Close()
		return err
	}
	content.Send(&c.Reply)
	if ofPart {
		c.Reply.Set("x-amz-mp-parts-count", strconv.Itoa(o.Parts))
		h.showChecksumAt(c, o, want.Part)
	}
	return nil
}

// selectionOf adds S3's partNumber to what HTTP can select.
func selectionOf(c *call.Request) (s read.Selection, err error) {
	s = read.SelectionOf(&c.Head)
	if c.Params.Get("partNumber") != "" {
		if s.Part, err = arg.PartNumber(c.Params); err != nil {
			return s, err
		}
	}
	if s.Part > 0 && s.Range != "" {
		return s, s3err.InvalidRequest.Because("Cannot specify both Range header and partNumber query parameter")
	}
	return s, nil
}

// show sets S3's own headers about an object. A response with only a range has no checksum, because clients would compare the
// checksum with what they get.
func show(c *call.Request, o *objects.Object, whole bool) error {
	read.SetStored(&c.Reply, o, arg.Redirect)
	showMetadata(c, o)
	c.ShowVersion(o)
	showLock(c, o)
	c.ShowEncryption(o.Encryption)
	c.ShowExpiration(o)
	if o.StorageClass != "" && o.StorageClass != arg.StandardClass {
		c.Reply.Set("x-amz-storage-class", o.StorageClass)
	}
	if len(o.Tags) > 0 && c.Rights.AllowedVersion("GetObjectTagging", c.Key, arg.VersionID(c.Params)) {
		c.Reply.Set("x-amz-tagging-count", strconv.Itoa(len(o.Tags)))
	}
	if whole && wantsChecksum(c) {
		c.Reply.SetChecksum(o)
	}
	return override(c)
}

// showMetadata sets the user's metadata. As S3 does, it counts the entries that can't be headers.
func showMetadata(c *call.Request, o *objects.Object) {
	var missing int64
	for name, value := range o.Metadata {
		if field.Valid(name, value) {
			c.Reply.Set(arg.MetaPrefix+name, asASCII(value))
		} else {
			missing++
		}
	}
	if missing > 0 {
		c.Reply.Set("x-amz-missing-meta", strconv.FormatInt(missing, 10))
	}
}

// asASCII encodes a value with other characters by RFC 2047, as S3 does: some clients refuse a response that has them.
func asASCII(value string) string {
	if !utf8.ValidString(value) { // HTTP's old character set, which Python and browsers send
		value, _ = charmap.ISO8859_1.NewDecoder().String(value) // it has a character for every byte
	}
	encoded := mime.QEncoding.Encode("UTF-8", value)
	if encoded == value {
		return value
	}
	return strings.ReplaceAll(encoded, "=?UTF-8?q?", "=?UTF-8?Q?")
}

func wantsChecksum(c *call.Request) bool {
	return strings.EqualFold(c.Get("x-amz-checksum-mode"), "ENABLED")
}

// showChecksumAt sets the checksum of a part, for clients that read a large object part by part and check each.
func (h *Handlers) showChecksumAt(c *call.Request, o *objects.Object, part int) {
	if !wantsChecksum(c) {
		return
	}
	// There is none if the object has been replaced in the meantime. The client then checks nothing, and has the right content.
	if parts, err := h.Buckets.PartsOf(c.Ctx, c.Bucket, o, part-1, 1); err == nil && len(parts) == 1 {
		c.Reply.SetPartChecksum(&parts[0])
		if kind := reply.Checksum(o).Type; kind != "" {
			c.Reply.Set("x-amz-checksum-type", string(kind))
		}
	}
}

// overrides are the parameters with which a signed read chooses headers of its response.
var overrides = map[string]string{
	"response-content-type": "Content-Type", "response-cache-control": "Cache-Control",
	"response-content-disposition": "Content-Disposition", "response-content-encoding": "Content-Encoding",
	"response-content-language": "Content-Language", "response-expires": "Expires",
}

func override(c *call.Request) error {
	for _, p := range c.Params {
		name := overrides[p.Name]
		if name == "" {
			continue
		}
		if c.Who.Name == access.Anonymous { // a stranger's link could turn a download into a web page
			return s3err.InvalidRequest.Because("Request specific response headers cannot be used for anonymous GET requests.")
		}
		if !field.ValidValue(p.Value) {
			return arg.InvalidHeader(p.Name)
		}
		c.Reply.Set(name, p.Value)
	}
	return nil
}
