package request

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"weed/s3/s3err"
)

// MaxKeyBytes is the longest key.
const MaxKeyBytes = 1024

// A Call is a request that is understood. It has one field of each name, and one of each parameter that this server acts on.
type Call struct {
	Head
	Params Query
	Op     Operation
	Bucket string
	Key    string
	ByHost bool // the bucket is in the host's name, not in the path
}

// Parse finds out what h asks for; CheckFields says whether this server does all that its fields ask for. Domains are the
// names under which a bucket may be a host (bucket.domain), in lower case and without ports.
func Parse(h Head, domains []string) (Call, error) {
	c := Call{Head: h}
	if other := h.forwardedHost(); other != "" && hostOnly(other) != hostOnly(h.Host) {
		c.Host = other
	}
	if err := c.locate(domains); err != nil {
		return c, err
	}
	var err error
	if c.Params, err = ParseQuery(h.Query); err != nil {
		return c, err
	}
	if err := cmp.Or(c.JoinFields(), c.checkRepeatedParams()); err != nil {
		return c, err
	}
	if err := c.hoist(); err != nil {
		return c, err
	}
	if c.IsControl() {
		return c, c.locateControl()
	}
	if c.Op, err = c.operation(); err != nil {
		return c, err
	}
	if source, found := c.Lookup(copySource); found && c.Method != http.MethodPut {
		return c, s3err.InvalidArgument.Because("You can only specify a copy source header for copy requests.").
			With("ArgumentName", copySource).With("ArgumentValue", source)
	}
	return c, nil
}

// locate finds bucket and key.
func (c *Call) locate(domains []string) error {
	if !strings.HasPrefix(c.Path, "/") {
		if c.Method == http.MethodOptions && c.Path == "*" {
			return nil
		}
		return s3err.InvalidURI
	}
	path := c.Path[1:]
	for _, d := range domains {
		host := hostOnly(c.Host)
		if n := len(host) - len(d) - 1; n > 0 && host[n] == '.' && strings.EqualFold(host[n+1:], d) {
			c.Bucket, c.ByHost = strings.ToLower(host[:n]), true
			break
		}
	}
	var ok bool
	if !c.ByHost {
		var name string
		name, path, _ = strings.Cut(path, "/")
		if c.Bucket, ok = Unescape(name, false); !ok {
			return s3err.InvalidURI
		}
		if c.Bucket == "" && path != "" {
			return s3err.InvalidBucketName.Because("the path begins with two slashes: it must begin with the name of a bucket")
		}
		if strings.IndexByte(c.Bucket, '/') >= 0 {
			return s3err.InvalidBucketName.For("a name has no slash").With("BucketName", c.Bucket)
		}
	}
	if c.Key, ok = Unescape(path, false); !ok {
		return s3err.InvalidURI
	}
	return CheckKey(c.Key)
}

// CheckKey accepts up to 1,024 bytes of UTF-8.
func CheckKey(key string) error {
	if len(key) > MaxKeyBytes {
		return s3err.KeyTooLong.For("a key has at most %d bytes", MaxKeyBytes).With("Size", strconv.Itoa(len(key))).With("MaxSizeAllowed", "1024")
	}
	if !utf8.ValidString(key) {
		return s3err.InvalidURI.Because("a key must be UTF-8")
	}
	return nil
}

func (c *Call) target() target {
	switch {
	case c.Bucket == "":
		return service
	case c.Key == "":
		return bucket
	}
	return object
}

// operation names what the request asks for.
func (c *Call) operation() (Operation, error) {
	if c.Method == http.MethodOptions {
		return Preflight, nil
	}
	sub := ""
	for _, p := range c.Params {
		if rowsOf(p.Name) != nil {
			if sub != "" {
				return "", s3err.InvalidArgument.Because("conflicting query string parameters: %s, %s", sub, p.Name).With("ArgumentName", "ResourceType")
			}
			sub = p.Name
		} else if err := c.checkParam(p); err != nil {
			return "", err
		}
	}
	on := c.target()
	if sub == "" {
		return c.plainOperation(on)
	}
	for _, r := range rowsOf(sub) {
		if r.method == c.Method && r.on == on && c.has(r.with) {
			return r.op, nil
		}
	}
	switch {
	case sub == "uploads" && on == object && c.Method == http.MethodGet:
		return "", s3err.InvalidRequest.Because("Key is not expected for the GET method ?uploads subresource")
	case sub == "versions" && on == object && c.Method == http.MethodGet:
		return "", s3err.InvalidRequest.Because("There is no such thing as the ?versions sub-resource for a key")
	}
	return "", s3err.MethodNotAllowed.With("Method", c.Method).With("ResourceType", sub)
}

