package arch

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeBlock   = regexp.MustCompile("(?s)```.*?```")
	link        = regexp.MustCompile(`\]\(([^):#]*)(?:#([^)]+))?\)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInAnchor = regexp.MustCompile(`[^a-z0-9 _-]`)
	pagePath    = regexp.MustCompile(`\bdocs/[a-z/-]+\.md`)
	oldRelease  = regexp.MustCompile(`\b0\.[123]\.0\b|(?i:older|earlier) release`)
)

// checkManual wants every link to lead somewhere, and the pages for users to describe only today's release.
func checkManual(root string, pages []string) (broken []string) {
	read := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(root, name)) // a missing page has no headings
		return codeBlock.ReplaceAllString(string(text), "")
	}
	for _, page := range pages {
		text := read(page)
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			target, anchor := page, m[2]
			if m[1] != "" {
				target = path.Join(path.Dir(page), m[1])
			}
			_, err := os.Stat(filepath.Join(root, target))
			if err != nil || anchor != "" && !slices.ContainsFunc(heading.FindAllStringSubmatch(read(target), -1), func(h []string) bool {
				return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == anchor
			}) {
				broken = append(broken, fmt.Sprintf("%s: the link %s leads nowhere", page, m[0][1:]))
			}
		}
		if !strings.HasPrefix(page, "docs/") || strings.HasPrefix(page, "docs/design") || strings.HasPrefix(page, "docs/reference/upgrade") {
			continue
		}
		for line := range strings.Lines(text) {
			// A version after a name in code belongs to another program.
			if old := oldRelease.FindString(line); old != "" && !strings.Contains(line, "` "+old) {
				broken = append(broken, fmt.Sprintf("%s: says %q: move that to docs/reference/upgrade.md", page, old))
			}
		}
	}
	return broken
}

// checkNamedPages wants each page to exist that a message, an alert, a script or a comment names.
func checkNamedPages(root string, files []string) (broken []string) {
	for _, file := range files {
		// The package has links for the paths in its configuration files, and this file names pages that tests create.
		if strings.HasPrefix(file, "deploy/conf/") || file == "internal/arch/manual_test.go" {
			continue
		}
		text, _ := os.ReadFile(filepath.Join(root, file)) // a file that was just deleted names nothing
		for _, page := range pagePath.FindAll(text, -1) {
			if _, err := os.Stat(filepath.Join(root, string(page))); err != nil {
				broken = append(broken, fmt.Sprintf("%s: %s does not exist", file, page))
			}
		}
	}
	return broken
}

func TestEachAlertHasAdvice(t *testing.T) {
	root := project(t).root
	names := func(file, pattern string) (all []string) {
		text, err := os.ReadFile(filepath.Join(root, file))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
			all = append(all, string(m[1]))
		}
		slices.Sort(all)
		return all
	}
	rules, rows := names("deploy/monitoring/alerts.yml", `alert: (\w+)`), names("docs/reference/problems.md", "(?m)^\\| `(Weed\\w+)`")
	if len(rules) == 0 || !slices.Equal(rules, rows) {
		t.Errorf("the rules have\n%v, and docs/reference/problems.md has\n%v", rules, rows)
	}
}

func TestManual(t *testing.T) {
	tr := project(t)
	pages := slices.DeleteFunc(trackedFiles(tr), func(name string) bool { return !strings.HasSuffix(name, ".md") })
	report(t, checkManual(tr.root, pages))
	report(t, checkNamedPages(tr.root, trackedFiles(tr)))

	tr = broken(t, map[string]string{"docs/a.md": "# A, `b`\n[x](#a-b) [x](a.md#c) [x](b.md) [x](https://example.com/#c)\nSince 0.2.0.\n",
		"alerts.yml": "see docs/a.md and docs/gone.md"})
	if got := checkManual(tr.root, []string{"docs/a.md"}); len(got) != 3 {
		t.Errorf("two wrong links and a release: %q", got)
	}
	if got := checkNamedPages(tr.root, []string{"alerts.yml"}); len(got) != 1 {
		t.Errorf("one page that is gone: %q", got)
	}
}
