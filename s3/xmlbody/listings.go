package xmlbody

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
)

// A Listing is the answer to ListObjects and ListObjectsV2.
type Listing struct {
	V2        bool
	Bucket    string
	Prefix    string
	Delimiter string
	MaxKeys   int
	URL       bool // encoding-type=url
	Truncated bool

	Marker, NextMarker string // version 1

	StartAfter, Token, NextToken string // version 2

	Objects  []Object
	Prefixes []string // common to several keys
}

// An Object is an entry of a Listing. An Owner is shown when it has an ID.
type Object struct {
	Key          string
	Modified     time.Time
	ETag         string // without quotes
	Size         int64
	Owner        Owner
	Checksum     Checksum // only its kind is shown
	StorageClass string   // "" is STANDARD

	// Only a listing of versions shows these.
	VersionID                string // "" is null
	Noncurrent, DeleteMarker bool

	// Details are shown only if they are not nil. They are an extension of MinIO.
	Details *Details
}

// Details are the headers and the tags of a listed object.
type Details struct {
	Headers, Tags map[string]string
}

// details leaves out the headers whose names can't be the names of XML elements.
func (w *writer) details(d *Details) {
	isOdd := func(c rune) bool {
		return c != '-' && c != '_' && c != '.' && (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'z')
	}
	w.group("UserMetadata", len(d.Headers) > 0, func() {
		for _, name := range slices.Sorted(maps.Keys(d.Headers)) {
			if !strings.ContainsFunc(name, isOdd) {
				w.str(name, d.Headers[name])
			}
		}
	})
	tags := url.Values{}
	for key, value := range d.Tags {
		tags.Set(key, value)
	}
	w.optional("UserTags", tags.Encode())
}

// AppendXML appends the answer.
func (l *Listing) AppendXML(dst []byte) []byte {
	w := root(dst, "ListBucketResult")
	w.url = l.URL
	w.str("Name", l.Bucket)
	w.key("Prefix", l.Prefix)
	w.optionalKey("Delimiter", l.Delimiter)
	w.num("MaxKeys", int64(l.MaxKeys))
	w.encoding()
	w.truncated(l.Truncated)
	if l.V2 {
		w.num("KeyCount", int64(len(l.Objects)+len(l.Prefixes)))
		w.optionalKey("StartAfter", l.StartAfter)
		w.optional("ContinuationToken", l.Token)
		w.optional("NextContinuationToken", l.NextToken)
	} else {
		w.key("Marker", l.Marker)
		w.optionalKey("NextMarker", l.NextMarker)
	}
	for i := range l.Objects {
		w.open("Contents")
		w.entry(&l.Objects[i], func() {})
		w.close("Contents")
	}
	w.prefixes(l.Prefixes)
	w.close("ListBucketResult")
	return w.text
}

func (w *writer) encoding() {
	if w.url {
		w.str("EncodingType", "url")
	}
}

func (w *writer) prefixes(list []string) {
	for _, p := range list {
		w.open("CommonPrefixes")
		w.key("Prefix", p)
		w.close("CommonPrefixes")
	}
}

// entry writes an object of a listing, and after its key what more there is to say.
func (w *writer) entry(o *Object, more func()) {
	w.key("Key", o.Key)
	more()
	w.time("LastModified", o.Modified)
	w.etag(o.ETag)
	if o.Checksum.Algorithm != 0 {
		w.str("ChecksumAlgorithm", o.Checksum.Algorithm.Name())
		w.optional("ChecksumType", string(o.Checksum.Type))
	}
	w.num("Size", o.Size)
	w.owner("Owner", o.Owner)
	w.storageClass(o.StorageClass)
	if o.Details != nil {
		w.details(o.Details)
	}
}

func (w *writer) storageClass(class string) { w.str("StorageClass", cmp.Or(class, "STANDARD")) }

// Uploads is the answer to ListMultipartUploads.
type Uploads struct {
	Bucket, Prefix, Delimiter string
	KeyMarker, UploadIDMarker string
	NextKey, NextUploadID     string // of the last entry
	MaxUploads                int
	URL, Truncated            bool
	List                      []Upload
	Prefixes                  []string
}

// An Upload is an open multipart upload.
type Upload struct {
	Key, ID   string
	Initiated time.Time
	Owner     Owner
	Checksum  Checksum // only its kind is shown

	StorageClass string // "" is STANDARD
}

// AppendXML appends the answer.
func (u *Uploads) AppendXML(dst []byte) []byte {
	w := root(dst, "ListMultipartUploadsResult")
	w.url = u.URL
	w.str("Bucket", u.Bucket)
	w.key("KeyMarker", u.KeyMarker)
	w.str("UploadIdMarker", u.UploadIDMarker)
	w.key("NextKeyMarker", u.NextKey)
	w.str("NextUploadIdMarker", u.NextUploadID)
	w.key("Prefix", u.Prefix)
	w.optionalKey("Delimiter", u.Delimiter)
	w.encoding()
	w.num("MaxUploads", int64(u.MaxUploads))
	w.truncated(u.Truncated)
	for i := range u.List {
		one := &u.List[i]
		w.open("Upload")
		w.key("Key", one.Key)
		w.str("UploadId", one.ID)
		w.owner("Initiator", one.Owner)
		w.owner("Owner", one.Owner)
		w.storageClass(one.StorageClass)
		w.time("Initiated", one.Initiated)
		w.checksumKind(one.Checksum)
		w.close("Upload")
	}
	w.prefixes(u.Prefixes)
	w.close("ListMultipartUploadsResult")
	return w.text
}

func (w *writer) checksumKind(c Checksum) {
	if c.Algorithm != 0 {
		w.str("ChecksumAlgorithm", c.Algorithm.Name())
		w.str("ChecksumType", string(c.Type))
	}
}

// Parts is the answer to ListParts.
type Parts struct {
	Bucket, Key, UploadID string
	Owner                 Owner
	Marker, Next          int // numbers of parts; Next is the last one of the page
	MaxParts              int
	Truncated             bool
	Checksum              Checksum // of the upload: only its kind is shown
	List                  []Part
	StorageClass          string // "" is STANDARD
}

// A Part is one that was uploaded.
type Part struct {
	Number   int
	Modified time.Time
	ETag     string // without quotes
	Size     int64
	Checksum Checksum // without a type
}

// AppendXML appends the answer.
func (p *Parts) AppendXML(dst []byte) []byte {
	w := root(dst, "ListPartsResult")
	w.str("Bucket", p.Bucket)
	w.str("Key", p.Key)
	w.str("UploadId", p.UploadID)
	w.owner("Initiator", p.Owner)
	w.owner("Owner", p.Owner)
	w.storageClass(p.StorageClass)
	w.num("PartNumberMarker", int64(p.Marker))
	w.num("NextPartNumberMarker", int64(p.Next))
	w.num("MaxParts", int64(p.MaxParts))
	w.truncated(p.Truncated)
	w.checksumKind(p.Checksum)
	for i := range p.List {
		one := &p.List[i]
		w.open("Part")
		w.num("PartNumber", int64(one.Number))
		w.time("LastModified", one.Modified)
		w.etag(one.ETag)
		w.num("Size", one.Size)
		w.checksum(one.Checksum)
		w.close("Part")
	}
	w.close("ListPartsResult")
	return w.text
}
