package httpapi

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"time"

	"weed/filer/internal/buckets"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/http/httpx"
)

// dumpCheckTime is how long a save waits for the check of the store.
const dumpCheckTime = 5 * time.Minute

// serveEntries serves /.weed/entries. GET returns all entries below a path as lines of JSON. POST loads such lines.
func (a adminRoutes) serveEntries(r *call) {
	if r.method == http.MethodPost {
		done, err := a.Dumper.Load(r.ctx, r.body(), func() error { return a.rights.requireAdmin(r) })
		if err != nil {
			a.fail(r, err)
		} else {
			httpx.JSON(r.http, http.StatusOK, &done)
		}
		return
	}
	text := r.query.Get("path")
	if text == "" {
		text = "/"
	}
	path, _, err := tree.ParsePath(text)
	if err == nil {
		err = a.dump(r, path)
	}
	if err != nil {
		a.fail(r, err)
	}
}

// dump sends the entry of a file, or all entries below a directory. A directory comes before its entries, and names are in byte order. The S3 buckets
// below the directory follow, with all their rows.
func (a adminRoutes) dump(r *call, path store.Path) error {
	in, key, err := a.Buckets.BucketAt(r.ctx, path)
	withBuckets, only := in != nil || path == "/" || path == buckets.Dir, ""
	if err == nil && in != nil {
		err = a.rights.requireAdminOf(r, in, opExport)
	} else if err == nil && withBuckets {
		if err = a.rights.requireAdminIfBuckets(r); err == nil {
			err = a.Buckets.NoneConverts(r.ctx) // a conversion would make its files appear twice
		}
	}
	e := &tree.Entry{Mode: fs.ModeDir}
	if in == nil && err == nil {
		e, _, err = a.Files.Find(r.ctx, path)
	} else if in != nil {
		only = in.Name
	}
	if err == nil && key != "" {
		err = fmt.Errorf("%w: the entries of a bucket are reported together: ask for %s/%s", errNoMeaning, buckets.Dir, only)
	}
	if err != nil {
		return err
	}
	r.set("Content-Type", mimeLines)
	if r.method == http.MethodHead {
		return nil
	}
	if e.IsDir() {
		// Clients time out if the response takes too long. If the store is too large for this check, the walk still checks each page that it reads.
		ctx, cancel := context.WithTimeout(r.ctx, dumpCheckTime)
		defer cancel()
		if err := a.Files.CheckStore(ctx); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
	}
	return a.produce(r, path, func(out *bufio.Writer) error {
		var err error
		if in == nil {
			err = a.Dumper.SaveTree(r.ctx, out, path, e)
		}
		if withBuckets && err == nil {
			err = a.Dumper.SaveBuckets(r.ctx, only, out)
		}
		return err
	})
}
