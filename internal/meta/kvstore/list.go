package kvstore

import (
	"bytes"
	"context"
	"fmt"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// listing collects one page of a bucket's rows.
type listing struct {
	store.Page
	opts  *store.PageRequest
	set   string // what the keys of the set begin with
	heads slab
	bytes int
}

func (s buckets) Rows(ctx context.Context, bucket string, set store.Set, opts store.PageOptions) (store.Page, error) {
	pages, err := s.Pages(ctx, bucket, []store.PageRequest{{Set: set, PageOptions: opts}})
	if err != nil {
		return store.Page{}, err
	}
	return pages[0], nil
}

func (s buckets) Pages(ctx context.Context, bucket string, wanted []store.PageRequest) ([]store.Page, error) {
	return view(ctx, s.engine, func(r reader) ([]store.Page, error) {
		b, err := r.bucket(bucket)
		pages := make([]store.Page, len(wanted))
		for i := 0; i < len(wanted) && err == nil; i++ {
			pages[i], err = r.rows(b, &wanted[i])
		}
		return pages, err
	})
}

func (r reader) rows(b bucket, opts *store.PageRequest) (_ store.Page, err error) {
	l := listing{opts: opts, set: b.key(opts.Set, "")}
	from := l.set
	if opts.From.Key != "" {
		from += opts.From.Text()
	}
	if prefix := l.set + opts.PrefixText(); opts.Bodies {
		r.prefetchBodies(max(prefix, from), store.Behind(prefix), opts.Limit)
	}
	for from != "" && err == nil {
		from, err = l.scan(r, from)
	}
	if !l.More {
		l.Next = store.Name{}
	}
	return l.Page, err
}

// scan adds rows up to the next common prefix. It returns the key after that prefix, or "" if the page is complete.
// So a common prefix costs one seek, however many keys it has.
func (l *listing) scan(r reader, from string) (next string, err error) {
	for key, value := range r.within(kv.Rows, l.set+l.opts.PrefixText(), from) {
		if l.More = len(l.Rows)+len(l.Prefixes) == l.opts.Limit || l.bytes > store.MaxPageBytes; l.More {
			break
		}
		name, ok := store.ParseName(key[len(l.set):])
		if !ok {
			return "", fmt.Errorf("%w: key %.80q is not the name of a row", store.ErrDamaged, key)
		}
		if common, ok := store.CommonPrefix(name.Key, l.opts.Prefix, l.opts.Delimiter); ok {
			l.Prefixes, l.Next = append(l.Prefixes, common), store.Name{Key: store.Behind(common)}
			return store.Behind(l.set + store.PrefixText(common)), nil
		}
		found, body := parseRow(key, value), []byte(nil)
		if l.opts.Bodies {
			if body, err = r.body(found); err != nil {
				return "", err
			}
		}
		l.Rows = append(l.Rows, store.Row{Name: name, Version: found.version, Head: l.heads.clone(found.head), Body: bytes.Clone(body)})
		l.Next = store.Name{Key: name.Key, ID: name.ID + "\x00"}
		l.bytes += len(found.head) + len(body)
	}
	return "", nil
}

// slab is memory that copies of small values share. One large allocation costs less than one for each value.
type slab []byte

// slabBytes holds the heads of some hundred rows.
const slabBytes = 32 << 10

func (s *slab) clone(b []byte) []byte {
	if len(b) > cap(*s)-len(*s) {
		*s = make([]byte, 0, max(len(b), min(4*cap(*s), slabBytes)))
	}
	at := len(*s)
	*s = append(*s, b...)
	return (*s)[at:len(*s):len(*s)]
}
