package s3err

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// Error says the code and its message.
func (c Code) Error() string { return string(c) + ": " + table[c].message }

// Status is the HTTP status of the code.
func (c Code) Status() int { return table[c].status }

// Message is the code's usual text.
func (c Code) Message() string { return table[c].message }

// Because returns an error of this code with a message of its own.
func (c Code) Because(format string, args ...any) *Error {
	return &Error{Code: c, Message: fmt.Sprintf(format, args...)}
}

// With returns an error of this code with a field that clients read, such as ArgumentName.
func (c Code) With(name, value string) *Error {
	return (&Error{Code: c, Message: table[c].message}).With(name, value)
}

// An Error is a code with its own message and fields.
type Error struct {
	Code    Code
	Message string
	Fields  []Field // in the order in which they are written
}

// A Field is one more element of the body.
type Field struct{ Name, Value string }

// Error says the code, the message and the reason.
func (e *Error) Error() string {
	text := string(e.Code) + ": " + e.Message
	for _, f := range e.Fields {
		if f.Name == reason || f.Name == detail {
			text += " (" + f.Value + ")"
		}
	}
	return text
}

// Unwrap makes errors.Is(err, code) true.
func (e *Error) Unwrap() error { return e.Code }

// The fields of For and Detail.
const (
	reason = "Reason"
	detail = "Detail"
)

// Detail returns an error of this code whose message stays the usual one, which some clients compare. It is for what only the
// author of a client gets to see, such as broken frames: the detail is in a field.
func (c Code) Detail(format string, args ...any) *Error {
	return c.With(detail, fmt.Sprintf(format, args...))
}

// For returns an error of this code with its usual message, and the rule that was broken.
func (c Code) For(format string, args ...any) *Error {
	return c.With(reason, fmt.Sprintf(format, args...))
}

// For adds the rule that was broken to e and returns it.
func (e *Error) For(format string, args ...any) *Error {
	return e.With(reason, fmt.Sprintf(format, args...))
}

// Text returns the message that a client gets. It includes the rule, since SDKs show no other field.
func (e *Error) Text() string {
	for _, f := range e.Fields {
		if f.Name == reason {
			return strings.TrimSuffix(e.Message, ".") + ": " + f.Value + "."
		}
	}
	return e.Message
}

// With adds a field to e and returns it.
func (e *Error) With(name, value string) *Error {
	e.Fields = append(e.Fields, Field{name, value})
	return e
}

// From returns what a client is told of err. An error without a code becomes InternalError, and its text stays here.
func From(err error) *Error {
	var e *Error
	if errors.As(err, &e) {
		return e
	}
	var c Code
	if !errors.As(err, &c) || table[c].status == 0 {
		c = InternalError
	}
	return &Error{Code: c, Message: table[c].message}
}

// Answer returns the status and the XML body for err. HEAD and 304 have no body. Resource is the path as the client sent
// it.
func Answer(err error, method, resource, requestID string) (status int, body []byte) {
	e := From(err)
	status = e.Code.Status()
	if method == http.MethodHead || status == http.StatusNotModified {
		return status, nil
	}
	return status, e.AppendXML([]byte(xml.Header), resource, requestID)
}

// AppendXML appends the Error element alone: a copy or a completed upload that fails after its 200 ends with it.
func (e *Error) AppendXML(dst []byte, resource, requestID string) []byte {
	b := bytes.NewBuffer(dst)
	b.WriteString("<Error>")
	element(b, "Code", string(e.Code))
	element(b, "Message", e.Text())
	for _, f := range e.Fields {
		element(b, f.Name, f.Value)
	}
	element(b, "Resource", resource)
	element(b, "RequestId", requestID)
	b.WriteString("</Error>")
	return b.Bytes()
}

func element(b *bytes.Buffer, name, value string) {
	b.WriteString("<" + name + ">")
	for i, line := range strings.Split(value, "\n") { // StringToSign is for people, too
		if i > 0 {
			b.WriteByte('\n')
		}
		_ = xml.EscapeText(b, []byte(line)) // a Buffer takes everything
	}
	b.WriteString("</" + name + ">")
}
