package storage

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"weed/internal/disk/vfs"
)

// identify opens directories, at an address, and closes them.
func identify(t *testing.T, disk vfs.FS, address string, dirs ...string) (own Identity, log string) {
	t.Helper()
	var lines bytes.Buffer
	var list []Directory
	for _, d := range dirs {
		list = append(list, Directory{Path: d, MaxVolumes: 1})
	}
	s, err := OpenStore(disk, list, Config{Logger: slog.New(slog.NewTextHandler(&lines, nil))})
	if err != nil {
		t.Fatal(err)
	}
	own, err = s.Identify(address)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.shut(); err != nil {
		t.Fatal(err)
	}
	return own, lines.String()
}

func TestIdentityStaysWithTheDirectories(t *testing.T) {
	disk := vfs.NewMem()
	first, _ := identify(t, disk, "a:1", "/one")
	if first.Name != "a:1" || len(first.ID) < 16 {
		t.Fatalf("%+v", first)
	}
	if again, _ := identify(t, disk, "b:2", "/one"); again != first {
		t.Errorf("at another address it is %+v, was %+v", again, first)
	}
	// A new disk comes first, and a directory of another server joins.
	other, _ := identify(t, disk, "c:3", "/other")
	if other.ID == first.ID {
		t.Fatal("two servers are one")
	}
	merged, log := identify(t, disk, "b:2", "/new", "/one", "/other")
	if merged != first || strings.Count(log, "belonged to another server") != 1 || !strings.Contains(log, "directory=/other") {
		t.Errorf("%+v, log:\n%s", merged, log)
	}
	for _, dir := range []string{"/new", "/other"} {
		if own, log := identify(t, disk, "z:9", dir); own != first || log != "" {
			t.Errorf("%s is of %+v, log:\n%s", dir, own, log)
		}
	}
}

func TestRenamedServer(t *testing.T) {
	disk := vfs.NewMem()
	s, err := OpenStore(disk, []Directory{{Path: "/one"}, {Path: "/two"}}, Config{})
	if err != nil {
		t.Fatal(err)
	}
	own, err := s.Identify("a:1")
	if err != nil {
		t.Fatal(err)
	}
	renamed := s.Rename(own, "server-x:1")
	if err := s.shut(); err != nil {
		t.Fatal(err)
	}
	if renamed.ID != own.ID || renamed.Name != "server-x:1" {
		t.Errorf("%+v", renamed)
	}
	for _, dir := range []string{"/one", "/two"} {
		if again, _ := identify(t, disk, "a:1", dir); again != renamed {
			t.Errorf("%s is of %+v", dir, again)
		}
	}
}

func TestStrangeIdentities(t *testing.T) {
	for name, row := range map[string]struct {
		text   string
		logged bool
		err    error
	}{
		"golden":  {`{"version":1,"id":"SOMEID","name":"old:1"}` + "\n", false, nil},
		"damaged": {`{"version":1,"id":`, true, nil},
		"empty":   {`{"version":1}`, true, nil},
		"newer":   {`{"version":6,"id":"SOMEID","name":"old:1"}`, false, ErrNewer},
	} {
		t.Run(name, func(t *testing.T) {
			disk := vfs.NewMem()
			identify(t, disk, "a:1", "/one")
			writeTestFile(t, disk, "/one/"+identityName, []byte(row.text))
			var lines bytes.Buffer
			s, err := OpenStore(disk, []Directory{{Path: "/one"}}, Config{Logger: slog.New(slog.NewTextHandler(&lines, nil))})
			if err != nil {
				t.Fatal(err)
			}
			defer s.shut()
			own, err := s.Identify("a:1")
			if !errors.Is(err, row.err) || (lines.Len() > 0) != row.logged {
				t.Fatalf("%+v, %v, log: %s", own, err, &lines)
			}
			want := Identity{ID: "SOMEID", Name: "old:1"}
			if (own == want) != (name == "golden") || row.logged && (own.Name != "a:1" || own.ID == "") {
				t.Errorf("%+v", own)
			}
		})
	}
}

// A disk that takes nothing does not keep a server from starting.
func TestIdentityOnAFullDisk(t *testing.T) {
	disk := vfs.NewMem()
	if _, log := identify(t, disk, "a:1", "/one"); log != "" {
		t.Fatal(log)
	}
	disk.SetFault(func(op vfs.Op) error {
		if strings.Contains(op.Path, "/two/"+identityName) {
			return errors.New("no")
		}
		return nil
	})
	own, log := identify(t, disk, "a:1", "/two")
	if own.Name != "a:1" || own.ID == "" || !strings.Contains(log, "directory=/two") {
		t.Errorf("%+v, log:\n%s", own, log)
	}
}

func TestDirectoryWithShardsKeepsItsVersion(t *testing.T) {
	disk := vfs.NewMem()
	own, _ := identify(t, disk, "old:1", "/a", "/b")
	s, err := OpenStore(disk, []Directory{{Path: "/a"}, {Path: "/b"}}, Config{})
	if err != nil {
		t.Fatal(err)
	}
	err = s.HoldShards("/b", own)
	s.Rename(own, "new:1")
	if err = errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	if again, _ := identify(t, disk, "new:1", "/b", "/a"); again.ID != own.ID {
		t.Errorf("%+v, before %+v", again, own)
	}
	if a, b := identityVersionIn(disk, "/a"), identityVersionIn(disk, "/b"); a != 1 || b != 2 {
		t.Errorf("versions %d and %d, want 1 and 2", a, b)
	}
}
