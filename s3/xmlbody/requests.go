package xmlbody

import (
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"weed/s3/checksum"
	"weed/s3/cors"
	"weed/s3/s3err"
)

// Limits of S3.
const (
	MaxDeletes    = 1000
	MaxParts      = 10_000
	MaxObjectTags = 10
	MaxBucketTags = 50
)

// Sizes of documents.
const (
	MaxConfigBytes = 64 << 10
	MaxListBytes   = 8 << 20 // of Delete and CompleteMultipartUpload: 1,000 keys of 1,024 bytes that are all escaped
)

// A BucketConfig is what CreateBucket may ask for.
type BucketConfig struct {
	Region string // "" is us-east-1
	Tags   []Tag
}

// ReadBucketConfig reads CreateBucketConfiguration, which may be missing.
func ReadBucketConfig(r io.Reader) (BucketConfig, error) {
	var c BucketConfig
	root, err := decode(r, config("CreateBucketConfiguration"))
	if errors.Is(err, s3err.MissingRequestBody) {
		return c, nil
	}
	if err != nil {
		return c, err
	}
	for i := range root.children {
		switch e := &root.children[i]; e.name {
		case "LocationConstraint":
			c.Region = e.text
		case "Tags":
			if c.Tags, err = readTagSet(e, MaxBucketTags); err != nil {
				return c, err
			}
		case "Location", "Bucket":
			return c, s3err.NotImplemented.Because("directory buckets are not implemented")
		default:
			return c, unknown(&root, e)
		}
	}
	return c, nil
}

// A Tag is a name and a value that users give to buckets and objects.
type Tag struct{ Key, Value string }

// ReadTagging reads Tagging, with so many tags at most.
func ReadTagging(r io.Reader, most int) ([]Tag, error) {
	root, err := decode(r, config("Tagging"))
	if err != nil {
		return nil, err
	}
	if len(root.children) != 1 || root.children[0].name != "TagSet" {
		return nil, invalid("Tagging has one TagSet")
	}
	return readTagSet(&root.children[0], most)
}

func readTagSet(set *element, most int) ([]Tag, error) {
	var tags []Tag
	for i := range set.children {
		e := &set.children[i]
		if e.name != "Tag" {
			return nil, unknown(set, e)
		}
		var t Tag
		for j := range e.children {
			switch c := &e.children[j]; c.name {
			case "Key":
				t.Key = c.text
			case "Value":
				t.Value = c.text
			default:
				return nil, unknown(e, c)
			}
		}
		tags = append(tags, t)
	}
	return tags, CheckTags(tags, most)
}

// CheckTags holds the rules for tags, wherever they come from.
func CheckTags(tags []Tag, most int) error {
	if len(tags) > most {
		if most == MaxObjectTags {
			return s3err.BadRequest.Because("Object tags cannot be greater than %d", most)
		}
		return s3err.BadRequest.Because("Bucket tag count cannot be greater than %d", most)
	}
	seen := make(map[string]bool, len(tags))
	for _, t := range tags {
		switch {
		case t.Key == "" || utf8.RuneCountInString(t.Key) > 128 || strings.ContainsFunc(t.Key, notInTags):
			return s3err.InvalidTag.Because("The TagKey you have provided is invalid").For("it has 1 to 128 %s", inTags).With("TagKey", t.Key)
		case utf8.RuneCountInString(t.Value) > 256 || strings.ContainsFunc(t.Value, notInTags):
			return s3err.InvalidTag.Because("The TagValue you have provided is invalid").For("it has at most 256 %s", inTags).With("TagKey", t.Key)
		case seen[t.Key]:
			return s3err.InvalidTag.Because("Cannot provide multiple Tags with the same key").With("TagKey", t.Key)
		}
		seen[t.Key] = true
	}
	return nil
}

const inTags = "letters, digits, spaces and signs of +-=._:/@"

// notInTags finds what is no letter, digit or space, and none of the signs that S3 takes.
func notInTags(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsMark(r) && !unicode.IsNumber(r) && !unicode.Is(unicode.Zs, r) && !strings.ContainsRune("+-=._:/@", r)
}

// A Delete is what DeleteObjects asks for.
type Delete struct {
	Quiet   bool // only errors are answered
	Objects []Doomed
}

// A Doomed is an object to delete. With an ETag it is deleted only while it has that one.
type Doomed struct{ Key, VersionID, ETag string }

// ReadDelete reads Delete.
func ReadDelete(r io.Reader) (Delete, error) {
	var d Delete
	root, err := decode(r, &document{"Delete", MaxListBytes, "Object", MaxDeletes})
	if err != nil {
		return d, err
	}
	for i := range root.children {
		switch e := &root.children[i]; e.name {
		case "Quiet":
			if d.Quiet, err = strconv.ParseBool(strings.TrimSpace(e.text)); err != nil {
				return d, invalid("Quiet is true or false")
			}
		case "Object":
			o, err := readDoomed(e)
			if err != nil {
				return d, err
			}
			d.Objects = append(d.Objects, o)
		default:
			return d, unknown(&root, e)
		}
	}
	return d, nil
}

