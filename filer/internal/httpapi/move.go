package httpapi

import (
	"fmt"
	"net/http"

	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/blob"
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
		err = a.checkKeeps(r, from)
	}
	if err == nil && r.query.Get("overwrite") != "" && !isTrue(r.query.Get("overwrite")) {
		err = fmt.Errorf("%w overwrite: a move replaces its target, unless the request has the header If-None-Match: *", tree.ErrParameter)
	}
	if err == nil {
		err = a.Files.Rename(r.ctx, from, to, conditionOf(r))
	}
	if err != nil {
		a.fail(r, err)
		return
	}
	r.status(http.StatusNoContent)
}

// checkKeeps refuses a move that asks for a change of the file. A move keeps the chunks, whose volumes decide their copies and their time to live.
func (a writeRoutes) checkKeeps(r *call, from store.Path) error {
	for _, name := range []string{"collection", "replication", "mode"} {
		if r.query.Get(name) != "" {
			return fmt.Errorf("%w %s: a move changes only the name. Copy the file with cp.from and this parameter, and delete the source", tree.ErrParameter, name)
		}
	}
	text := r.query.Get("ttl")
	if text == "" {
		return nil
	}
	ttl, err := blob.ParseTTL(text)
	if err != nil {
		return err
	}
	e, _, err := a.Files.Find(r.ctx, from)
	if err == nil && (e.IsDir() || e.TTL.Duration() != ttl.Duration()) { // the files of a directory may have any time to live
		return fmt.Errorf("%w ttl: a move keeps the time to live of each file. Copy the file with cp.from and this ttl, and delete the source", tree.ErrParameter)
	}
	return err
}
