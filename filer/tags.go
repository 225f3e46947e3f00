package filer

import (
	"fmt"
	"maps"

	"weed/internal/field"
)

const (
	tagPrefix   = "Seaweed-" // header fields that are kept with a file
	maxTagBytes = 32 << 10   // of all tags of an entry
)

func isTag(name string) bool { return len(name) > len(tagPrefix) && name[:len(tagPrefix)] == tagPrefix }

// tagsOf gathers the Seaweed-* fields of a request's head.
func tagsOf(r *call) (map[string]string, error) { return r.pickFields(isTag) }

func (r *call) pickFields(wanted func(name string) bool) (map[string]string, error) {
	var tags map[string]string
	size := 0
	for name, value := range r.http.Request.Header.All() {
		if !wanted(string(name)) {
			continue
		}
		if !field.Valid(string(name), string(value)) { // the HTTP library lets a space in a name pass
			return nil, fmt.Errorf("%w: %.100q can't be a header: %s", errParameter, name, field.Rule)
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
		if size += len(name) + len(value); size > maxTagBytes {
			return nil, fmt.Errorf("%w: more than %d bytes of fields that are kept with the file", errParameter, maxTagBytes)
		}
	}
	return tags, nil
}

// checkTags refuses more than an answer's head can carry.
func checkTags(tags map[string]string) error {
	size := 0
	for k, v := range tags {
		size += len(k) + len(v)
	}
	if size > maxTagBytes {
		return fmt.Errorf("%w: more than %d bytes of tags", errParameter, maxTagBytes)
	}
	return nil
}

func merge(tags, more map[string]string) map[string]string {
	if len(more) == 0 {
		return tags
	}
	all := make(map[string]string, len(tags)+len(more))
	maps.Copy(all, tags)
	maps.Copy(all, more)
	return all
}