// checkParam decides about a parameter that names no subresource of the model. It is ignored, as S3 does, unless it might change
// what the request means.
func (c *Call) checkParam(p Param) error {
	isRead := c.Method == http.MethodGet || c.Method == http.MethodHead
	switch {
	case parameters[p.Name]:
	case len(p.Name) > 2 && (p.Name[0] == 'x' || p.Name[0] == 'X') && p.Name[1] == '-': // part of a signature or of a client's own logs
	case p.Name == "" || !unicode.IsLetter(rune(p.Name[0])): // such as a timestamp: every subresource is a word
	case isRead && (p.Value != "" || c.Key != ""): // pages add parameters against caches
	default: // a write, or a listing where the client may expect the document of a subresource that is newer than this server
		return s3err.NotImplemented.Because("the subresource or parameter %.100q is not implemented", p.Name)
	}
	return nil
}

func (c *Call) has(param string) bool {
	if param == "" {
		return true
	}
	_, found := c.Params.Lookup(param)
	return found
}

func (c *Call) plainOperation(on target) (Operation, error) {
	switch on {
	case service:
		if c.Method == http.MethodGet {
			return ListBuckets, nil
		}
	case bucket:
		switch c.Method {
		case http.MethodGet:
			return c.listing()
		case http.MethodHead:
			return HeadBucket, nil
		case http.MethodPut:
			return CreateBucket, nil
		case http.MethodDelete:
			return DeleteBucket, nil
		case http.MethodPost:
			if c.Bucket == string(WriteGetObjectResponse) {
				return WriteGetObjectResponse, nil
			}
			return PostObject, nil
		}
	case object:
		return c.objectOperation()
	}
	return "", c.notAllowed(on)
}

func (c *Call) listing() (Operation, error) {
	switch version, found := c.Params.Lookup("list-type"); {
	case !found:
		return ListObjects, nil
	case version == "2":
		return ListObjectsV2, nil
	default:
		return "", s3err.InvalidArgument.Because("list-type must be 2").With("ArgumentName", "list-type")
	}
}

func (c *Call) objectOperation() (Operation, error) {
	hasUpload, hasPart := c.has("uploadId"), c.has("partNumber")
	_, copies := c.Lookup(copySource)
	if c.Method != http.MethodGet && c.Method != http.MethodHead && c.Method != http.MethodDelete && c.has("versionId") {
		return "", s3err.InvalidArgument.Because("this operation does not accept a version id").With("ArgumentName", "versionId")
	}
	switch c.Method {
	case http.MethodGet:
		if hasUpload {
			return ListParts, nil
		}
		return GetObject, nil
	case http.MethodHead:
		if !hasUpload {
			return HeadObject, nil
		}
	case http.MethodPut:
		switch {
		case hasUpload && !hasPart:
			return "", s3err.MethodNotAllowed.With("Method", c.Method).With("ResourceType", "UPLOAD")
		case hasPart && !hasUpload:
			return "", s3err.InvalidArgument.Because("This operation does not accept partNumber without uploadId").
				With("ArgumentName", "partNumber").With("ArgumentValue", "partNumber")
		case hasUpload && copies:
			return UploadPartCopy, nil
		case hasUpload:
			return UploadPart, nil
		case copies:
			return CopyObject, nil
		}
		return PutObject, nil
	case http.MethodDelete:
		if hasUpload {
			return AbortMultipartUpload, nil
		}
		return DeleteObject, nil
	case http.MethodPost:
		if hasUpload {
			return CompleteMultipartUpload, nil
		}
	}
	return "", c.notAllowed(object)
}

func (c *Call) notAllowed(on target) error {
	return s3err.MethodNotAllowed.With("Method", c.Method).With("ResourceType", [...]string{"SERVICE", "BUCKET", "OBJECT"}[on])
}
