package request

import (
	"strings"

	"weed/internal/http/unserved"
	"weed/s3/s3err"
)

// A refusal is a header field that asks for what this server does not do.
type refusal struct {
	name string
	but  []string // values that ask for nothing more than what it does
	code s3err.Code
}

// refusals are grouped by the length of the name, so that a request without them is through quickly.
var refusals = func() (byLength [80][]refusal) {
	add := func(code s3err.Code, but []string, names ...string) {
		for _, n := range names {
			byLength[len(n)] = append(byLength[len(n)], refusal{n, but, code})
		}
	}
	// Classes whose objects can be read at once. They are about prices, and all are kept alike.
	add(s3err.InvalidStorageClass, []string{"STANDARD", "STANDARD_IA", "ONEZONE_IA", "REDUCED_REDUNDANCY", "INTELLIGENT_TIERING", "GLACIER_IR"},
		"x-amz-storage-class")
	add(s3err.NotImplemented, []string{"global"}, "x-amz-bucket-namespace")
	add(s3err.NotImplemented, nil,
		"x-amz-object-lock-event-hold", "x-amz-object-lock-event-hold-duration-days", "x-amz-object-lock-event-hold-duration-years",
		"x-amz-write-offset-bytes",
		"x-amz-if-match-initiated-time", "x-amz-if-match-last-modified-time", "x-amz-if-match-size")
	return byLength
}()

// CheckFields finds a field that asks for what this server does not do. Storing an object and forgetting that it was to
// be held would be worse than an error.
func (c *Call) CheckFields() error {
	for i := range c.Fields {
		f := &c.Fields[i]
		if len(f.Name) < len("x-amz-acl") || len(f.Name) >= len(refusals) || f.Name[0]|0x20 != 'x' {
			continue
		}
		for _, r := range refusals[len(f.Name)] {
			if strings.EqualFold(f.Name, r.name) && r.refuses(f.Value) {
				return r.answer(f)
			}
		}
	}
	return c.checkExtensions()
}

// checkExtensions refuses the extensions of MinIO that would give a wrong result if they were ignored.
func (c *Call) checkExtensions() error {
	kind := unserved.S3
	switch c.Op {
	case PutObject:
		kind |= unserved.S3Put
	case ListObjects:
		kind |= unserved.S3List
	default:
	}
	if strings.Contains(c.Key, ".zip/") || c.Key == "" && strings.Contains(c.Params.Get("prefix"), ".zip/") { // MinIO looks only into these
		kind |= unserved.S3InArchive
	}
	if err := unserved.Check(kind, c.Params.Lookup, c.lookUpFamily); err != nil {
		return s3err.NotImplemented.Because("%v", err)
	}
	return nil
}

// lookUpFamily is Lookup, except that a name with a final hyphen stands for all headers that begin with it.
func (c *Call) lookUpFamily(name string) (value string, found bool) {
	isFamily := strings.HasSuffix(name, "-")
	for i := range c.Fields {
		f := &c.Fields[i]
		if (len(f.Name) == len(name) || isFamily && len(f.Name) > len(name)) && strings.EqualFold(f.Name[:len(name)], name) {
			return f.Value, true
		}
	}
	return "", false
}

// refuses reports whether a value asks for something. Clients send empty headers for settings that nobody has made. An empty
// condition or offset is different: a write without it could destroy what the client meant to keep.
func (r *refusal) refuses(value string) bool {
	if value == "" {
		return strings.HasPrefix(r.name, "x-amz-if-") || r.name == "x-amz-write-offset-bytes"
	}
	return !contains(r.but, value)
}

func contains(list []string, s string) bool {
	for _, l := range list {
		if l == s {
			return true
		}
	}
	return false
}

func (r *refusal) answer(f *Field) error {
	e := r.code.Because("%s", r.code.Message())
	switch {
	case r.code == s3err.NotImplemented:
		e = r.code.Because("the header %s implies functionality that is not implemented", r.name)
	case r.name == "x-amz-storage-class":
		e = e.For("this server takes %s", strings.Join(r.but, ", ")).With("StorageClassRequested", f.Value)
	}
	return e.With("Header", r.name)
}
