package objects

import (
	"errors"
	"testing"
)

func TestWhoMayWrite(t *testing.T) {
	writers := []writer{asClient{}, asRestore{}, asImport{importer{source: "minio"}}, asLink{"term"}, asMirror{term: "term"}, asMirror{term: "old"}}
	readOnly, notOwn, stale := ErrReadOnly, ErrNotImporting, ErrStale
	for name, c := range map[string]struct {
		in   Bucket
		want []error // for each writer
	}{
		"ordinary":         {Bucket{}, []error{nil, nil, notOwn, stale, stale, stale}},
		"being imported":   {Bucket{Importing: true, ImportedFrom: "minio"}, []error{readOnly, nil, nil, stale, stale, stale}},
		"another's import": {Bucket{Importing: true, ImportedFrom: "ceph"}, []error{readOnly, nil, notOwn, stale, stale, stale}},
		"home":             {Bucket{Site: Site{Role: Home, Term: "term"}}, []error{nil, nil, notOwn, nil, stale, stale}},
		"leaving":          {Bucket{Site: Site{Role: Leaving, Term: "term"}}, []error{readOnly, readOnly, notOwn, nil, stale, stale}},
		"mirror":           {Bucket{Site: Site{Role: Mirror, Term: "term"}}, []error{readOnly, readOnly, notOwn, nil, nil, stale}},
		"loaded mirror":    {Bucket{Site: Site{Role: Mirror, Life: loadedLife}}, []error{readOnly, nil, notOwn, stale, stale, stale}},
	} {
		for i, w := range writers {
			if err := w.mayWrite(&c.in); !errors.Is(err, c.want[i]) {
				t.Errorf("%s, written by %#v: got %v, want %v", name, w, err, c.want[i])
			}
		}
	}
}
