package objects

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"weed/filer/store"
)

// scannedAtOnce is the size of a page of a walk over many rows.
const scannedAtOnce = 1000

// pages reads pages of one moment. A store that is not extended has no versions, so its pages may be read one by one.
func (v Versions) pages(ctx context.Context, bucket string, wanted ...store.PageRequest) (pages []store.Page, err error) {
	if v.extended != nil {
		return v.extended.Pages(ctx, bucket, wanted)
	}
	pages = make([]store.Page, len(wanted))
	for i := range wanted {
		if pages[i], err = v.rowStore.Rows(ctx, bucket, wanted[i].Set, wanted[i].PageOptions); err != nil {
			return nil, err
		}
	}
	return pages, nil
}

// Rows returns a page of the rows of Objects and History together, by key, and newest first. A row without an ID is from Objects. A walk meets
// every version exactly once that exists all the time, even if the version moves between the sets. Errors: ErrNoBucket.
func (v Versions) Rows(ctx context.Context, bucket string, opts store.PageOptions) (store.Page, error) {
	return v.rows(ctx, bucket, store.PageRequest{PageOptions: opts})
}

func (v Versions) rows(ctx context.Context, bucket string, want store.PageRequest) (store.Page, error) {
	current, older := want, want
	current.Set, older.Set = store.Objects, store.History
	if want.From.ID != "" { // a version that is still to come may have become the current object since the last page
		current.From.ID, current.Limit = "", want.Limit+1
	}
	pages, err := v.pages(ctx, bucket, current, older)
	if err != nil {
		return store.Page{}, err
	}
	first := &pages[0]
	if len(first.Rows) > 0 && first.Rows[0].Key == want.From.Key && placeOf(&first.Rows[0]) < want.From.ID {
		first.Rows = first.Rows[1:]
	}
	if first.More && first.Next.ID != "" { // a key has only one row in Objects
		first.Next = store.Name{Key: first.Next.Key + "\x00"}
	}
	return merge(first, &pages[1], want.Limit), nil
}

// placeOf returns the ID that a row has in History, or would have there.
func placeOf(row *store.Row) string {
	if row.ID != "" {
		return row.ID
	}
	var o Object
	if _, err := o.decodeBrief(row.Head); err != nil {
		return historyID(maxGeneration) // whoever reads the row reports the damage
	}
	return historyID(o.lineage.generation)
}

func compareNames(a, b store.Name) int {
	return cmp.Or(strings.Compare(a.Key, b.Key), strings.Compare(a.ID, b.ID))
}

// merge joins two pages. The result ends where the first of them ends that has more, because rows of that set may be missing from there on.
func merge(a, b *store.Page, limit int) (page store.Page) {
	for _, p := range []*store.Page{a, b} {
		if p.More && (!page.More || compareNames(p.Next, page.Next) < 0) {
			page.More, page.Next = true, p.Next
		}
	}
	prefixes := slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.Prefixes, b.Prefixes))))
	page.Rows = make([]store.Row, 0, min(limit, len(a.Rows)+len(b.Rows)))
	for isPrefix := false; len(a.Rows)+len(b.Rows)+len(prefixes) > 0; {
		if len(page.Rows)+len(page.Prefixes) == limit {
			if page.More = true; isPrefix {
				page.Next = store.Name{Key: store.Behind(page.Prefixes[len(page.Prefixes)-1])}
			} else {
				last := &page.Rows[len(page.Rows)-1]
				page.Next = store.Name{Key: last.Key, ID: placeOf(last) + "\x00"}
			}
			break
		}
		from := a
		if len(a.Rows) == 0 || len(b.Rows) > 0 && b.Rows[0].Key < a.Rows[0].Key {
			from = b
		}
		var name store.Name
		if isPrefix = len(from.Rows) == 0 || len(prefixes) > 0 && prefixes[0] < from.Rows[0].Key; isPrefix {
			name.Key = prefixes[0]
		} else {
			name = from.Rows[0].Name
		}
		switch {
		case page.More && compareNames(name, page.Next) >= 0:
			return page
		case isPrefix:
			page.Prefixes, prefixes = append(page.Prefixes, prefixes[0]), prefixes[1:]
		default:
			page.Rows, from.Rows = append(page.Rows, from.Rows[0]), from.Rows[1:]
		}
	}
	return page
}

// Version is an entry of a listing of versions.
type Version struct {
	Object
	Latest bool
}

