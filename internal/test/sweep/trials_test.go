package sweep

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"html"
	"net/url"
	"path"
	"slices"
	"strings"

	"weed/filer/objects"
	"weed/internal/meta/kv/raw"
	"weed/internal/minio/envelope"
	"weed/internal/wire"
)

// A caller sends requests. Its name is its access key, if it has one.
type caller string

const (
	stranger caller = "stranger"
	monitor  caller = "monitor"
	admin    caller = "admin"
	insider  caller = "insider" // has the administrator's key, and the cluster's secret
)

func (c caller) mayChange() bool { return c == admin || c == insider }

// callers returns who tries a route. The last caller has the most rights.
func (r *route) callers() []caller {
	if r.door == master || r.door == volume || r.door == filer && !r.stores {
		return []caller{stranger, monitor, admin, insider}
	}
	return []caller{stranger, monitor, admin}
}

var methods = []string{"GET", "HEAD", "OPTIONS", "TRACE", "PATCH", "POST", "PUT", "DELETE"}

// A variation is the one thing in which a request differs from the usual request. The zero variation changes nothing.
type variation struct {
	param  param
	values []string // none if the parameter is missing
	bare   bool     // all parameters are missing
	large  *largeBody
}

func (r *route) variations() []variation {
	all, usual := []variation{{}, {bare: true}}, r.usual()
	for i := range largeBodies {
		all = append(all, variation{large: &largeBodies[i]})
	}
	for _, p := range r.params {
		value, isSent := usual[p]
		if isSent || p.place == inXML {
			all = append(all, variation{param: p})
		}
		others := slices.Concat(absurd(p, value), r.choices[p])
		value = cmp.Or(value, others[0])
		all = append(all, variation{param: p, values: []string{""}}, variation{param: p, values: []string{value, value}})
		for _, other := range others {
			all = append(all, variation{param: p, values: []string{other}})
		}
	}
	return all
}

// An attempt is a method that a caller sends to a route.
type attempt struct {
	*route
	method string
	caller caller
}

// A trial is one request of the sweep.
type trial struct {
	attempt
	*variation
	usual map[param]string
}

func (v *variation) isUsual() bool { return v.param.name == "" && !v.bare && v.large == nil }

func (r *route) trials() (all []trial) {
	variations, usual := r.variations(), r.usual()
	for _, c := range r.callers() {
		for _, method := range methods {
			for i := range variations {
				if t := (trial{attempt{r, method, c}, &variations[i], usual}); !t.isDuplicate() {
					all = append(all, t)
				}
			}
		}
	}
	return all
}

// isDuplicate reports whether a trial differs from another trial only in a body that is not sent.
func (t trial) isDuplicate() bool {
	return (!t.hasBody() || t.large != nil) && (t.isLaterOrder || t.param.place == inJSON || t.param.place == inXML || t.param.place == inPart)
}

func (t trial) String() string {
	text := fmt.Sprintf("%s %s as %s", t.method, t.route, t.caller)
	switch {
	case t.bare:
		text += ", without parameters"
	case t.large != nil:
		text += ", with a large body: " + t.large.name
	case t.param.name != "":
		text += fmt.Sprintf(", with %s in the %s = %.40q", t.param.name, t.param.place, t.values)
	}
	return text
}

func (t trial) hasBody() bool { return t.method == "POST" || t.method == "PUT" || t.method == "PATCH" }

// valuesOf returns what a trial sends for a parameter.
func (t trial) valuesOf(p param) []string {
	value, ok := t.usual[p]
	_, isFixed := t.fixed[p]
	holder := path.Dir(strings.TrimSuffix(p.name, "/[]"))
	switch {
	case p == t.param:
		return t.values
	case !ok, t.bare && !isFixed && p.place != inPath:
		return nil
	case p.place == inJSON && holder != "." && holder != "[]" && !strings.HasPrefix(t.param.name, holder+"/"):
		return nil // a nested value is sent only beside the value that varies
	}
	return []string{value}
}

