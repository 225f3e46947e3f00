package importer

import (
	"cmp"
	"context"
	"iter"
	"net/url"
	"slices"
	"strings"
)

// A page of versions is a range of one list, in which the versions of each key go from new to old. But some servers split the page:
// they send its versions first and its delete markers afterwards, or the other way round. This file restores the order.

// arranged yields pages in which the versions of a key are adjacent, also across pages, and go from new to old.
func arranged(pages iter.Seq2[[]version, error]) iter.Seq2[[]version, error] {
	return func(yield func([]version, error) bool) {
		var held []version // only the next page shows which key continues
		var before, keys map[string]bool
		for page, err := range pages {
			if err != nil {
				yield(nil, err)
				return
			}
			if len(page) == 0 {
				continue
			}
			after := map[string]bool{}
			for i := range page {
				after[page[i].Key] = true
			}
			if held != nil && !yield(arrange(held, before, after), nil) {
				return
			}
			held, before, keys = page, keys, after
		}
		if held != nil {
			yield(arrange(held, before, nil), nil)
		}
	}
}

// arrange returns a page in order. before and after have the keys of its neighbours.
func arrange(page []version, before, after map[string]bool) []version {
	turns, isSplit, ofKey := 0, false, map[string][]*version{}
	var keys []string
	for i := range page {
		v := &page[i]
		if i > 0 && v.DeleteMarker != page[i-1].DeleteMarker {
			turns++
		}
		if ofKey[v.Key] == nil {
			keys = append(keys, v.Key)
		} else if v.current || page[i-1].Key != v.Key {
			isSplit = true
		}
		ofKey[v.Key] = append(ofKey[v.Key], v)
	}
	rank := func(key string) int {
		switch {
		case before[key]:
			return -1
		case after[key]:
			return 1
		}
		return 0
	}
	slices.SortFunc(keys, func(a, b string) int { return cmp.Or(rank(a)-rank(b), strings.Compare(a, b)) })
	out := make([]version, 0, len(page))
	for _, key := range keys {
		if turns == 1 { // a page that changes between the kinds more often is not split
			interleave(ofKey[key], isSplit)
		}
		for _, v := range ofKey[key] {
			out = append(out, *v)
		}
	}
	return out
}

// interleave merges the versions and the delete markers of a key by their times. Each kind keeps its order. The result is a guess
// if times are equal, or if it overrules a page that is not known to be split.
func interleave(all []*version, isSplit bool) {
	turn := slices.IndexFunc(all, func(v *version) bool { return v.DeleteMarker != all[0].DeleteMarker })
	if turn < 0 {
		return
	}
	first, second := slices.Clone(all[:turn]), slices.Clone(all[turn:])
	for i := range all {
		from := &first
		switch {
		case len(first) == 0:
			from = &second
		case len(second) == 0 || first[0].current && !second[0].current:
		case second[0].current && !first[0].current:
			from = &second
		case second[0].Modified.After(first[0].Modified):
			from, second[0].guessed = &second, !isSplit
		default:
			first[0].guessed = first[0].Modified.Equal(second[0].Modified)
		}
		all[i], *from = (*from)[0], (*from)[1:]
	}
}

// currentFirst moves the version that the source calls its latest to the front of a key's versions.
func currentFirst(all []version) {
	if i := slices.IndexFunc(all, func(v version) bool { return v.current }); i > 0 {
		current := all[i]
		copy(all[1:], all[:i])
		all[0] = current
	}
}

// maxAskedVersions bounds the requests that settle the order of one key.
const maxAskedVersions = 1000

// settleOrder replaces a guessed order of a key's versions by the source's own. A page with one entry can't be split.
func (b *bucket) settleOrder(ctx context.Context, all []version) error {
	if len(all) > maxAskedVersions || !slices.ContainsFunc(all, func(v version) bool { return v.guessed }) {
		return nil
	}
	places, others := map[string]int{}, 0
	for page, err := range b.pages(ctx, url.Values{"versions": {""}, "prefix": {all[0].Key}, "max-keys": {"1"}}) {
		if err != nil && !isRefusal(err) {
			return err
		}
		if len(page) == 1 && page[0].Key != all[0].Key && len(places) == 0 && others < maxAskedVersions {
			others++ // a source that lists its keys out of order may begin with longer keys
			continue
		}
		if len(page) != 1 || page[0].Key != all[0].Key || places[page[0].Version()] > 0 {
			break
		}
		if places[page[0].Version()] = len(places) + 1; len(places) == len(all) {
			break
		}
	}
	if !slices.ContainsFunc(all, func(v version) bool { return places[v.Version()] == 0 }) { // otherwise the guess is all that there is
		slices.SortFunc(all, func(a, b version) int { return places[a.Version()] - places[b.Version()] })
		currentFirst(all)
	}
	return nil
}
