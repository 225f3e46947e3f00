// Package postform reads uploads by HTML forms (PostObject): their fields, the policy that allows them, and the file.
//
// The file comes last and is streamed. Everything before it is bounded. A form is given out only when its policy is signed
// and every field is what the policy says; the file's size and its checksums are judged while it is read.
package postform

import (
	"cmp"
	"errors"
	"io"
	"math"
	"mime"
	"mime/multipart"
	"slices"
	"strings"
	"time"

	"weed/s3/checksum"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/signature"
)

const (
	maxFieldsBytes = 20 << 10 // of all values before the file
	maxFields      = 100
	maxHeadBytes   = 64 << 10 // of everything before the file
)

// A Form is an upload that its policy allows.
type Form struct {
	signature.Opened // who signed the policy, and the file

	// Call is about the object that the form names. Its Fields are those of the form, with names in lower case: Content-Type,
	// x-amz-meta- and others as in PutObject, tagging, success_action_status and success_action_redirect. Origin, Referer and User-Agent are
	// those of the request.
	Call request.Call
}

// Open reads a form up to its file. C is the request, and body what it sends. The file computes the checksums of want. If a
// policy with a right signature refuses the form, the error comes with the Form, which names the signer.
func Open(v *signature.Verifier, c *request.Call, body io.Reader, want checksum.Set, now time.Time) (*Form, error) {
	kind, params, err := mime.ParseMediaType(c.Get("content-type"))
	if err != nil || kind != "multipart/form-data" {
		return nil, s3err.PreconditionFailed.With("Condition", "Bucket POST must be of the enclosure-type multipart/form-data")
	}
	if params["boundary"] == "" {
		return nil, s3err.MalformedPOSTRequest
	}
	gate := &gate{src: body, left: maxHeadBytes}
	f := &Form{Call: *c}
	f.Call.Fields = nil
	file, err := f.readFields(gate, params["boundary"])
	if err != nil {
		return nil, err
	}
	gate.left = math.MaxInt64
	if err := f.locate(file.FileName()); err != nil {
		return nil, err
	}
	err = f.verify(v, content{file, gate}, want, now)
	return f, cmp.Or(err, f.becomeHeaders(c)) // also after a refusal: a page can read the error only if its origin is known
}

// verify checks the signature of the policy, and the fields against the policy.
func (f *Form) verify(v *signature.Verifier, file io.Reader, want checksum.Set, now time.Time) (err error) {
	if f.Opened, err = v.OpenForm(&f.Call, file, want, now); err != nil || f.AccessKey == "" {
		return err
	}
	limits, err := Check(f.Call.Get("policy"), f.conditionValues(), now)
	if err == nil && limits.Most > 0 {
		f.Body.Limit(limits.Least, limits.Most)
	}
	return err
}

// browserFields say who sends a request. They are always those of the request's header, whatever the form has.
var browserFields = []string{"origin", "referer", "user-agent"}

// becomeHeaders turns the fields, which the policy has seen as they were sent, into the headers of a PutObject.
func (f *Form) becomeHeaders(sent *request.Call) error {
	f.Call.Fields = slices.DeleteFunc(f.Call.Fields, func(one request.Field) bool { return slices.Contains(browserFields, one.Name) })
	for _, name := range browserFields {
		if value, found := sent.Lookup(name); found {
			f.Call.Fields = append(f.Call.Fields, request.Field{Name: name, Value: value})
		}
	}
	for _, name := range []string{"acl", "tagging"} {
		if f.has(name) && f.has("x-amz-"+name) {
			return s3err.AccessDenied.Because("A form has the field %s or x-amz-%s, not both.", name, name)
		}
	}
	if value, found := f.Call.Lookup("acl"); found {
		f.Call.Fields = append(f.Call.Fields, request.Field{Name: "x-amz-acl", Value: value})
	}
	return nil
}

func (f *Form) has(name string) bool {
	_, found := f.Call.Lookup(name)
	return found
}

// readFields reads up to the file.
func (f *Form) readFields(body *gate, boundary string) (*multipart.Part, error) {
	parts, size := multipart.NewReader(body, boundary), 0
	for {
		part, err := parts.NextPart()
		if err == io.EOF {
			return nil, s3err.InvalidArgument.Because("POST requires exactly one file upload per request.").With("ArgumentName", "file")
		}
		if err != nil {
			return nil, body.explain(err)
		}
		name := strings.ToLower(part.FormName())
		if name == "file" {
			return part, nil
		}
		value, err := io.ReadAll(io.LimitReader(part, maxFieldsBytes+1))
		if err != nil {
			return nil, body.explain(err)
		}
		if size += len(value); size > maxFieldsBytes || len(f.Call.Fields) == maxFields {
			return nil, s3err.MaxPostPreDataLengthExceeded
		}
		if f.has(name) || name == "" {
			return nil, s3err.InvalidArgument.Because("each field of a form needs a name of its own: %.40q", name).With("ArgumentName", name)
		}
		f.Call.Fields = append(f.Call.Fields, request.Field{Name: name, Value: string(value)})
	}
}

// locate names the object, and refuses what this server does not do.
func (f *Form) locate(fileName string) error {
	key, found := f.Call.Lookup("key")
	if !found {
		return s3err.UserKeyMustBeSpecified
	}
	f.Call.Key = strings.ReplaceAll(key, "${filename}", fileName)
	if f.Call.Key == "" {
		return s3err.UserKeyMustBeSpecified
	}
	if err := request.CheckKey(f.Call.Key); err != nil {
		return err
	}
	return f.Call.CheckFields()
}

// conditionValues are what the conditions of a policy are about.
func (f *Form) conditionValues() map[string]string {
	values := map[string]string{}
	for _, field := range f.Call.Fields {
		values[field.Name] = field.Value
	}
	values["key"], values["bucket"] = f.Call.Key, f.Call.Bucket
	return values
}

// A gate ends a form that has too much before its file.
type gate struct {
	src     io.Reader
	left    int64
	failure error // that Read has returned, other than io.EOF
}

func (g *gate) Read(p []byte) (int, error) {
	if g.left <= 0 {
		return 0, s3err.MaxPostPreDataLengthExceeded.Because("%s", s3err.MaxPostPreDataLengthExceeded.Message())
	}
	n, err := g.src.Read(p[:min(int64(len(p)), g.left)])
	if g.left -= int64(n); err != nil && err != io.EOF {
		g.failure = err
	}
	return n, err
}

// explain tells a malformed form from an error of the connection. The parsers have many errors, so every error that the connection
// has not caused is the form's.
func (g *gate) explain(err error) error {
	switch {
	case errors.As(err, new(*s3err.Error)):
		return err
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		return s3err.IncompleteBody
	case g.failure != nil:
		return g.failure
	}
	return s3err.MalformedPOSTRequest
}

// content is the file of a form. Its transfer encoding may be malformed, too.
type content struct {
	part *multipart.Part
	body *gate
}

func (c content) Read(p []byte) (int, error) {
	n, err := c.part.Read(p)
	if err != nil && err != io.EOF {
		err = c.body.explain(err)
	}
	return n, err
}
