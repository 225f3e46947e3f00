package objects

import (
	"context"
	"fmt"
	"time"

	"weed/filer/store"
)

// ListOptions select a page of a bucket's objects.
type ListOptions struct {
	Prefix    string
	Delimiter string // unless "", keys that are the same up to the first one behind Prefix are one common prefix
	From      string // the first key that may be in the page; it need not be there
	Limit     int    // of objects and common prefixes together, 1 to store.MaxListLimit
	Brief     bool   // without headers, metadata and tags, and how many parts there were
}

// Page is a part of a listing, in byte order. It may end before Limit.
type Page struct {
	Objects  []Object
	Prefixes []string
	Next     string // From of the next page, "" if there is none
}

// After returns the first key behind a marker, which is a key or a common prefix of an earlier page.
func After(marker, prefix, delimiter string) string {
	if len(marker) > len(prefix) && marker[:len(prefix)] == prefix {
		if common, ok := store.CommonPrefix(marker, prefix, delimiter); ok {
			return store.Behind(common)
		}
	}
	return marker + "\x00"
}

// List returns a page of a bucket's objects. Errors: ErrNoBucket.
func (b *Buckets) List(ctx context.Context, bucket string, opts ListOptions) (Page, error) {
	rows, err := b.rows.Rows(ctx, bucket, store.Objects, store.PageOptions{Prefix: opts.Prefix, Delimiter: opts.Delimiter,
		From: store.Name{Key: opts.From}, Limit: opts.Limit})
	if err == nil {
		err = b.catalog.confirm(ctx, bucket, 0)
	}
	if err != nil {
		return Page{}, err
	}
	page := Page{Prefixes: rows.Prefixes, Next: rows.Next.Key + rows.Next.ID} // an object has no ID: what is behind it is behind its key
	if opts.Brief {
		page.Objects, err = briefsOf(rows.Rows)
	} else {
		page.Objects, err = objectsOf(rows.Rows)
	}
	for i, read := 0, time.Now(); i < len(page.Objects) && err == nil; i++ {
		err = b.crypter.reveal(ctx, &page.Objects[i], read)
	}
	return page, err
}

func briefsOf(rows []store.Row) ([]Object, error) {
	list := make([]Object, len(rows))
	for i := range rows {
		o := &list[i]
		if _, err := o.decodeBrief(rows[i].Head); err != nil {
			return nil, fmt.Errorf("%q: %w", rows[i].Key, err)
		}
		o.Key, o.version = rows[i].Key, rows[i].Version
	}
	return list, nil
}

func objectsOf(rows []store.Row) ([]Object, error) {
	list := make([]Object, len(rows))
	for i := range rows {
		o, err := objectOf(&rows[i])
		if err != nil {
			return nil, err
		}
		list[i] = *o
	}
	return list, nil
}
