package httpapi

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"weed/client"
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
	if err == nil {
		err = a.rename(r, from, to)
	}
	if err != nil {
		a.fail(r, err)
		return
	}
	r.status(http.StatusNoContent)
}

// rename obeys overwrite=false as a condition, so that a target which another client creates meanwhile stays, too.
func (a writeRoutes) rename(r *call, from, to store.Path) error {
	asked := conditionOf(r)
	if overwrite := r.query.Get("overwrite"); overwrite == "" || isTrue(overwrite) {
		return a.Files.Rename(r.ctx, from, to, asked)
	}
	isTaken := false
	err := a.Files.Rename(r.ctx, from, to, func(target *tree.Entry) bool {
		isTaken = target != nil
		return !isTaken && (asked == nil || asked(nil))
	})
	if isTaken {
		return fmt.Errorf("%w, or leave out overwrite=false", tree.ErrExists)
	}
	return err
}

// checkKeeps refuses a move that asks for a change of the file. A move keeps the chunks, whose volumes decide their copies and their time to live.
func (a writeRoutes) checkKeeps(r *call, from store.Path) error {
	for _, name := range []string{"collection", "replication", "mode", "ttl"} {
		text := r.query.Get(name)
		if text == "" {
			continue
		}
		e, _, err := a.Files.Find(r.ctx, from)
		if err != nil {
			return err
		}
		if has, err := a.hasAttribute(r, e, name, text); err != nil || !has {
			return cmp.Or(err, fmt.Errorf("%w %s: a move changes only the name, and the source does not have this value. "+
				"Leave the parameter out, or copy each file with cp.from and this parameter",
				tree.ErrParameter, name))
		}
	}
	return nil
}

// hasAttribute reports whether an entry already is what a parameter asks for.
func (a writeRoutes) hasAttribute(r *call, e *tree.Entry, name, text string) (bool, error) {
	switch {
	case name == "mode":
		mode, err := strconv.ParseUint(text, 8, 32)
		return err == nil && fs.FileMode(mode) == e.Mode.Perm(), nil
	case e.IsDir(): // its files may be stored in any way
		return false, nil
	case name == "collection":
		return text == e.Collection, nil
	case name == "ttl":
		ttl, err := blob.ParseTTL(text)
		return ttl.Duration() == e.TTL.Duration(), err
	}
	wanted, err := blob.ParsePlacement(text)
	if err != nil {
		return false, err
	}
	if e.Replication != "" {
		own, err := blob.ParsePlacement(e.Replication)
		return own == wanted, err
	}
	return a.isStoredWith(r, e, wanted)
}

// isStoredWith asks the masters about the volumes of a file that has got their default replication. That default may have changed since.
func (a writeRoutes) isStoredWith(r *call, e *tree.Entry, wanted blob.Placement) (bool, error) {
	ids := map[uint32]bool{}
	for _, text := range e.FIDs() {
		fid, err := blob.ParseFileID(text)
		if err != nil {
			return false, err
		}
		ids[uint32(fid.Volume)] = true
	}
	volumes, err := a.Client.VolumesOf(r.ctx, slices.Collect(maps.Keys(ids))...)
	differs := func(v client.Volume) bool { return v.Replication != wanted.String() }
	return len(volumes) == len(ids) && !slices.ContainsFunc(volumes, differs), err
}
