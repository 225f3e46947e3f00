// Package suggest finds the name that a user probably meant, for messages about typing errors.
package suggest

import (
	"slices"
	"strings"
)

// synonyms are words that people expect at the end of a command, and the words that commands have instead.
var synonyms = map[string][]string{
	"create": {"set"}, "add": {"create", "set"}, "new": {"create", "set"}, "update": {"set"},
	"remove": {"delete", "rm"}, "rm": {"delete", "remove"}, "del": {"delete", "rm"}, "delete": {"remove", "rm"},
	"ls": {"list"}, "list": {"ls", "status"}, "show": {"list", "status"}, "status": {"list"},
}

// Nearest returns the candidate that name was most likely meant to be, "" if none is near. Letter case does not count. It tries a synonym
// of the word after the last dot, then typing errors, and then a candidate that contains name, or that name contains.
func Nearest(name string, candidates []string) string {
	name = strings.ToLower(name)
	last := strings.LastIndexByte(name, '.') + 1
	for _, word := range synonyms[name[last:]] {
		if slices.Contains(candidates, name[:last]+word) {
			return name[:last] + word
		}
	}
	best, bestDistance := "", len(name)+1
	for _, candidate := range candidates {
		// A third of the letters may be wrong. Shared words do not count as letters, or user.create would be near user.delete.
		typed, meant := withoutSharedWords(name, strings.ToLower(candidate))
		if d := editDistance(typed, meant); d <= max(1, (len(typed)+1)/3) && d <= (len(name)+1)/3 && d < bestDistance {
			best, bestDistance = candidate, d
		}
	}
	if best != "" || len(name) < 3 {
		return best
	}
	for _, candidate := range candidates {
		lower := strings.ToLower(candidate)
		if len(lower) >= 3 && (strings.Contains(lower, name) || strings.Contains(name, lower)) &&
			(best == "" || len(candidate) < len(best)) {
			best = candidate
		}
	}
	return best
}

// withoutSharedWords removes the dotted words that both names begin or end with.
func withoutSharedWords(a, b string) (string, string) {
	x, y := strings.Split(a, "."), strings.Split(b, ".")
	for len(x) > 0 && len(y) > 0 && x[0] == y[0] {
		x, y = x[1:], y[1:]
	}
	for len(x) > 0 && len(y) > 0 && x[len(x)-1] == y[len(y)-1] {
		x, y = x[:len(x)-1], y[:len(y)-1]
	}
	return strings.Join(x, "."), strings.Join(y, ".")
}

// IsTypo reports whether name is candidate with a slip or two. It is stricter than Nearest, for names that may be meant for something else.
func IsTypo(name, candidate string) bool {
	return editDistance(name, candidate) <= min(2, len(candidate)/4)
}

// editDistance counts the insertions, deletions, replacements and swaps of neighbours that turn a into b
// (the optimal string alignment distance), bytewise.
func editDistance(a, b string) int {
	before, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			replace := last[j-1]
			if a[i-1] != b[j-1] {
				replace++
			}
			row[j] = min(replace, last[j]+1, row[j-1]+1)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}
