package diskset

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestExpand(t *testing.T) {
	for list, want := range map[string]string{
		"/a,/b/":                "/a /b",
		"/mnt/d{1...3}/weed,/x": "/mnt/d1/weed /mnt/d2/weed /mnt/d3/weed /x",
		"/d{08...11}":           "/d08 /d09 /d10 /d11",
		"/d{9...10}":            "/d9 /d10",
		"/sd{b...c}{1...2}":     "/sdb1 /sdb2 /sdc1 /sdc2",
		"/{plain}":              "/{plain}",
		"/d{1..4}":              "three dots",
		"x{1,2,3}":              "a piece of a list in braces",
		"/d{1...2}/{a,b}":       "a piece of a list in braces",
		"~/x1,~/x2":             "begins with ~",
		"$HOME/x{1...3}":        "has a variable",
		"/mnt/d*":               "has a wildcard",
		"/a~b,/c$":              "/a~b /c$",
		"/d{4...1}":             "is empty",
		"/d{a...4}":             "two numbers or two letters",
		"/d{1...999999999}":     "more than 128",
		"/{1...99}/{1...99}":    "more than 128",
		"/d{1...2},/d2":         "twice",
		"/d,/d/e":               "inside the other",
	} {
		paths, err := Expand(strings.Split(list, ","))
		if strings.HasPrefix(want, "/") && strings.Join(paths, " ") != want || !strings.HasPrefix(want, "/") && !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %q, %v, want %s", list, paths, err, want)
		}
	}
}

func TestOddNameIsTakenOnlyWithAStore(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"x{1", "~/x1"} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		if _, err := Expand([]string{dir}); err == nil {
			t.Errorf("the empty directory %s is accepted", dir)
		}
		if err := os.WriteFile(filepath.Join(dir, ".weed.id"), []byte("{}"), 0o644); err != nil {
			t.Fatal(err)
		}
		if _, err := Expand([]string{dir}); err != nil {
			t.Errorf("the store in %s is refused: %v", dir, err)
		}
	}
	if _, err := Expand([]string{"x{1", "2", "3}"}); !strings.Contains(fmt.Sprint(err), `"3}"`) {
		t.Errorf("beside a store: %v", err)
	}
}

func TestEachNumberOfARangeIsThere(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		from, count := random.IntN(2000), 1+random.IntN(MaxDisks)
		paths, err := Expand([]string{fmt.Sprintf("/d{%d...%d}", from, from+count-1)})
		if k := random.IntN(count); err != nil || len(paths) != count || paths[k] != fmt.Sprint("/d", from+k) {
			t.Fatalf("%d from %d: %q, %v", count, from, paths, err)
		}
	}
}

func FuzzExpand(f *testing.F) {
	f.Add("/mnt/d{01...4}/{a...c}")
	f.Fuzz(func(t *testing.T, item string) {
		paths, err := Expand([]string{item})
		if again, _ := Expand(paths); err == nil && (len(paths) > MaxDisks || !slices.Equal(again, paths)) {
			t.Errorf("%q, and then %q", paths, again)
		}
	})
}

func FuzzDecode(f *testing.F) {
	f.Add(encode(&Layout{Machine: "m", Seats: []Seat{{Name: "a", Disk: "d", Dir: "member-a"}}}, "d"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if got, err := decode(text); err == nil && len(got.layout.Seats) == 0 {
			t.Error("a layout without seats was accepted")
		}
	})
}
