package httpapi

import (
	"fmt"

	"weed/filer/internal/tree"
	"weed/internal/http/field"
)

// tagsOf collects the Seaweed-* headers of a request.
func tagsOf(r *call) (map[string]string, error) { return r.pickHeaders(tree.IsTag) }

func (r *call) pickHeaders(wanted func(name string) bool) (map[string]string, error) {
	var tags map[string]string
	size := 0
	for name, value := range r.http.Request.Header.All() {
		if !wanted(string(name)) {
			continue
		}
		if !field.Valid(string(name), string(value)) { // the HTTP library lets a space in a name pass
			return nil, fmt.Errorf("%w: %.100q can't be a header: %s", tree.ErrParameter, name, field.Rule)
		}
		if tags == nil {
			tags = make(map[string]string)
		}
		switch before, there := tags[string(name)]; {
		case !there:
			tags[string(name)] = string(value)
		case string(name) == "Cache-Control" || string(name) == "Content-Language": // lists, RFC 9110 section 5.3
			tags[string(name)] = before + ", " + string(value)
		default: // the first line counts
			continue
		}
		if size += len(name) + len(value); size > tree.MaxTagBytes {
			return nil, fmt.Errorf("%w: more than %d bytes of fields that are kept with the file", tree.ErrParameter, tree.MaxTagBytes)
		}
	}
	return tags, nil
}
