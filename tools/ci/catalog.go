package main

import (
	"go/ast"
	"go/build"
	"go/doc"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// A tier is the list of build tags that a test needs.
type tier string

const (
	unit        tier = ""
	integration tier = "integration"
	samples     tier = "integration,samples"
	long        tier = "integration,long"
	unbuilt     tier = "unbuilt" // no tier compiles the test on Linux
)

// A testID names a test as the events of go test do, but without the module.
type testID struct{ dir, name string }

// A test is a top-level test, a fuzz target, or an example with output.
type test struct {
	testID
	file    string
	tier    tier
	canRace bool // the file is also compiled for the race detector
}

// findTests reads the tests from the source. Asking "go test -list" would link every package once for each tier.
func findTests(source fs.FS) (tests []test, err error) {
	err = fs.WalkDir(source, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && file != "." && (entry.Name() == "testdata" || entry.Name()[0] == '.'):
			return fs.SkipDir
		case !strings.HasSuffix(file, "_test.go"):
			return nil
		}
		names, err := testNames(source, file)
		needs := tierOf(source, file)
		canRace := isCompiled(source, file, needs+",race")
		for _, name := range names {
			tests = append(tests, test{testID{path.Dir(file), name}, file, needs, canRace})
		}
		return err
	})
	return tests, err
}

var testName = regexp.MustCompile(`^(Test|Fuzz)($|[^a-z])`)

func testNames(source fs.FS, file string) (names []string, err error) {
	text, err := fs.ReadFile(source, file)
	if err != nil {
		return nil, err
	}
	syntax, err := parser.ParseFile(token.NewFileSet(), file, text, parser.ParseComments)
	if err != nil {
		return nil, err
	}
	for _, declaration := range syntax.Decls {
		if f, ok := declaration.(*ast.FuncDecl); ok && f.Recv == nil && testName.MatchString(f.Name.Name) && f.Name.Name != "TestMain" {
			names = append(names, f.Name.Name)
		}
	}
	for _, example := range doc.Examples(syntax) {
		if example.Output != "" || example.EmptyOutput { // other examples are only compiled
			names = append(names, "Example"+example.Name)
		}
	}
	return names, nil
}

func tierOf(source fs.FS, file string) tier {
	for _, tags := range []tier{unit, integration, samples, long} {
		if isCompiled(source, file, tags) {
			return tags
		}
	}
	return unbuilt
}

func isCompiled(source fs.FS, file string, tags tier) bool {
	linux := build.Default
	linux.GOOS, linux.BuildTags = "linux", strings.Split(string(tags), ",")
	linux.OpenFile = func(name string) (io.ReadCloser, error) { return source.Open(name) }
	matches, err := linux.MatchFile(path.Split(file))
	return matches && err == nil
}