// request spells a trial out for a store.
func (t trial) request(s *store) *request {
	r := &request{door: t.door, caller: t.caller, method: t.method, target: t.path, large: t.large}
	fields, message, document, parts := url.Values{}, new(jsonValue), "", ""
	for _, p := range t.params {
		var values []string
		for _, value := range t.valuesOf(p) {
			values = append(values, s.expand(value))
		}
		switch p.place {
		case inPath:
			r.target = strings.Replace(r.target, "{"+p.name+"}", (&url.URL{Path: strings.Join(values, "/")}).EscapedPath(), 1)
		case inHeader:
			for _, value := range values {
				r.set(p.name, withoutControls.Replace(value))
			}
		case inPart:
			for _, value := range values {
				parts += part(p.name, value)
			}
		case inJSON:
			message.set(p, values)
		case inQuery:
			fields[p.name] = values
			if _, isFixed := t.fixed[p]; isFixed && t.door == gateway {
				document = documents[p.name]
			}
		}
	}
	r.target = cmp.Or(r.target, "/")
	if t.door == console && t.method == "POST" {
		fields.Set("token", s.login(t.caller).token)
	}
	encoded := strings.ReplaceAll(fields.Encode(), "+", "%20")
	switch {
	case t.large != nil, !t.hasBody():
	case t.method == "POST" && (t.door == console || t.door == iam || t.door == sts):
		r.body, encoded = encoded, ""
		r.set("Content-Type", formType)
	case t.path == formPath:
		r.body = parts + part("file", "content") + "--b--\r\n"
		r.set("Content-Type", multipartType)
	case document != "" && !t.bare:
		r.body = s.expand(t.varyElement(document))
	case strings.HasSuffix(t.path, "add-canned-policy"):
		r.body = userPolicy
	case t.message != "":
		r.body = t.encode(message.String())
	case t.stores && t.fixed[header("x-amz-copy-source")] == "" && !strings.HasSuffix(t.param.name, ".from"):
		if r.body = "content"; strings.HasPrefix(t.path, "/.tus") {
			r.set("Content-Type", "application/offset+octet-stream")
		}
	}
	if encoded != "" {
		r.target += "?" + encoded
	}
	return r
}

func part(name, value string) string {
	return fmt.Sprintf("--b\r\nContent-Disposition: form-data; name=%q\r\n\r\n%s\r\n", name, value)
}

// withoutControls keeps a value within its header.
var withoutControls = strings.NewReplacer("\x00", "", "\r\n", "")

func (t trial) varyElement(document string) string {
	if t.param.place != inXML {
		return document
	}
	open, end := "<"+t.param.name+">", "</"+t.param.name+">"
	before, rest, _ := strings.Cut(document, open)
	content, after, _ := strings.Cut(rest, end)
	if len(t.values) == 1 {
		content = html.EscapeString(t.values[0])
	}
	return before + strings.Repeat(open+content+end, len(t.values)) + after
}

// encode turns JSON into the body that a route takes.
func (r *route) encode(text string) string {
	if r.sealed {
		sealed, _ := envelope.Seal(secretKey, []byte(text))
		return string(sealed)
	}
	inGob := map[string]any{wire.PathRawRows: new(raw.Request), wire.PathRestoreItem: new(wire.RestoreItem), wire.PathImport: new(objects.ImportCall)}
	var encoded bytes.Buffer
	if v := inGob[r.path]; v != nil && json.Unmarshal([]byte(text), v) == nil && gob.NewEncoder(&encoded).Encode(v) == nil {
		return encoded.String()
	}
	return text
}

// A jsonValue is a text, an array or an object. Unlike a map, it can repeat a member.
type jsonValue struct {
	name, text string
	members    []*jsonValue
}

func (v *jsonValue) set(p param, values []string) {
	name, rest, isNested := strings.Cut(p.name, "/")
	if isNested && len(values) > 0 {
		if len(v.members) == 0 || v.members[len(v.members)-1].name != name {
			v.members = append(v.members, &jsonValue{name: name})
		}
		v.members[len(v.members)-1].set(param{inJSON, rest, p.quoted}, values)
		return
	}
	for _, value := range values {
		if p.quoted {
			quoted, _ := json.Marshal(value)
			value = string(quoted)
		}
		v.members = append(v.members, &jsonValue{name: name, text: cmp.Or(value, "null")})
	}
}

func (v *jsonValue) String() string {
	var parts []string
	form := "{%s}"
	for _, m := range v.members {
		if m.name == "[]" {
			form, parts = "[%s]", append(parts, m.String())
		} else {
			parts = append(parts, fmt.Sprintf("%q:%s", m.name, m))
		}
	}
	return cmp.Or(v.text, fmt.Sprintf(form, strings.Join(parts, ",")))
}
