//go:build integration

package demo

import (
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/test/freeport"
)

// commands returns the lines of the blocks of shell commands in a page.
func commands(t *testing.T, page string) (blocks [][]string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)\n```").FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, strings.Split(block[1], "\n"))
	}
	return blocks
}

// TestExamples runs the curl and weed commands of docs/reference/files-and-blobs.md on a store of the test, with its ports and fids.
func TestExamples(t *testing.T) {
	needs(t, "make", "curl", "bash")
	dir := t.TempDir()
	for _, name := range []string{"a.jpg", "b.jpg", "pictures/c.jpg"} {
		name = filepath.Join(dir, name)
		_ = os.MkdirAll(filepath.Dir(name), 0o755)
		file, err := os.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(jpeg.Encode(file, image.NewGray(image.Rect(0, 0, 300, 300)), nil), file.Close()); err != nil {
			t.Fatal(err)
		}
	}
	master, volumes, filer := freeport.Port(t), freeport.Port(t), freeport.Port(t)
	start(t, "make demo", binary, "DATA="+dir+"/data",
		fmt.Sprintf("ARGS=-master.port=%d -volume.port=%d -filer -filer.port=%d -s3.port=%d", master, volumes, filer, freeport.Port(t))).until("Ctrl-C stops the store")

	ours := strings.NewReplacer("localhost:9333", fmt.Sprint("localhost:", master), "127.0.0.1:8081", fmt.Sprint("127.0.0.1:", volumes),
		"localhost:8888", fmt.Sprint("localhost:", filer), "curl ", "curl -sSf ",
		"./weed shell ", fmt.Sprintf("%s shell -master=localhost:%d -filer=localhost:%d ", binary[len("BIN="):], master, filer),
		"./weed ", binary[len("BIN="):]+" ")
	answers := map[string]string{ // what lines that begin so print
		"curl http://127.0.0.1:8081/6,": "hello weed!\n", "curl -L ": "hello weed!\n", "curl -r ": "hello", "curl -X DELETE": `{"size":12}`,
		"curl http://localhost:8888/foo/hello.txt": "hello weed!\n",
	}
	volume, key, ran := "", "", 0
	for _, block := range commands(t, "docs/reference/files-and-blobs.md") {
		if block[0] == "./weed server -dir=./data -filer=true" {
			block = block[1:]
		}
		if !strings.Contains(strings.Join(block, "\n"), "curl") {
			continue
		}
		for _, line := range block {
			step := regexp.MustCompile(`\d+([,/])[0-9a-f]{10}`).ReplaceAllString(ours.Replace(line), volume+"${1}"+key)
			step = regexp.MustCompile(`volumeId=\d+`).ReplaceAllString(step, "volumeId="+volume)
			cmd := exec.Command("sh", "-c", step)
			cmd.Dir = dir
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Errorf("%s: %v, %s", step, err, out)
			}
			for prefix, want := range answers {
				if strings.HasPrefix(line, prefix) && string(out) != want {
					t.Errorf("%s: %q, want %q", step, out, want)
				}
			}
			if fid := regexp.MustCompile(`"fid":"(\d+),([0-9a-f]+)"`).FindSubmatch(out); fid != nil {
				volume, key = string(fid[1]), string(fid[2])
			}
			ran++
		}
	}
	if ran < 15 {
		t.Errorf("docs/reference/files-and-blobs.md has %d examples", ran)
	}
}

// program stores a blob and reads it back, from outside the module.
const program = `package main

import (
	"context"
	"fmt"
	"os"

	"weed/client"
)

func main() {
	c, err := client.New(client.Config{Masters: os.Args[1:]})
	if err != nil {
		panic(err)
	}
	defer c.Close()
	stored, err := c.Submit(context.Background(), client.AssignOptions{}, &client.Blob{Name: "a.txt", Data: []byte("from a module")})
	if err != nil {
		panic(err)
	}
	data, _, err := c.Get(context.Background(), stored.FID, nil)
	fmt.Print(string(data), err)
}
`

// TestModule makes another module with the lines of docs/reference/files-and-blobs.md, offline, and runs a program there.
func TestModule(t *testing.T) {
	needs(t, "make", "curl", "bash")
	var lines []string
	for _, block := range commands(t, "docs/reference/files-and-blobs.md") {
		if strings.HasPrefix(block[0], "go mod init ") {
			lines = block
		}
	}
	dir := t.TempDir()
	clone, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	module := filepath.Join(dir, "pictures")
	if err := errors.Join(os.Symlink(clone, filepath.Join(dir, "weed")), os.Mkdir(module, 0o755),
		os.WriteFile(filepath.Join(module, "main.go"), []byte(program), 0o644)); err != nil {
		t.Fatal(err)
	}
	master := freeport.Addr(t)
	_, port, _ := strings.Cut(master, ":")
	start(t, "make demo", binary, "DATA="+dir+"/data",
		fmt.Sprintf("ARGS=-master.port=%s -volume.port=%d -s3.port=%d", port, freeport.Port(t), freeport.Port(t))).until("Ctrl-C stops the store")

	lines = append(lines, "go run . "+master)
	cmd := exec.Command("sh", "-ec", strings.Join(lines, "\n"))
	cmd.Dir = module
	cmd.Env = append(os.Environ(), "GOFLAGS=-mod=mod -trimpath", "GOPROXY=off", "GOSUMDB=off", "CGO_ENABLED=0")
	var errs strings.Builder
	cmd.Stderr = &errs
	if out, err := cmd.Output(); err != nil || len(lines) != 4 || string(out) != "from a module<nil>" {
		t.Errorf("%q: %q, %v, %s", lines, out, err, errs.String())
	}
}