// versionsOf reads the rows of a page that begins at a name.
func versionsOf(rows []store.Row, from store.Name, brief bool) ([]Version, error) {
	list, last := make([]Version, len(rows)), ""
	if from.ID != "" {
		last = from.Key
	}
	for i := range rows {
		row, v := &rows[i], &list[i]
		var err error
		if brief {
			_, err = v.decodeBrief(row.Head)
		} else if o, failure := decodeObject(row.Head, row.Body); failure != nil {
			err = failure
		} else {
			v.Object = *o
		}
		if err != nil {
			return nil, fmt.Errorf("%q: %w", row.Key, err)
		}
		v.Key, v.version, v.rowID = row.Key, row.Version, row.ID
		v.Latest, last = row.ID == "" || row.Key != last, row.Key
	}
	return list, nil
}

// scan yields versions page by page, and ends with the first error. Brief versions have no headers, metadata and tags.
func (v Versions) scan(ctx context.Context, bucket string, want store.PageRequest, brief bool) iter.Seq2[*Version, error] {
	return func(yield func(*Version, error) bool) {
		for more := true; more; {
			var list []Version
			page, err := v.rows(ctx, bucket, want)
			if err == nil {
				list, err = versionsOf(page.Rows, want.From, brief)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			for i := range list {
				if !yield(&list[i], nil) {
					return
				}
			}
			want.From, more = page.Next, page.More
		}
	}
}

func below(prefix, fromKey string) store.PageRequest {
	return store.PageRequest{PageOptions: store.PageOptions{Prefix: prefix, From: store.Name{Key: fromKey}, Limit: scannedAtOnce}}
}

// VersionOptions select a page of a bucket's versions.
type VersionOptions struct {
	Prefix, Delimiter      string
	AfterKey, AfterVersion string // the markers of S3: what the page before ended with. See Object.Marker
	Limit                  int    // 1 to 1,000
	Whole                  bool   // with headers, metadata and tags
}

// VersionPage is a part of a listing of versions.
type VersionPage struct {
	Versions []Version
	Prefixes []string
	More     bool // there is a next page. It begins after what is last here, a version or a common prefix
}

// List returns a page of a bucket's versions and delete markers. Errors: ErrNoBucket, ErrVersionID.
func (v Versions) List(ctx context.Context, bucket string, opts VersionOptions) (VersionPage, error) {
	from, err := v.after(ctx, bucket, &opts)
	if err != nil {
		return VersionPage{}, err
	}
	page, err := v.Rows(ctx, bucket, store.PageOptions{Prefix: opts.Prefix, Delimiter: opts.Delimiter, From: from, Limit: opts.Limit})
	if err == nil {
		err = v.catalog.confirm(ctx, bucket, 0)
	}
	if err != nil {
		return VersionPage{}, err
	}
	list, err := versionsOf(page.Rows, from, !opts.Whole)
	for i, read := 0, time.Now(); i < len(list) && err == nil; i++ {
		err = v.contents.crypter.reveal(ctx, &list[i].Object, read)
	}
	return VersionPage{Versions: list, Prefixes: page.Prefixes, More: page.More}, err
}

// after returns the first name after the markers.
func (v Versions) after(ctx context.Context, bucket string, opts *VersionOptions) (store.Name, error) {
	key := opts.AfterKey
	if key == "" {
		return store.Name{}, nil
	}
	nextKey := store.Name{Key: After(key, opts.Prefix, opts.Delimiter)}
	if opts.AfterVersion == "" || nextKey.Key != key+"\x00" || checkKey(key) != nil { // the marker is a common prefix, or no key
		return nextKey, nil //nolint:nilerr // a marker may be any text
	}
	if opts.AfterVersion != NullVersion {
		return v.afterVersion(ctx, bucket, key, opts.AfterVersion)
	}
	null, err := v.findNull(ctx, bucket, key)
	if null == nil { // it was the oldest version: others have a marker of their own
		return nextKey, err
	}
	return store.Name{Key: key, ID: historyID(null.lineage.generation) + "\x00"}, nil
}

// afterVersion returns the first name after a version other than the null version.
func (v Versions) afterVersion(ctx context.Context, bucket, key, versionID string) (store.Name, error) {
	generation, malformed := generationOf(versionID)
	has, err := v.hasAliases(ctx, bucket, malformed)
	if has {
		var found alias
		if found, err = v.alias(ctx, bucket, key, versionID); found != (alias{}) {
			generation = found.generation
		} else if malformed != nil { // the place of a deleted version is unknown: to repeat entries is better than to skip some
			return store.Name{Key: key}, err
		}
	}
	return store.Name{Key: key, ID: historyID(generation) + "\x00"}, err
}
