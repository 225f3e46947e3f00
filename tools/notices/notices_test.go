package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/test/testfiles"
)

func TestEveryLinkedModuleHasANotice(t *testing.T) {
	for _, arch := range []string{"amd64", "arm64"} {
		text, err := generate(arch)
		if err != nil {
			t.Fatal(err)
		}
		packages, err := linkedPackages(arch)
		if err != nil {
			t.Fatal(err)
		}
		linked := map[string]bool{standardLibrary: true, "github.com/hashicorp/raft": true}
		for _, p := range packages {
			if p.Module != nil && !p.Module.Main {
				linked[p.Module.Path] = true
			}
		}
		sections := map[string]string{}
		for _, section := range strings.Split(string(text), "\n"+strings.Repeat("=", 100)+"\n")[1:] {
			title, _, _ := strings.Cut(section, "\n")
			sections[title[:strings.LastIndex(title, " ")]] = section
		}
		grant := regexp.MustCompile(`(?i)permission|redistribut|apache license|mozilla public`)
		for name := range linked {
			if !grant.MatchString(sections[name]) {
				t.Errorf("%s: %s has no licence text", arch, name)
			}
		}
	}
}

// The notices say that the embedded web assets are weed's own. A copied asset usually names its author or its licence.
func TestOwnAssetsNameNoOtherLicence(t *testing.T) {
	packages, err := linkedPackages("amd64")
	if err != nil {
		t.Fatal(err)
	}
	foreign := regexp.MustCompile(`(?i)copyright|licen[sc]e|/\*!`)
	for _, p := range packages {
		for _, name := range p.EmbedFiles {
			if p.Module == nil || !p.Module.Main {
				continue
			}
			if content, err := os.ReadFile(filepath.Join(p.Dir, name)); err != nil || foreign.Match(content) {
				t.Errorf("%s/%s may need a notice: %v", p.ImportPath, name, err)
			}
		}
	}
}

func TestCollect(t *testing.T) {
	for name, c := range map[string]struct {
		files, embeds []string
		want          string // the files in the notices, or a part of the error
	}{
		"nested files":     {files: []string{"COPYING", "NOTICE", "a/LICENSE.txt", "unused/LICENSE", "a/b/license.go"}, want: "COPYING NOTICE a/LICENSE.txt"},
		"no licence":       {files: []string{"NOTICE"}, want: "has no licence file"},
		"a nested licence": {files: []string{"a/b/LICENSE"}, want: "has no licence file"},
		"unknown data":     {files: []string{"LICENSE"}, embeds: []string{"font.ttf"}, want: "embeds [font.ttf]"},
	} {
		root := t.TempDir()
		for _, file := range append(c.files, "a/b/code.go") {
			testfiles.Write(t, filepath.Join(root, file), []byte("text"))
		}
		components, err := collect([]goPackage{{ImportPath: "example.com/M/a/b", Dir: filepath.Join(root, "a/b"), EmbedFiles: c.embeds,
			Module: &goModule{Path: "example.com/M", Version: "v1.0.0", Dir: root}}})
		if err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		text, err := render(components)
		var files []string
		for _, match := range regexp.MustCompile(`--- (.+) ---\n\ntext\n`).FindAllStringSubmatch(string(text), -1) {
			files = append(files, match[1])
		}
		if err != nil || strings.Join(files, " ") != c.want || !strings.Contains(string(text), "example.com/M@v1.0.0") {
			t.Errorf("%s: %v, want %s:\n%s", name, err, c.want, text)
		}
	}
}

func TestGoWithoutALicenceFile(t *testing.T) {
	goRoot, twin := t.TempDir(), t.TempDir()
	testfiles.Write(t, filepath.Join(twin, "LICENSE"), []byte("The Go Authors"))
	components, err := collect([]goPackage{{Dir: goRoot, Root: goRoot}, {Dir: twin, Module: &goModule{Path: goTwin, Dir: twin}}})
	if err != nil {
		t.Fatal(err)
	}
	if text, err := render(components); err != nil || strings.Count(string(text), "The Go Authors") != 2 {
		t.Errorf("%v:\n%s", err, text)
	}
}
