//go:build integration

package ownership

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"weed/internal/test/need"
)

const server, other = 65534, 65533

// fixture is a directory of root.
type fixture struct {
	*testing.T
	dir string
}

func newFixture(t *testing.T) fixture {
	need.Root(t, "change the owner of a directory", os.Chown(t.TempDir(), server, server))
	return fixture{t, t.TempDir()}
}

func (f fixture) at(name string) string { return filepath.Join(f.dir, name) }

func (f fixture) must(errs ...error) {
	f.Helper()
	if err := errors.Join(errs...); err != nil {
		f.Fatal(err)
	}
}

func (f fixture) create(name string, id int, mode fs.FileMode) {
	f.Helper()
	if mode.IsDir() {
		f.must(os.Mkdir(f.at(name), 0o700))
	} else {
		f.must(os.WriteFile(f.at(name), nil, 0o600))
	}
	f.must(os.Chown(f.at(name), id, id), os.Chmod(f.at(name), mode))
}

func (f fixture) want(name string, id int, perm fs.FileMode) {
	f.Helper()
	info, err := os.Stat(f.at(name))
	f.must(err)
	if a := attributesOf(info); a.owner != (owner{uint32(id), uint32(id)}) || a.mode.Perm() != perm {
		f.Errorf("%s has %v and %o, want %d and %o", name, a.owner, a.mode.Perm(), id, perm)
	}
}

func TestReplacedAndNewFiles(t *testing.T) {
	f, failure := newFixture(t), errors.New("interrupted")
	f.create("data", server, fs.ModeDir|0o750)
	f.create("data/replaced", other, 0o664)
	f.create("data/of-root", 0, 0o600)
	f.create("data/renamed", 0, 0o600)
	f.create("outside", 0, 0o600)
	f.create("linked", 0, 0o600)
	err := Preserve(func() error {
		f.create("data/temporary", 0, 0o640)
		f.must(os.Rename(f.at("data/temporary"), f.at("data/replaced")), os.Rename(f.at("data/renamed"), f.at("data/moved")))
		f.create("data/new", 0, fs.ModeDir|0o750)
		f.create("data/new/file", 0, 0o640)
		f.create("data/of-another-process", other, 0o600)
		f.must(os.Symlink(f.at("outside"), f.at("data/symlink")), os.Link(f.at("linked"), f.at("data/link")))
		return failure
	}, Tree{Dir: f.at("data")})
	if fmt.Sprint(err) != failure.Error() {
		t.Errorf("got the error %v", err)
	}
	f.want("data/replaced", other, 0o664)
	f.want("data/new", server, 0o750)
	f.want("data/new/file", server, 0o640)
	f.want("data/of-another-process", other, 0o600)
	for _, name := range []string{"data/of-root", "data/moved", "outside", "linked"} {
		f.want(name, 0, 0o600)
	}
}

func TestOwnerOfANewDirectory(t *testing.T) {
	for name, c := range map[string]struct {
		parent int
		mode   fs.FileMode
		model  string
		want   int
	}{
		"a directory of the server": {server, 0o750, "", server},
		"a directory of root":       {0, 0o755, "", 0},
		"the volume of a container": {0, 0o775, "", other},
		"a sticky directory":        {0, fs.ModeSticky | 0o777, "", 0},
		"a model":                   {0, 0o755, "parent/sibling", other},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.create("parent", c.parent, fs.ModeDir|c.mode)
			f.create("parent/sibling", other, 0o600)
			tree := Tree{Dir: f.at("parent/a/b"), Shallow: true}
			if c.model != "" {
				tree.Model = f.at(c.model)
			}
			f.must(Preserve(func() error {
				f.create("parent/unrelated", 0, 0o600)
				return errors.Join(os.MkdirAll(tree.Dir, 0o700), os.WriteFile(f.at("parent/a/b/file"), nil, 0o600))
			}, tree))
			f.want("parent/a", c.want, 0o700)
			f.want("parent/a/b/file", c.want, 0o600)
			f.want("parent/unrelated", 0, 0o600)
		})
	}
}
