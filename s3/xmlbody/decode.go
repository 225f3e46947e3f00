package xmlbody

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"strings"

	"weed/s3/s3err"
)

const (
	maxDepth    = 8
	maxElements = 100_000
)

// An element is a piece of a request's XML.
type element struct {
	name     string
	text     string // "" when it has children
	children []element
}

// decode reads a document of limit bytes at most, whose root has that name.
func decode(r io.Reader, limit int64, root string) (element, error) {
	text, err := io.ReadAll(io.LimitReader(r, limit+1))
	switch {
	case err != nil:
		return element{}, err
	case int64(len(text)) > limit:
		return element{}, s3err.MaxMessageLengthExceeded.Because("Your request was too big: %s may have %d bytes.", root, limit)
	case len(text) == 0:
		return element{}, s3err.MissingRequestBody
	}
	d := xml.NewDecoder(bytes.NewReader(text))
	p := parser{decoder: d}
	for {
		token, err := d.Token()
		if err != nil {
			return element{}, invalid("it has no element")
		}
		switch t := token.(type) {
		case xml.Directive:
			return element{}, invalid("it has a document type")
		case xml.StartElement:
			if t.Name.Local != root {
				return element{}, invalid("it begins with " + t.Name.Local + " where " + root + " belongs")
			}
			e, err := p.element(t, 1)
			if err == nil {
				err = p.end()
			}
			return e, err
		}
	}
}

type parser struct {
	decoder *xml.Decoder
	seen    int
}

// element reads up to the end of an element that has begun.
func (p *parser) element(start xml.StartElement, depth int) (element, error) {
	e := element{name: start.Name.Local}
	if p.seen++; depth > maxDepth || p.seen > maxElements {
		return e, invalid("it has too many elements, or too many inside each other")
	}
	var text strings.Builder
	for {
		token, err := p.decoder.Token()
		if err != nil {
			return e, malformed(err)
		}
		switch t := token.(type) {
		case xml.CharData:
			text.Write(t)
		case xml.Directive:
			return e, invalid("it has a directive")
		case xml.StartElement:
			child, err := p.element(t, depth+1)
			if err != nil {
				return e, err
			}
			e.children = append(e.children, child)
		case xml.EndElement:
			if e.text = text.String(); len(e.children) > 0 {
				if strings.TrimSpace(e.text) != "" {
					return e, invalid(e.name + " has text between its elements")
				}
				e.text = ""
			}
			return e, nil
		}
	}
}

// end accepts nothing but space and comments after the root.
func (p *parser) end() error {
	for {
		token, err := p.decoder.Token()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return malformed(err)
		}
		switch t := token.(type) {
		case xml.Comment, xml.ProcInst:
			continue
		case xml.CharData:
			if len(bytes.TrimSpace(t)) == 0 {
				continue
			}
		}
		return invalid("something follows its end")
	}
}

func malformed(err error) error {
	var syntax *xml.SyntaxError
	if errors.As(err, &syntax) {
		return invalid(syntax.Msg)
	}
	return invalid("it ends too early")
}

func invalid(why string) error { return s3err.MalformedXML.For("%.200s", why) }

func unknown(parent, child *element) error {
	return invalid("the element " + child.name + " in " + parent.name + " is not known here")
}
