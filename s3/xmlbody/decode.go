package xmlbody

import (
	"bufio"
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"strings"

	"weed/s3/s3err"
)

const (
	maxDepth      = 8
	maxPerItem    = 16 // elements of a long list, for each of its items; the size bounds those of other documents
	maxAttributes = 8  // of one element; clients send namespaces and xsi:type
)

// A document is a kind of request body, with its limits.
type document struct {
	root     string
	maxBytes int64
	item     string // an element of which the root holds 1 to maxItems; "" for no such rule
	maxItems int
}

// otherRoots are names that clients send for the root of a document. Older SDKs for JavaScript send the name of the model's type.
var otherRoots = map[string]string{"CompletedMultipartUpload": "CompleteMultipartUpload"}

// config returns the kind of a small document.
func config(root string) *document { return &document{root: root, maxBytes: MaxConfigBytes} }

func (d *document) wrongCount() error {
	return s3err.MalformedXML.For("%s holds 1 to %d %s elements", d.root, d.maxItems, d.item)
}

// An element is a piece of a request's XML.
type element struct {
	name     string
	text     string // "" when it has children
	children []element
}

// decode reads a document, and stops at the first thing that is beyond a limit.
func decode(r io.Reader, kind *document) (element, error) {
	p := parser{gate: gate{src: bufio.NewReader(r), kind: kind}}
	p.decoder = xml.NewDecoder(&p.gate)
	p.decoder.CharsetReader = p.gate.switchTo
	root, err := p.root()
	switch {
	case p.gate.err != nil: // the decoder has seen only that its input has ended
		return element{}, p.gate.err
	case p.gate.read == 0:
		return element{}, s3err.MissingRequestBody
	case err == nil && kind.item != "" && p.items == 0:
		return element{}, kind.wrongCount()
	}
	return root, err
}

type parser struct {
	gate        gate
	decoder     *xml.Decoder
	seen, items int
}

func (p *parser) token() (xml.Token, error) {
	p.gate.nextToken()
	return p.decoder.Token()
}

// root reads the whole document.
func (p *parser) root() (element, error) {
	for {
		token, err := p.token()
		if err == io.EOF {
			return element{}, notXML("it has no element")
		} else if err != nil {
			return element{}, malformed(err)
		}
		switch t := token.(type) {
		case xml.Directive:
			return element{}, invalid("it has a document type")
		case xml.StartElement:
			if name := p.gate.kind.root; t.Name.Local != name && otherRoots[t.Name.Local] != name {
				return element{}, invalid("it begins with " + t.Name.Local + " where " + name + " belongs")
			}
			e, err := p.element(t, 1)
			if err == nil {
				err = p.end()
			}
			return e, err
		}
	}
}

// count checks the limits for an element that has begun.
func (p *parser) count(start *xml.StartElement, depth int) error {
	kind := p.gate.kind
	if p.seen++; depth == 2 && start.Name.Local == kind.item {
		p.items++
	}
	switch {
	case p.items > kind.maxItems:
		return kind.wrongCount()
	case len(start.Attr) > maxAttributes:
		return s3err.MalformedXML.For("an element has at most %d attributes", maxAttributes)
	case depth > maxDepth:
		return s3err.MalformedXML.For("at most %d elements are inside each other", maxDepth)
	case kind.item != "" && p.seen > (p.items+1)*maxPerItem:
		return s3err.MalformedXML.For("it has too many elements: at most %d for each %s", maxPerItem, kind.item)
	}
	return nil
}

// element reads up to the end of an element that has begun.
func (p *parser) element(start xml.StartElement, depth int) (element, error) {
	e := element{name: start.Name.Local}
	if err := p.count(&start, depth); err != nil {
		return e, err
	}
	var text strings.Builder
	for {
		token, err := p.token()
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
		token, err := p.token()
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
		return notXML(syntax.Msg)
	}
	return notXML("it ends too early")
}

// notXML is for a document that is not well-formed. The usual message names that rule.
func notXML(why string) error { return s3err.MalformedXML.Detail("%.200s", why) }

func invalid(why string) error { return s3err.MalformedXML.For("%.200s", why) }

func unknown(parent, child *element) error {
	return invalid("the element " + child.name + " in " + parent.name + " is not known here")
}
