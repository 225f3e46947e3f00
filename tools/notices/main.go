// Command notices prints the licences and notices of all third-party code and data that the weed binary contains.
//
//	go run ./tools/notices -arch=arm64 > THIRD-PARTY-NOTICES.txt
//
// It reads them from the sources of the build, so the result is never stale. It fails if a linked module has no licence file, or if a
// dependency embeds data whose origin nobody has recorded in embeddedData.
package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"runtime"
)

// A goPackage has the fields of "go list -json" that matter here.
type goPackage struct {
	ImportPath, Dir, Root string
	EmbedFiles            []string
	Module                *goModule // nil in the standard library
}

type goModule struct {
	Path, Version, Dir string
	Main               bool
	Replace            *goModule
}

func main() {
	log.SetFlags(0)
	arch := flag.String("arch", runtime.GOARCH, "the architecture of the binary for Linux, in Go's words")
	flag.Parse()
	text, err := generate(*arch)
	if err == nil {
		_, err = os.Stdout.Write(text)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func generate(arch string) ([]byte, error) {
	packages, err := linkedPackages(arch)
	if err != nil {
		return nil, err
	}
	components, err := collect(packages)
	if err != nil {
		return nil, err
	}
	return render(components)
}

// linkedPackages returns the packages of the binary, as it is built for a release.
func linkedPackages(arch string) (packages []goPackage, err error) {
	list := exec.Command("go", "list", "-buildvcs=false", "-deps", "-json=ImportPath,Dir,Root,EmbedFiles,Module", "weed/cmd/weed")
	list.Env, list.Stderr = append(os.Environ(), "GOOS=linux", "GOARCH="+arch, "CGO_ENABLED=0"), os.Stderr
	listed, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list the linked packages: %w", err)
	}
	for decoder := json.NewDecoder(bytes.NewReader(listed)); decoder.More(); {
		var p goPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("parse the output of go list: %w", err)
		}
		packages = append(packages, p)
	}
	return packages, nil
}
