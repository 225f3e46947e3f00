package importer

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/url"

	"weed/filer/objects"
	"weed/internal/ops/gateway"
)

// version is a version or a delete marker in a listing of the source or of the cluster.
type version struct {
	objects.Foreign
	// hinted says that the source's listing has shown the metadata, the tags and the lock. Only MinIO's does.
	hinted bool
	// unreadable says why the source can't deliver the content, if its listing tells.
	unreadable string
	// hidesOlder says that clients of the cluster get an older content of the key while this version is missing.
	hidesOlder bool
	// current says that the source's listing calls it the latest version of its key.
	current bool
	// guessed says that the source's listing leaves its place among the versions of its key open.
	guessed bool
}

// pageSize is the number of entries that a listing asks for.
const pageSize = "1000"

// listed yields the pages of the source's versions whose keys have a prefix. The versions of a key come from new to old.
func (b *bucket) listed(ctx context.Context, prefix string) iter.Seq2[[]version, error] {
	query := url.Values{"prefix": {prefix}, "max-keys": {pageSize}}
	if b.Source.isMinIO {
		query.Set("metadata", "true")
	}
	if !b.settings.versioned() { // several servers can't list the versions of a bucket without versioning
		query.Set("list-type", "2")
		return b.pages(ctx, query)
	}
	query.Set("versions", "")
	return arranged(b.pages(ctx, query))
}

// pages yields the pages of a listing as the source sends them.
func (b *bucket) pages(ctx context.Context, listing url.Values) iter.Seq2[[]version, error] {
	return func(yield func([]version, error) bool) {
		for position := (url.Values{}); position != nil; {
			query := url.Values{"encoding-type": {"url"}}
			maps.Copy(query, listing)
			maps.Copy(query, position)
			var page []version
			var next url.Values
			err := b.Source.persist(ctx, func() (err error) {
				page, next, err = b.page(ctx, query)
				return err
			})
			if err == nil && next != nil && next.Encode() == position.Encode() {
				err = errors.New("the source's listing does not advance")
			}
			if position = next; !yield(page, err) || err != nil {
				return
			}
		}
	}
}

// page reads one page of a listing.
func (b *bucket) page(ctx context.Context, query url.Values) (page []version, next url.Values, _ error) {
	document, err := b.Source.document(ctx, gateway.Request{Bucket: b.name, Query: query})
	if err == nil {
		if page, next, err = parseListing(document, query.Has("versions")); err != nil {
			err = sourceError{fmt.Errorf("its listing can't be read: %w", err)}
		}
	}
	if err != nil && !isBusy(err) && query.Has("metadata") {
		// MinIO uses the names of metadata as names of elements, so a name such as "invoice#" spoils the page. The metadata only saves requests.
		query = maps.Clone(query)
		query.Del("metadata")
		return b.page(ctx, query)
	}
	return page, next, err
}

// ahead reads the next page while the caller works on one.
func ahead(pages iter.Seq2[[]version, error]) iter.Seq2[[]version, error] {
	type result struct {
		page []version
		err  error
	}
	return func(yield func([]version, error) bool) {
		results, done := make(chan result), make(chan struct{})
		defer close(done)
		go func() {
			defer close(results)
			for page, err := range pages {
				select {
				case results <- result{page, err}:
				case <-done:
					return
				}
			}
		}()
		for r := range results {
			if !yield(r.page, r.err) {
				return
			}
		}
	}
}

// maxVersions bounds the versions of one key, and the versions in all workers' hands. Each takes about a kilobyte.
const maxVersions = 50_000

// byKey yields the versions of each key. Of a key with too many it yields maxVersions and one.
func byKey(pages iter.Seq2[[]version, error]) iter.Seq2[[]version, error] {
	return func(yield func([]version, error) bool) {
		var key []version
		for page, err := range pages {
			if err != nil {
				yield(nil, err)
				return
			}
			for i := range page {
				if len(key) > 0 && key[0].Key != page[i].Key {
					if currentFirst(key); !yield(key, nil) {
						return
					}
					key = nil
				}
				if len(key) <= maxVersions {
					key = append(key, page[i])
				}
			}
		}
		if currentFirst(key); len(key) > 0 {
			yield(key, nil)
		}
	}
}

// ofKey returns the versions of one key from a listing in which it comes first, if at all.
func ofKey(pages iter.Seq2[[]version, error], key string) ([]version, error) {
	for versions, err := range byKey(pages) {
		if err != nil || versions[0].Key == key {
			return versions, err
		}
		break
	}
	return nil, nil
}

// keyOf returns the key of the versions of both sides, of which one may have none.
func keyOf(there, here []version) string {
	if len(there) > 0 {
		return there[0].Key
	}
	return here[0].Key
}
