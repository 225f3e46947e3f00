package main

import (
	"regexp"
	"slices"
	"strings"
)

// A stamp is a line that says when, with which build and where figures were measured. The stamp below a page's title holds for all tables
// that have no stamp below them.

// titleLines are a page's title and the empty line after it.
const titleLines = 2

var (
	// isStamp also matches the line of a table that has no figures yet.
	isStamp = regexp.MustCompile(`^\*(Measured on |Not measured yet).*\*$`).MatchString
	// stampParts finds the days, and the build with its machine.
	stampParts = regexp.MustCompile(`^\*Measured on (.+?) with (.+)\*$`).FindStringSubmatch
)

// spreadStamp moves the page's stamp below each table for which it holds. So a table that is not measured again keeps its origin.
func spreadStamp(page string) string {
	lines := strings.Split(page, "\n")
	if len(lines) < titleLines+2 || !isStamp(lines[titleLines]) {
		return page
	}
	stamp := lines[titleLines]
	lines = slices.Delete(lines, titleLines, titleLines+2)
	for i := 1; i < len(lines); i++ {
		endsTable := lines[i] == "" && strings.HasPrefix(lines[i-1], "|")
		if endsTable && (i+1 == len(lines) || !isStamp(lines[i+1])) {
			lines = slices.Insert(lines, i, "", stamp)
		}
	}
	return strings.Join(lines, "\n")
}

// gatherStamps undoes spreadStamp for the build that has measured the most tables. Its runs may have been on several days.
func gatherStamps(page string) string {
	lines := strings.Split(page, "\n")
	tables, usual := map[string]int{}, ""
	for _, line := range lines {
		if parts := stampParts(line); parts != nil {
			tables[parts[2]]++
			if tables[parts[2]] > tables[usual] {
				usual = parts[2]
			}
		}
	}
	if usual == "" {
		return page
	}
	var kept, days []string
	for _, line := range lines {
		if parts := stampParts(line); parts != nil && parts[2] == usual {
			days = append(days, strings.Split(parts[1], " to ")...)
			kept = kept[:len(kept)-1] // the empty line above the stamp
		} else {
			kept = append(kept, line)
		}
	}
	span := strings.Join(slices.Compact([]string{slices.Min(days), slices.Max(days)}), " to ")
	return strings.Join(slices.Insert(kept, titleLines, "*Measured on "+span+" with "+usual+"*", ""), "\n")
}
