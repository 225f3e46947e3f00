package request

import (
	"strings"

	"weed/s3/s3err"
)

// This file leaves one value for each name. So signatures, policies, routing and handlers can't read different values.

// singleFields are the headers that this server acts on, and whose repetition has no meaning. The lists of HTTP, the user's
// metadata, x-amz-object-attributes and the X-Forwarded headers are not among them. Nor is User-Agent: libraries add lines of their own.
var singleFields = setOf(`authorization date host origin referer range if-range if-modified-since if-unmodified-since
	content-type content-md5 content-length content-range content-disposition expires access-control-request-method amz-sdk-invocation-id
	x-amz-date x-amz-security-token x-amz-content-sha256 x-amz-decoded-content-length x-amz-trailer x-amz-sdk-checksum-algorithm
	x-amz-acl x-amz-object-ownership x-amz-expected-bucket-owner x-amz-source-expected-bucket-owner
	x-amz-tagging x-amz-tagging-directive x-amz-metadata-directive x-amz-storage-class x-amz-website-redirect-location
	x-amz-bypass-governance-retention x-amz-bucket-object-lock-enabled x-amz-bucket-namespace x-amz-write-offset-bytes
	x-amz-mp-object-size x-amz-max-parts x-amz-part-number-marker x-amz-transition-default-minimum-object-size`)

// singleFamilies are the prefixes of more such headers.
var singleFamilies = []string{"x-amz-checksum-", "x-amz-copy-source", "x-amz-grant-", "x-amz-if-", "x-amz-object-lock-", "x-amz-server-side-encryption"}

func isSingle(lowerName string) bool {
	for _, prefix := range singleFamilies {
		if strings.HasPrefix(lowerName, prefix) {
			return true
		}
	}
	return singleFields[lowerName]
}

// singleParams are the parameters that this server acts on, besides subresources. x-fact may be repeated, and is not among them.
var singleParams = setOf(`AWSAccessKeyId Signature Expires X-Amz-Algorithm X-Amz-Credential X-Amz-Date X-Amz-Expires X-Amz-SignedHeaders X-Amz-Signature
	versionId uploadId partNumber max-parts part-number-marker response-cache-control response-content-disposition response-content-encoding
	response-content-language response-content-type response-expires`)

// bucketParams count only in requests that name no object. Pages add such names to the links of objects, against caches.
var bucketParams = setOf(`list-type prefix delimiter encoding-type fetch-owner marker key-marker start-after continuation-token version-id-marker
	upload-id-marker max-keys max-uploads max-buckets bucket-region id x-time x-user x-action x-key`)

func setOf(names string) map[string]bool {
	set := map[string]bool{}
	for name := range strings.FieldsSeq(names) {
		set[name] = true
	}
	return set
}

func repeated(kind, name string) error {
	return s3err.InvalidArgument.Because("The %s %.100s is given more than once.", kind, name).With("ArgumentName", strings.Clone(name))
}

// JoinFields leaves one field of each name. It refuses a repeated header that has one value. It joins the lines of any other
// header with commas, as HTTP and both kinds of signature do.
func (h *Head) JoinFields() error {
	joined, err := join(h.Fields, "header")
	if err == nil {
		h.Fields = joined
	}
	return err
}

// join does not change fields: a caller may parse one head in several ways.
func join(fields []Field, kind string) ([]Field, error) {
	if !mayRepeat(fields) {
		return fields, nil
	}
	joined, places := make([]Field, 0, len(fields)), make(map[string]int, len(fields))
	for _, f := range fields {
		name := lower(f.Name)
		switch i, seen := places[name]; {
		case !seen:
			places[name], joined = len(joined), append(joined, f)
		case isSingle(name):
			return nil, repeated(kind, name)
		default:
			joined[i].Value = strings.TrimRight(joined[i].Value, " \t") + "," + strings.TrimLeft(f.Value, " \t")
		}
	}
	return joined, nil
}

// mayRepeat spares the usual request a map. It does not compare many fields, because that takes quadratic time.
func mayRepeat(fields []Field) bool {
	const few = 32
	if len(fields) > few {
		return true
	}
	for i := range fields {
		for j := range i {
			if a, b := fields[i].Name, fields[j].Name; len(a) == len(b) && strings.EqualFold(a, b) {
				return true
			}
		}
	}
	return false
}

// lower changes only ASCII letters. With the rules of Unicode, the Kelvin sign would become a k.
func lower(name string) string {
	text := []byte(name)
	for i, c := range text {
		if 'A' <= c && c <= 'Z' {
			text[i] = c + 'a' - 'A'
		}
	}
	return string(text)
}

// checkRepeatedParams refuses a parameter that this server acts on, if it is given twice.
func (c *Call) checkRepeatedParams() error {
	for i, p := range c.Params {
		if _, twice := c.Params[:i].Lookup(p.Name); twice && (singleParams[p.Name] || c.Key == "" && bucketParams[p.Name] || rowsOf(p.Name) != nil) {
			return repeated("parameter", p.Name)
		}
	}
	return nil
}

// signing are the parameters that make up the signature of a link, in lower case.
var signing = setOf("x-amz-algorithm x-amz-credential x-amz-date x-amz-expires x-amz-signedheaders x-amz-signature")

// hoist makes fields of those parameters of a presigned link that stand for headers. Clients that sign a link put most headers there.
func (c *Call) hoist() error {
	v2 := c.has("Signature")
	if !v2 && !c.has("X-Amz-Signature") {
		return nil
	}
	var inLink []Field
	for _, p := range c.Params {
		if name := lower(p.Name); strings.HasPrefix(name, "x-amz-") && !signing[name] || v2 && (name == "content-type" || name == "content-md5") {
			if v2 { // which signs a value without the blanks around it
				p.Value = strings.Trim(p.Value, " \t")
			}
			inLink = append(inLink, Field{Name: name, Value: p.Value, InQuery: true})
		}
	}
	inLink, err := join(inLink, "parameter")
	headers := c.Head
	for _, f := range inLink {
		switch sent, found := headers.Lookup(f.Name); {
		case !found:
			c.Fields = append(c.Fields, f)
		case sent == f.Value: // clients send the headers that they have signed
		case f.Name == "x-amz-content-sha256" && f.Value == "UNSIGNED-PAYLOAD": // the link's user adds the hash that its signer did not know
		case isSingle(f.Name) || strings.HasPrefix(f.Name, "x-amz-meta-"):
			return s3err.AccessDenied.Because("The header %.100s differs from the link's parameter of that name.", f.Name)
		}
	}
	return err
}

// Subresource returns the parameter that names the operation, such as acl, or "".
func (c *Call) Subresource() string {
	for _, p := range c.Params {
		if rowsOf(p.Name) != nil {
			return p.Name
		}
	}
	return ""
}
