package diskset

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
)

// MaxDisks bounds the disks of a machine. Each has a process and a port.
const MaxDisks = 128

var (
	rangePattern = regexp.MustCompile(`\{(\d{1,9}|[a-z])\.\.\.(\d{1,9}|[a-z])\}`)
	// nearRange also matches what a shell would have expanded, such as {1..4}.
	nearRange = regexp.MustCompile(`\{[^{}]*\.\.[^{}]*\}`)
	// bracePair is removed before looking for a lone brace.
	bracePair = regexp.MustCompile(`\{[^{}]*\}`)
	variable  = regexp.MustCompile(`\$[{(A-Za-z_]`)
)

// HasRange reports whether a path has something like {1...4}.
func HasRange(path string) bool { return nearRange.MatchString(path) }

// Expand returns the absolute directories of a list whose items may have ranges: /mnt/d{1...4}, /mnt/d{01...12} or /mnt/sd{b...e}.
func Expand(items []string) (paths []string, err error) {
	for todo := slices.Clone(items); len(todo) > 0; {
		item := todo[0]
		todo = todo[1:]
		if at := rangePattern.FindStringSubmatchIndex(item); at != nil {
			values, err := valuesOf(item[at[2]:at[3]], item[at[4]:at[5]])
			if err != nil {
				return nil, fmt.Errorf("%s in %q %w", item[at[0]:at[1]], item, err)
			}
			for i, value := range values {
				values[i] = item[:at[0]] + value + item[at[1]:]
			}
			todo = append(values, todo...)
		} else if paths, err = appendPath(paths, item); err != nil {
			return nil, err
		}
		if len(paths)+len(todo) > MaxDisks {
			return nil, fmt.Errorf("the list has more than %d directories", MaxDisks)
		}
	}
	return paths, nil
}

func appendPath(paths []string, item string) ([]string, error) {
	if HasRange(item) {
		return nil, fmt.Errorf("%q has a malformed range: write it with three dots, as in /mnt/d{1...4}", item)
	}
	if advice := unexpanded(item); advice != "" && !holdsStore(item) {
		return nil, fmt.Errorf("%q %s", item, advice)
	}
	path, err := filepath.Abs(item)
	if err != nil {
		return nil, err
	}
	if strings.Contains(path, ",") { // a relative path can get one
		return nil, fmt.Errorf("%s has a comma: choose another directory", path)
	}
	for _, other := range paths {
		if other == path {
			return nil, fmt.Errorf("%s is in the list twice", path)
		} else if roster.Within(path, other) || roster.Within(other, path) {
			return nil, fmt.Errorf("one of %s and %s is inside the other: give each disk a directory of its own", other, path)
		}
	}
	return append(paths, path), nil
}

// unexpanded says what a shell would have expanded in a name, and what to write instead. It returns "" for a plain name.
// No shell expands a value after "-disks=" or in a file, so the server would create a directory with that very name.
func unexpanded(item string) string {
	switch {
	case strings.HasPrefix(item, "~"):
		return "begins with ~, which only a shell expands: write the whole path"
	case variable.MatchString(item):
		return "has a variable, which only a shell expands: write the whole path"
	case strings.ContainsAny(bracePair.ReplaceAllString(item, ""), "{}"):
		return "is a piece of a list in braces, which only a shell expands: write a range, as in /mnt/d{1...3}, or list the whole paths with commas"
	case strings.ContainsAny(item, "*?["):
		return "has a wildcard, which only a shell expands: write a range, as in /mnt/d{1...3}, or list the whole paths with commas"
	}
	return ""
}

// holdsStore reports whether an earlier release has accepted a directory. A directory that can't be read may be a failed disk of a store,
// and the server has to start without it.
func holdsStore(dir string) bool {
	f := roster.Survey(vfs.OS, []string{dir}, patience)[0]
	return f.Err != nil || f.Used || f.State
}

// valuesOf returns the numbers or letters of a range. Its error continues a sentence about the range.
func valuesOf(first, last string) (values []string, err error) {
	from, fromErr := strconv.Atoi(first)
	to, toErr := strconv.Atoi(last)
	letters := fromErr != nil
	if letters {
		from, to = int(first[0]), int(last[0])
	}
	switch {
	case letters != (toErr != nil):
		return nil, fmt.Errorf("mixes %s and %s: give two numbers or two letters", first, last)
	case from > to:
		return nil, fmt.Errorf("is empty: %s comes after %s", first, last)
	case to-from >= MaxDisks:
		return nil, fmt.Errorf("has more than %d directories", MaxDisks)
	}
	width := 0
	if strings.HasPrefix(first, "0") {
		width = len(first)
	}
	for n := from; n <= to; n++ {
		if letters {
			values = append(values, string(rune(n)))
		} else {
			values = append(values, fmt.Sprintf("%0*d", width, n))
		}
	}
	return values, nil
}
