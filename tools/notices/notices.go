package main

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

const (
	standardLibrary = "The Go standard library and runtime"
	// goTwin is a module with the same LICENSE and PATENTS as Go itself.
	goTwin = "golang.org/x/sys"

	preface = `Third-party software in weed

The weed binary contains the components below. Each is listed with its version, the way to get its unmodified source code, and its
licences and notices. weed's own code, including the pages, styles and scripts of its web interfaces, is under the Apache License 2.0.

The container images also contain /etc/ssl/certs/ca-certificates.crt. That is Mozilla's list of root certificates as Debian ships it,
under the Mozilla Public License 2.0 (https://www.mozilla.org/MPL/2.0/). Its source is at https://sources.debian.org/src/ca-certificates/.
`
)

// embeddedData has the packages of dependencies that embed files. Such data may have another origin and licence than its module. The
// value is the notice for the data, or "" if the module's licence covers it.
var embeddedData = map[string]string{
	"golang.org/x/net/publicsuffix": "This module embeds the Public Suffix List, which is under the Mozilla Public License 2.0\n" +
		"(https://www.mozilla.org/MPL/2.0/). Its source is at https://publicsuffix.org/list/.",
	"github.com/molecule-man/go-brrr/internal/core":       "This module embeds the static dictionary of Brotli, from RFC 7932.",
	"google.golang.org/protobuf/internal/editiondefaults": "",
}

var (
	licenceName = regexp.MustCompile(`(?i)^((un)?licen[sc]e|copying)([.-].*)?$`)
	noticeName  = regexp.MustCompile(`(?i)^(notice|patents|copyright|authors)(\.(txt|md))?$`)
)

// A component is a module, or the standard library.
type component struct {
	name, version, source string
	root                  string          // directory
	files                 map[string]bool // licences and notices, relative to root
	notes                 []string
}

func componentOf(p *goPackage) *component {
	c := &component{files: map[string]bool{}}
	if p.Module == nil {
		c.name, c.version, c.source, c.root = standardLibrary, runtime.Version(), "https://go.dev/dl/", p.Root
		return c
	}
	m := cmp.Or(p.Module.Replace, p.Module)
	c.name, c.version, c.source, c.root = m.Path, m.Version, "go mod download -json "+m.Path+"@"+m.Version, m.Dir
	return c
}

// search adds the licences and notices in a directory and its parents. Modules keep the licence of copied code beside that code.
func (c *component) search(dir string) error {
	relative, err := filepath.Rel(c.root, dir)
	if err != nil {
		return err
	}
	for ; ; relative = filepath.Dir(relative) {
		entries, err := os.ReadDir(filepath.Join(c.root, relative))
		if err != nil {
			return err
		}
		for _, e := range entries {
			if name := e.Name(); !e.IsDir() && filepath.Ext(name) != ".go" && (licenceName.MatchString(name) || noticeName.MatchString(name)) {
				c.files[filepath.Join(relative, name)] = true
			}
		}
		if relative == "." {
			return nil
		}
	}
}

// hasLicence reports whether a licence covers the whole component.
func (c *component) hasLicence() bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(c.files)), licenceName.MatchString)
}

// collect returns the third-party components of the packages, sorted by name.
func collect(packages []goPackage) ([]*component, error) {
	byName := map[string]*component{}
	for _, p := range packages {
		if p.Module != nil && p.Module.Main {
			continue
		}
		c := componentOf(&p)
		c = cmp.Or(byName[c.name], c)
		byName[c.name] = c
		if err := c.search(p.Dir); err != nil {
			return nil, err
		}
		if note, known := embeddedData[p.ImportPath]; note != "" {
			c.notes = append(c.notes, note)
		} else if !known && len(p.EmbedFiles) > 0 {
			return nil, fmt.Errorf("%s embeds %v: check the licence of that data, and add the package to embeddedData in tools/notices", p.ImportPath, p.EmbedFiles)
		}
	}
	// Distributions move Go's licence out of GOROOT.
	if std, twin := byName[standardLibrary], byName[goTwin]; std != nil && twin != nil && !std.hasLicence() {
		std.root, std.files = twin.root, twin.files
	}
	components := slices.SortedFunc(maps.Values(byName), func(a, b *component) int { return strings.Compare(a.name, b.name) })
	for _, c := range components {
		if !c.hasLicence() {
			return nil, fmt.Errorf("%s has no licence file in %s, so it can't be distributed", c.name, c.root)
		}
	}
	return components, nil
}

func render(components []*component) ([]byte, error) {
	text := bytes.NewBufferString(preface)
	for _, c := range components {
		fmt.Fprintf(text, "\n%s\n%s %s\nSource: %s\n", strings.Repeat("=", 100), c.name, c.version, c.source)
		for _, note := range c.notes {
			fmt.Fprintf(text, "\n%s\n", note)
		}
		for _, name := range slices.Sorted(maps.Keys(c.files)) {
			content, err := os.ReadFile(filepath.Join(c.root, name))
			if err != nil {
				return nil, err
			}
			fmt.Fprintf(text, "\n--- %s ---\n\n%s\n", name, bytes.TrimRight(content, "\r\n"))
		}
	}
	return text.Bytes(), nil
}
