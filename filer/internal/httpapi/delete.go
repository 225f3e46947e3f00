package httpapi

import (
	"fmt"
	"net/http"
	"strings"

	"weed/filer/internal/tree"
	"weed/filer/store"
)

// delete serves DELETE for a file or a directory. With ?tagging it deletes only tags.
func (a writeRoutes) delete(r *call, path store.Path) {
	q := r.query
	var err error
	switch {
	case q.Has("tagging"):
		err = a.Files.ChangeTags(r.ctx, path, conditionOf(r), func(e *tree.Entry) {
			tags := make(map[string]string)
			for k, v := range e.Extended {
				if !tree.IsTag(k) || !isNamed(q.Get("tagging"), k) {
					tags[k] = v
				}
			}
			e.Extended = tags
		})
	default:
		err = a.Files.Remove(r.ctx, path, isTrue(q.Get("recursive")), conditionOf(r))
	}
	switch {
	case err != nil:
		a.fail(r, err)
	case q.Has("tagging"):
		answerJSON(r, http.StatusAccepted, []byte(`{"error":""}`))
	default:
		a.answerRemoved(r)
	}
}

// isNamed reports whether a tag is in a comma-separated list of names. The names may omit the tag prefix. An empty list matches all tags.
func isNamed(list, tag string) bool {
	if list == "" {
		return true
	}
	for name := range strings.SplitSeq(list, ",") {
		name = http.CanonicalHeaderKey(strings.TrimSpace(name))
		if tag == name || tag == tree.TagPrefix+name {
			return true
		}
	}
	return false
}

// tag adds tags to a file or directory.
func (a writeRoutes) tag(r *call, path store.Path) {
	tags, err := tagsOf(r)
	if err == nil && len(tags) == 0 {
		err = fmt.Errorf("%w: give tags as headers, %sName: value", tree.ErrParameter, tree.TagPrefix)
	}
	if err == nil {
		err = a.Files.ChangeTags(r.ctx, path, conditionOf(r), func(e *tree.Entry) { e.Extended = tree.Merge(e.Extended, tags) })
	}
	if err != nil {
		a.fail(r, err)
		return
	}
	answerJSON(r, http.StatusAccepted, []byte(`{"error":""}`))
}
