package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func project(t *testing.T) ([]*part, []test) {
	t.Helper()
	tests, err := findTests(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}
	return append([]*part{gate()}, longParts()...), tests
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile("../../" + file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEveryTestIsInTheGateOrInAPart(t *testing.T) {
	parts, tests := project(t)
	if err := assign(parts, tests); err != nil {
		t.Fatal(err)
	}
	// A bound on real time counts only in a long step.
	timed := map[string]bool{}
	for _, one := range tests {
		if _, isRead := timed[one.file]; !isRead {
			timed[one.file] = one.dir != "tools/ci" && strings.Contains(read(t, one.file), "realtime.AtMost(")
		}
	}
	var commands string
	for _, p := range parts {
		for _, s := range p.steps {
			commands += s.make + "\n"
			for _, one := range s.tests {
				timed[one.file] = timed[one.file] && s.tier != long
			}
		}
	}
	for file, isLeft := range timed {
		if isLeft {
			t.Errorf("%s has a bound on real time that no part enforces", file)
		}
	}
	// The lives are subtests, which assign does not see.
	lists := regexp.MustCompile(`(?m)^var layouts = .*|steps string }\{(?s:.*?)\}\}`).FindAllString(read(t, "internal/test/life/story_test.go")+
		read(t, "internal/test/life/life_long_test.go"), -1)
	want, got := captures(`"([a-z-]+)"`, strings.Join(lists, "")), captures(`LIFE_LAYOUT=(.*)`, commands)
	if !slices.Equal(got, want) {
		t.Errorf("the parts have the lives %v, want %v", got, want)
	}
}

// captures returns the first group of each match, in sorted order.
func captures(pattern, text string) (all []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, match[1])
	}
	slices.Sort(all)
	return all
}

func TestEachPartIsRunAtNightAndDescribed(t *testing.T) {
	var names []string
	guide, targets := read(t, "CONTRIBUTING.md"), captures(`(?m)^([a-z0-9-]+):`, read(t, "Makefile"))
	for _, p := range longParts() {
		if names = append(names, p.name); !strings.Contains(guide, "`"+p.name+"`") {
			t.Errorf("CONTRIBUTING.md does not say when to run %s", p.name)
		}
		words := p.tools
		for _, s := range p.steps {
			words += " " + s.make
		}
		for word := range strings.FieldsSeq(words) {
			if !strings.Contains(word, "=") && !slices.Contains(targets, word) {
				t.Errorf("%s needs the target %s, which the Makefile lacks", p.name, word)
			}
		}
	}
	slices.Sort(names)
	if nightly := captures(`(?m)^ {10}- ([a-z-]+)$`, read(t, ".github/workflows/nightly.yml")); !slices.Equal(nightly, names) {
		t.Errorf("the workflow runs %v, want %v", nightly, names)
	}
}

func TestAssignFindsWhatIsLeftOut(t *testing.T) {
	file := func(tags, body string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte("//go:build " + tags + "\n\npackage p\n\n" + body)}
	}
	tests, err := findTests(fstest.MapFS{
		"p/a_test.go":          file("linux", "func TestA(*T)\nfunc TestMain(*M)\nfunc Testify()\nfunc ExampleB() {}\nfunc ExampleC() {\n// Output: c\n}"),
		"p/b_test.go":          file("integration", "func TestLight(*T)\nfunc FuzzHeavy(*F)"),
		"p/c_test.go":          file("integration && long", "func TestLong(*T)"),
		"p/d_test.go":          file("unknown", "func TestMisspelled(*T)"),
		"p/e_test.go":          file("!race", "func TestAllocations(*T)"),
		"p/testdata/f_test.go": file("linux", "func TestData(*T)"),
	})
	if err != nil {
		t.Fatal(err)
	}
	rest := &step{tier: integration, race: true, picks: []string{"p/*"}}
	err = assign([]*part{{steps: []*step{
		{make: "test", picks: []string{"..."}},
		{tier: integration, race: true, picks: []string{"p/TestLight", "p/TestRenamed"}},
		rest,
	}}}, tests)
	if err == nil {
		t.Fatal("nothing is missed")
	}
	want := []string{"ExampleC", "TestA", "TestLong", "TestMisspelled", "TestRenamed"}
	if got := captures(`((?:Test|Fuzz|Example)\w+)`, err.Error()); !slices.Equal(got, want) {
		t.Errorf("want complaints about %v:\n%v", want, err)
	}
	if len(rest.tests) != 1 || rest.tests[0].name != "FuzzHeavy" {
		t.Errorf("the later step has %v", rest.tests)
	}
}