func readDoomed(e *element) (o Doomed, err error) {
	for i := range e.children {
		if name := e.children[i].name; slices.ContainsFunc(e.children[:i], func(c element) bool { return c.name == name }) {
			return o, invalid("an object has more than one " + name) // either could be the wrong one to delete
		}
		switch c := &e.children[i]; c.name {
		case "Key":
			o.Key = c.text
		case "VersionId":
			o.VersionID = c.text
		case "ETag":
			if o.ETag = c.text; o.ETag == "" { // it would pass for no condition
				return o, s3err.InvalidArgument.Because("The ETag of an object is empty.")
			}
		case "LastModifiedTime", "Size": // conditions of directory buckets
			return o, s3err.NotImplemented.Because("deleting by %s is not implemented: use ETag", c.name)
		default:
			return o, unknown(e, c)
		}
	}
	if o.Key == "" {
		return o, invalid("an object has no key")
	}
	return o, nil
}

// A CompletedPart is one that a client wants in its object.
type CompletedPart struct {
	Number    int
	ETag      string // without quotes
	Algorithm checksum.Algorithm
	Checksum  string // as Algorithm writes it, "" when none was sent
}

// ReadComplete reads CompleteMultipartUpload. The parts are in ascending order.
func ReadComplete(r io.Reader) ([]CompletedPart, error) {
	root, err := decode(r, &document{"CompleteMultipartUpload", MaxListBytes, "Part", MaxParts})
	if err != nil {
		return nil, err
	}
	parts := make([]CompletedPart, 0, len(root.children))
	for i := range root.children {
		if root.children[i].name != "Part" {
			return nil, unknown(&root, &root.children[i])
		}
		p, err := readPart(&root.children[i])
		if err != nil {
			return nil, err
		}
		if i > 0 && p.Number <= parts[i-1].Number {
			return nil, s3err.InvalidPartOrder
		}
		parts = append(parts, p)
	}
	return parts, nil
}

func readPart(e *element) (p CompletedPart, err error) {
	for i := range e.children {
		switch c := &e.children[i]; c.name {
		case "PartNumber":
			switch p.Number, err = strconv.Atoi(strings.TrimSpace(c.text)); {
			case err == nil && p.Number < 1:
				return p, s3err.InvalidArgument.Because("PartNumber must be >= 1").With("ArgumentName", "PartNumber").With("ArgumentValue", c.text)
			case err != nil || p.Number > MaxParts:
				return p, s3err.InvalidArgument.Because("PartNumber must be an integer between 1 and 10000, inclusive").With("ArgumentName", "PartNumber").With("ArgumentValue", c.text)
			}
		case "ETag":
			p.ETag = strings.Trim(strings.TrimSpace(c.text), `"`)
		case "Size", "LastModified": // clients send back the entries of ListParts; the ETag identifies the part
		default:
			name, isChecksum := strings.CutPrefix(c.name, "Checksum")
			a, err := checksum.ByName(name)
			if !isChecksum || err != nil {
				return p, unknown(e, c)
			}
			sum := strings.TrimSpace(c.text)
			if _, err := a.Decode(sum); err != nil || p.Algorithm != 0 {
				return p, s3err.InvalidArgument.Because("Invalid Base64 or multiple checksums present in request").With("ArgumentName", "Checksum").With("ArgumentValue", sum)
			}
			p.Algorithm, p.Checksum = a, sum
		}
	}
	if p.Number == 0 || p.ETag == "" {
		return p, invalid("a part has no PartNumber or no ETag")
	}
	return p, nil
}

// ReadCORS reads CORSConfiguration.
func ReadCORS(r io.Reader) ([]cors.Rule, error) {
	root, err := decode(r, config("CORSConfiguration"))
	if err != nil {
		return nil, err
	}
	var rules []cors.Rule
	for i := range root.children {
		if root.children[i].name != "CORSRule" {
			return nil, unknown(&root, &root.children[i])
		}
		rule, err := readRule(&root.children[i])
		if err != nil {
			return nil, err
		}
		rules = append(rules, rule)
	}
	return rules, cors.Check(rules)
}

func readRule(e *element) (r cors.Rule, err error) {
	for i := range e.children {
		switch c := &e.children[i]; c.name {
		case "ID":
			r.ID = c.text
		case "AllowedOrigin":
			r.Origins = append(r.Origins, c.text)
		case "AllowedMethod":
			r.Methods = append(r.Methods, c.text)
		case "AllowedHeader":
			r.Headers = append(r.Headers, c.text)
		case "ExposeHeader":
			r.Expose = append(r.Expose, c.text)
		case "MaxAgeSeconds":
			if r.MaxAgeSeconds, err = strconv.Atoi(strings.TrimSpace(c.text)); err != nil {
				return r, invalid("MaxAgeSeconds is a number")
			}
			r.ZeroMaxAge = r.MaxAgeSeconds == 0
		default:
			return r, unknown(e, c)
		}
	}
	return r, nil
}
