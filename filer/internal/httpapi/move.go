package httpapi

import (
	"net/http"

	"weed/filer/internal/tree"
	"weed/filer/store"
)

// fromTo parses the source of a move or copy, and returns source and target. A target that ends in a slash is the directory that receives the source.
func fromTo(text string, path store.Path, dir bool) (from, to store.Path, err error) {
	if from, _, err = tree.ParsePath(tree.CleanPath(text)); err != nil {
		return "", "", err
	}
	if to = path; dir {
		to = tree.Join(path, tree.BaseName(from))
	}
	switch {
	case from == "/" || to == "/":
		err = tree.ErrRoot
	case tree.IsReserved(to) || tree.IsReserved(from):
		err = tree.ErrReserved
	}
	return from, to, err
}

// move answers POST /new?mv.from=/old: it renames a file or a directory.
func (a writeRoutes) move(r *call, path store.Path, dir bool, text string) {
	from, to, err := fromTo(text, path, dir)
	if err == nil {
		err = a.Files.Rename(r.ctx, from, to, conditionOf(r))
	}
	if err != nil {
		a.fail(r, err)
		return
	}
	r.status(http.StatusNoContent)
}
