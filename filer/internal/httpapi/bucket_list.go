package httpapi

import (
	"context"
	"errors"
	"strings"

	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
)

// walk is the walker for a directory in a bucket. As in S3, a subdirectory sorts by its name with a trailing slash. The cursor of the next page
// includes that slash.
func (c *bucketCall) walk(ctx context.Context, l tree.PageQuery, visit func(name string, e *tree.Entry) error) (last string, more bool, err error) {
	if strings.Count(string(c.path), "/") == store.MaxPathDepth {
		return "", false, nil // deeper paths are invalid, so a client would get an error for every listed name
	}
	prefix := c.prefix()
	from, err := c.keyAfter(ctx, prefix, l.After)
	if err != nil {
		return "", false, err
	}
	opts := objects.ListOptions{Prefix: prefix + tree.LiteralPrefix(l.Pattern), Delimiter: "/", From: from}
	counts := isTrue(c.query.Get("countChunks")) && (c.who.accessKey != "" || c.who.hasSecret) // anonymous clients must not cause this work
	for left := l.Limit; ; {
		opts.Limit = min(left+1, tree.MaxBatch)
		page, err := c.buckets.List(ctx, c.in.Name, opts)
		if err != nil {
			return last, false, err
		}
		for len(page.Objects)+len(page.Prefixes) > 0 {
			var key string
			e := dirEntry(c.in)
			if len(page.Prefixes) == 0 || len(page.Objects) > 0 && page.Objects[0].Key < page.Prefixes[0] {
				key, e = page.Objects[0].Key, c.listed(&page.Objects[0])
				if counts {
					if e.ObjectChunks, err = c.buckets.CountChunks(ctx, c.in.Name, &page.Objects[0]); err != nil {
						return last, false, err
					}
				}
				page.Objects = page.Objects[1:]
			} else {
				key, page.Prefixes = page.Prefixes[0], page.Prefixes[1:]
			}
			shown := key[len(prefix):]
			name := shown
			if e.IsDir() {
				name = strings.TrimSuffix(shown, "/")
			}
			if !isName(name) || !l.Shows(name) {
				continue
			}
			if left == 0 {
				return last, true, nil
			}
			left--
			last = shown
			if err := visit(name, e); err != nil {
				return last, false, err
			}
		}
		if opts.From = page.Next; page.Next == "" {
			return last, false, nil
		}
	}
}

// listed returns an object as a listing shows it. The right to list is not the right to read tags.
func (c *bucketCall) listed(o *objects.Object) *tree.Entry {
	e := entryOf(o)
	if len(e.Extended) > 0 && c.permit(opGetTags, o.Key) != nil {
		return e.WithoutFields()
	}
	return e
}

// keyAfter returns the first possible key of the page after a name. A name without a trailing slash means the object, or the directory if there is no
// such object. So clients can continue from the last name that they have seen.
func (c *bucketCall) keyAfter(ctx context.Context, prefix, after string) (from string, err error) {
	if after == "" {
		return "", nil
	}
	isDir := strings.HasSuffix(after, "/")
	if !isDir {
		_, err = c.buckets.Head(ctx, c.in.Name, prefix+after)
		if errors.Is(err, objects.ErrNoKey) {
			isDir, err = c.isDir(prefix + after + "/")
		} else if errors.Is(err, objects.ErrKey) { // too long for a key, but still usable as a position
			err = nil
		}
	}
	if isDir {
		return store.Behind(prefix + strings.TrimSuffix(after, "/") + "/"), err
	}
	return prefix + after + "\x00", err
}

// errEnough ends a walk whose page is full.
var errEnough = errors.New("the page is full")

// walkAll is the walker for the directory of all buckets. It merges the buckets that the client may see with the tree's directories.
func (c *bucketCall) walkAll(ctx context.Context, l tree.PageQuery, visit func(name string, e *tree.Entry) error) (last string, more bool, err error) {
	names, err := c.visible(ctx, l)
	if err != nil {
		return "", false, err
	}
	left := l.Limit
	take := func(name string, e *tree.Entry) error {
		if left == 0 {
			return errEnough
		}
		left--
		last = name
		return visit(name, e)
	}
	takeUpTo := func(name string) (err error) {
		for len(names) > 0 && (name == "" || names[0].Name <= name) && err == nil {
			err = take(names[0].Name, dirEntry(&names[0]))
			names = names[1:]
		}
		return err
	}
	if c.hidesTree {
		l.Limit = noLimit // hidden directories do not count against the limit
	}
	_, more, err = c.tree(ctx, l, func(name string, e *tree.Entry) error {
		if err := takeUpTo(name); err != nil || last == name || c.hidesTree { // a bucket hides a directory
			return err
		}
		return take(name, e)
	})
	if err == nil && !more || tree.IsNotFound(err) {
		err = takeUpTo("")
	}
	if errors.Is(err, errEnough) {
		return last, true, nil
	}
	return last, more, err
}

// visible returns the buckets that the client may see, up to one more than the page's limit.
func (c *bucketCall) visible(ctx context.Context, l tree.PageQuery) (list []objects.Bucket, err error) {
	if c.who.accessKey == "" && !c.who.hasSecret {
		return nil, errKeyNeeded
	}
	for after := l.After; ; {
		page, err := c.buckets.Buckets(ctx, tree.LiteralPrefix(l.Pattern), after, tree.MaxBatch)
		if err != nil {
			return nil, err
		}
		for i := range page {
			b := &page[i]
			after = b.Name
			if !l.Shows(b.Name) {
				continue
			}
			err := c.who.may(b, opListBuckets, "")
			if errors.Is(err, errDenied) {
				continue
			}
			if err != nil {
				return nil, err
			}
			if list = append(list, *b); len(list) > l.Limit {
				return list, nil
			}
		}
		if len(page) < tree.MaxBatch {
			return list, nil
		}
	}
}
