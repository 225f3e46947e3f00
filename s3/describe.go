package s3

import (
	"cmp"
	"mime"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"weed/filer/objects"
	"weed/internal/http/field"
	"weed/s3/access"
	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/signature"
	"weed/s3/xmlbody"
)

const (
	maxMetadataBytes = 2 << 10
	metaPrefix       = "x-amz-meta-"
	defaultType      = "binary/octet-stream"
	standard         = "STANDARD"
	redirectField    = "x-amz-website-redirect-location" // only websites follow it, others show it
)

// storedFields are those of a write that a read answers with, as they stand in an answer.
var storedFields = [...]string{"Content-Type", "Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Expires"}

// describeWrite is describe for a write whose header says everything about the object. It also checks the rights.
func (c *call) describeWrite() (*objects.Object, error) {
	o, err := c.describe()
	if err != nil {
		return nil, err
	}
	return o, c.permitWrite(c.Op, o)
}

// describe returns the object that a write makes, as far as the header tells. The caller passes the final description to permitWrite.
func (c *call) describe() (o *objects.Object, err error) {
	o = &objects.Object{Key: c.Key, Owner: c.who.Account, Headers: make(map[string]string, 1)}
	if err := cmp.Or(c.describeMetadata(o), c.describeHeaders(o)); err != nil {
		return nil, err
	}
	if class := c.Get("x-amz-storage-class"); class != standard {
		o.StorageClass = class
	}
	if o.Tags, err = readTags(c.Get("x-amz-tagging")); err != nil {
		return nil, err
	}
	if o.Lock, err = c.readLock(); err != nil {
		return nil, err
	}
	if o.Encryption, err = c.readEncryption(); err != nil {
		return nil, err
	}
	return o, c.describeACL(o)
}

// describeMetadata reads the user's metadata.
func (c *call) describeMetadata(o *objects.Object) error {
	size := 0
	for i := range c.Fields {
		f := &c.Fields[i]
		if len(f.Name) <= len(metaPrefix) || !strings.EqualFold(f.Name[:len(metaPrefix)], metaPrefix) {
			continue
		}
		if !field.Valid(f.Name, f.Value) {
			return badField(f.Name)
		}
		if o.Metadata == nil {
			o.Metadata = make(map[string]string)
		}
		o.Metadata[strings.ToLower(f.Name[len(metaPrefix):])] = f.Value
		size += len(f.Name) - len(metaPrefix) + len(f.Value)
	}
	if size > maxMetadataBytes {
		return s3err.MetadataTooLarge.For("names and values together have at most %d bytes", maxMetadataBytes).
			With("Size", itoa(int64(size))).With("MaxSizeAllowed", itoa(maxMetadataBytes))
	}
	return nil
}

// describeHeaders reads the headers that a read responds with. An empty header counts as absent.
func (c *call) describeHeaders(o *objects.Object) error {
	o.Headers["Content-Type"] = defaultType
	for _, name := range storedFields {
		value := c.Get(name)
		if name == "Content-Encoding" {
			value = signature.StoredEncoding(value)
		}
		if !field.ValidValue(value) {
			return badField(name)
		}
		if value != "" {
			o.Headers[name] = value
		}
	}
	if to := c.Get(redirectField); to != "" {
		if !strings.HasPrefix(to, "/") && !strings.HasPrefix(to, "http://") && !strings.HasPrefix(to, "https://") || !field.ValidValue(to) {
			return s3err.InvalidRedirectLocation
		}
		o.Headers[redirectField] = to
	}
	return nil
}

// badField refuses what can't be a header of a response. Links and forms can carry any bytes.
func badField(name string) error {
	return s3err.InvalidArgument.Because("%.100q can't be a header: %s.", name, field.Rule).With("ArgumentName", name)
}

// readTags reads x-amz-tagging, which is written like a query.
func readTags(value string) (map[string]string, error) {
	params, err := request.ParseQuery(value)
	if err != nil {
		return nil, badTagging()
	}
	tags := make([]xmlbody.Tag, len(params))
	for i, p := range params {
		tags[i] = xmlbody.Tag{Key: p.Name, Value: p.Value}
	}
	kept := tagsOf(tags)
	if _, nameless := kept[""]; nameless || len(kept) < len(tags) {
		return nil, badTagging()
	}
	return kept, xmlbody.CheckTags(tags, xmlbody.MaxObjectTags)
}

