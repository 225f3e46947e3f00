//go:build integration

package arch

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"testing"
)

func TestPackagedManualHasNoDeadLinks(t *testing.T) {
	root := t.TempDir()
	if out, err := exec.Command("../../deploy/manual.sh", root).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var pages []string
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".md" {
			pages = append(pages, name)
		}
		return err
	})
	if err != nil || len(pages) == 0 {
		t.Fatalf("%d pages, %v", len(pages), err)
	}
	report(t, checkManual(root, pages))
}
