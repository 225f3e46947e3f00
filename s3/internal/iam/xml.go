package iam

import (
	"bytes"
	"encoding/xml"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	stsVersion = "2011-06-15"
	iamVersion = "2010-05-08"
)

// An element is a part of a response. It has a text or children.
type element struct {
	name, text string
	children   []element
}

func text(name, value string) element { return element{name: name, text: value} }

func flag(name string, value bool) element { return text(name, strconv.FormatBool(value)) }

func date(name string, t time.Time) element { return text(name, t.UTC().Format(time.RFC3339)) }

func group(name string, children ...element) element { return element{name: name, children: children} }

func (e *element) write(b *bytes.Buffer, attributes string) {
	b.WriteString("<" + e.name + attributes + ">")
	_ = xml.EscapeText(b, []byte(e.text)) // a Buffer takes everything
	for i := range e.children {
		e.children[i].write(b, "")
	}
	b.WriteString("</" + e.name + ">")
}

func document(c *Call, root element) []byte {
	version := iamVersion
	if c.Service() == "sts" {
		version = stsVersion
	}
	b := bytes.NewBufferString(xml.Header)
	root.write(b, ` xmlns="https://`+c.Service()+`.amazonaws.com/doc/`+version+`/"`)
	return b.Bytes()
}

// A listing is the members of a list, by a unique text that orders them.
type listing map[string]element

func (l listing) add(order string, children ...element) { l[order] = group("member", children...) }

func (l listing) all(name string) element {
	list := group(name)
	for _, order := range slices.Sorted(maps.Keys(l)) {
		list.children = append(list.children, l[order])
	}
	return list
}

// page returns the members after the call's Marker.
func (r *request) page(name string, l listing) ([]element, error) {
	end, err := r.cut(l)
	if err != nil {
		return nil, err
	}
	return append([]element{l.all(name)}, end...), nil
}

// cut removes the members that are not on the call's page, and returns the elements that say whether more follow.
func (r *request) cut(l listing) ([]element, error) {
	limit, err := r.number("MaxItems", 100, 1, 1000)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(l, func(order string, _ element) bool { return order <= r.Params.Get("Marker") })
	if len(l) <= limit {
		return []element{flag("IsTruncated", false)}, nil
	}
	last := slices.Sorted(maps.Keys(l))[limit-1]
	maps.DeleteFunc(l, func(order string, _ element) bool { return order > last })
	return []element{flag("IsTruncated", true), text("Marker", last)}, nil
}

// number returns a numeric parameter.
func (r *request) number(name string, standard, least, most int) (int, error) {
	if !r.Params.Has(name) {
		return standard, nil
	}
	n, err := strconv.Atoi(r.Params.Get(name))
	if err != nil || n < least || n > most {
		return 0, validationError.because("%s must be a number from %d to %d.", name, least, most)
	}
	return n, nil
}

// policyText returns a document as IAM sends it: percent-encoded.
func policyText(name string, document []byte) element {
	return text(name, strings.ReplaceAll(url.QueryEscape(string(document)), "+", "%20"))
}