func badTagging() error {
	return s3err.InvalidArgument.Because("The header 'x-amz-tagging' shall be encoded as UTF-8 then URLEncoded URL query parameters without tag name duplicates.").
		With("ArgumentName", "x-amz-tagging")
}

func tagsOf(list []xmlbody.Tag) map[string]string {
	if len(list) == 0 {
		return nil
	}
	tags := make(map[string]string, len(list))
	for _, t := range list {
		tags[t.Key] = t.Value
	}
	return tags
}

// show answers with what describes an object. Of an object that is answered in part, the checksum is left out: clients
// would compare it with what they get.
func (c *call) show(o *objects.Object, whole bool) error {
	c.setETag(o.ETag)
	c.setTime("Last-Modified", o.Modified)
	c.set("Accept-Ranges", "bytes")
	c.showStored(o, storedFields[:]...)
	c.showStored(o, redirectField)
	c.showMetadata(o)
	c.showVersion(o)
	c.showLock(o)
	c.showEncryption(o.Encryption)
	c.showExpiration(o)
	if o.StorageClass != "" && o.StorageClass != standard {
		c.set("x-amz-storage-class", o.StorageClass)
	}
	if len(o.Tags) > 0 && c.allowedVersion("GetObjectTagging", c.Key, c.versionID()) {
		c.set("x-amz-tagging-count", itoa(int64(len(o.Tags))))
	}
	if whole && c.wantsChecksum() {
		c.showChecksum(o)
	}
	return c.override()
}

// showStored answers with those of the named headers that the object has. An imported object may have others, such as Set-Cookie.
func (c *call) showStored(o *objects.Object, names ...string) {
	for _, name := range names {
		if value := o.Headers[name]; value != "" {
			c.set(name, value)
		}
	}
}

// showMetadata answers with the user's metadata. As S3 does, it counts the entries that can't be headers.
func (c *call) showMetadata(o *objects.Object) {
	var missing int64
	for name, value := range o.Metadata {
		if field.Valid(name, value) {
			c.set(metaPrefix+name, asASCII(value))
		} else {
			missing++
		}
	}
	if missing > 0 {
		c.set("x-amz-missing-meta", itoa(missing))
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

func (c *call) wantsChecksum() bool {
	return strings.EqualFold(c.Get("x-amz-checksum-mode"), "ENABLED")
}

// overrides are the parameters with which a signed read chooses fields of its answer.
var overrides = map[string]string{
	"response-content-type": "Content-Type", "response-cache-control": "Cache-Control",
	"response-content-disposition": "Content-Disposition", "response-content-encoding": "Content-Encoding",
	"response-content-language": "Content-Language", "response-expires": "Expires",
}

func (c *call) override() error {
	for _, p := range c.Params {
		name := overrides[p.Name]
		if name == "" {
			continue
		}
		if c.who.Name == access.Anonymous { // a link of a stranger could make a page of a download
			return s3err.InvalidRequest.Because("Request specific response headers cannot be used for anonymous GET requests.")
		}
		if !field.ValidValue(p.Value) {
			return badField(p.Name)
		}
		c.set(name, p.Value)
	}
	return nil
}

// stored is computed of every object: the checksum for clients that choose none.
var stored = checksum.SetOf(checksum.CRC64NVME)

// checksumOf returns the checksum that is kept with a content: the one that the client chose.
func checksumOf(sums signature.Sums) []objects.Checksum {
	a := sums.Algorithm
	if a == 0 {
		a = checksum.CRC64NVME
	}
	return []objects.Checksum{{Algorithm: a.Name(), Value: checksum.Encode(sums.Of(a))}}
}

// showChecksum answers with the checksum of an object.
func (c *call) showChecksum(o *objects.Object) {
	if sum := checksumIn(o); sum.Algorithm != 0 {
		c.set(sum.Algorithm.Header(), sum.Text)
		c.set("x-amz-checksum-type", string(sum.Type))
	}
}

// checksumIn returns the checksum of an object as XML has it.
func checksumIn(o *objects.Object) xmlbody.Checksum {
	if len(o.Checksums) == 0 {
		return xmlbody.Checksum{}
	}
	sum := o.Checksums[0]
	a, _ := checksum.ByName(sum.Algorithm) // 0 for one that a later release has written
	kind := checksum.FullObject
	if sum.Composite {
		kind = checksum.Composite
	}
	return xmlbody.Checksum{Algorithm: a, Type: kind, Text: sum.Value}
}
