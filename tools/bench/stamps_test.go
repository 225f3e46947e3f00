package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPageNamesItsUsualBuildOnce(t *testing.T) {
	table := func(label string) string { return "\n| | one |\n|---|---|\n| " + label + " | 7.0 |\n" }
	stamp := func(days, build string) string { return "*Measured on " + days + " with " + build + ".*" }
	line := func(days, build string) string { return "\n" + stamp(days, build) + "\n" }
	const title, unmeasured = "# Title\n", "\n*Not measured yet.*\n"
	put, get, list, old := table("PUT"), table("GET"), table("LIST"), line("01-01", "old")
	page := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(page, []byte(title+put+old+get+old+list+unmeasured), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, run := range []struct{ row, day, build, want string }{
		{"PUT", "01-01", "old", title + old + put + get + list + unmeasured},
		{"LIST", "01-02", "new", title + old + put + get + list + line("01-02", "new")},
		{"PUT", "01-02", "new", title + line("01-02", "new") + put + get + old + list},
		{"GET", "01-03", "new", title + line("01-02 to 01-03", "new") + put + get + list},
		{"GET", "01-04", "new", title + line("01-02 to 01-04", "new") + put + get + list},
	} {
		m := measurement{rows: rows{}, stamp: stamp(run.day, run.build)}
		m.rows.add(run.row, 7)
		err := m.write(page)
		if got, _ := os.ReadFile(page); err != nil || string(got) != run.want {
			t.Fatalf("%s on %s: %v\n%s\nwant\n%s", run.row, run.day, err, got, run.want)
		}
	}
}
