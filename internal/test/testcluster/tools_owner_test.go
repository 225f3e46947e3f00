//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weed/internal/test/need"
	"weed/internal/test/testcluster"
)

const serverUser = 65534

// unprivilegedStore is a weed server that runs as serverUser, while the test runs its tools as root.
type unprivilegedStore struct {
	*testing.T
	*testcluster.Server
	home, volume, filer string
	fid, volumeID       string // of a blob
}

func startUnprivileged(t *testing.T, flags func(master string) []string) *unprivilegedStore {
	home, err := os.MkdirTemp("", "weed-owner") // other users can't enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(home) })
	need.Root(t, "give a directory to another user", os.Chown(home, serverUser, serverUser))
	s := &unprivilegedStore{T: t, home: home, volume: testcluster.FreeAddr(t), filer: testcluster.FreeAddr(t),
		Server: &testcluster.Server{Addr: testcluster.FreeAddr(t), Dir: filepath.Join(home, "data")}}
	binary, err := os.ReadFile(testcluster.Binary(t))
	s.must(err, os.WriteFile(s.at("weed"), binary, 0o755), os.Chown(s.at("weed"), serverUser, serverUser))
	must(t, "secret", "-o="+s.at("secret"))
	s.must(os.Chown(s.at("secret"), serverUser, serverUser))
	at := testcluster.Place{Program: []string{s.at("weed")},
		Wrap: []string{need.Program(t, "setpriv"), fmt.Sprint("--reuid=", serverUser), fmt.Sprint("--regid=", serverUser), "--clear-groups", "--pdeathsig=keep"}}
	s.Process = testcluster.StartAt(t, at, append([]string{"server", "-dir=" + s.Dir, "-master.port=" + portIn(s.Addr), "-volume.port=" + portIn(s.volume),
		"-filer", "-filer.port=" + portIn(s.filer), "-pulseSeconds=1", "-secretFile=" + s.at("secret"), "-secretOptional"}, flags(s.Addr)...)...)
	testcluster.WaitFor(t, "a file is stored", func() error {
		return testcluster.Do(http.MethodPut, "http://"+s.filer+"/file", "named").Want(http.StatusCreated)
	})
	s.fid = wantAnswer(t, submit(t, s.URL("/submit"), "a.txt", "kept"), http.StatusCreated, "").Field(t, "fid")
	s.volumeID, _, _ = strings.Cut(s.fid, ",")
	return s
}

func (s *unprivilegedStore) at(name string) string { return filepath.Join(s.home, name) }

func (s *unprivilegedStore) must(errs ...error) {
	s.Helper()
	if err := errors.Join(errs...); err != nil {
		s.Fatal(err)
	}
}

func (s *unprivilegedStore) toolFlags() []string {
	return []string{"-master=" + s.Addr, "-secretFile=" + s.at("secret")}
}

// sudo runs a tool as root, which must leave no file of root behind.
func (s *unprivilegedStore) sudo(args ...string) {
	s.Helper()
	must(s.T, args...)
	s.must(filepath.Walk(s.home, func(name string, info fs.FileInfo, err error) error {
		if err != nil {
			return nil //nolint:nilerr // a running server removes its temporary files
		}
		if stat := info.Sys().(*syscall.Stat_t); stat.Uid != serverUser || stat.Gid != serverUser {
			s.Errorf("after weed %s, %s belongs to %d:%d", args[0], name, stat.Uid, stat.Gid)
			return os.Chown(name, serverUser, serverUser)
		}
		return nil
	}))
}

// wantData restarts the server, and reads everything.
func (s *unprivilegedStore) wantData(flags ...string) {
	s.Helper()
	s.Process.Restart(flags...)
	readLast(s.T, s.Server, map[string]string{s.fid: "kept"})
	waitForText(s.T, &testcluster.Server{Addr: s.filer}, "/file", "named")
	s.Term()
}

func TestOfflineToolsPreserveOwners(t *testing.T) {
	t.Parallel()
	s := startUnprivileged(t, func(string) []string { return nil })
	volume, filerDir := "-volumeId="+s.volumeID, filepath.Join(s.Dir, "filer")
	s.sudo(append([]string{"backup", volume, "-dir=" + s.at("copies/of/one")}, s.toolFlags()...)...)
	s.sudo(append([]string{"backup", "-all", "-to=" + s.at("backup")}, s.toolFlags()...)...)
	s.Term()

	log, index := filepath.Join(s.Dir, s.volumeID+".dat"), filepath.Join(s.Dir, s.volumeID+".idx")
	s.must(os.Chmod(log, 0o660), os.Chmod(index, 0o600))
	for _, tool := range []string{"compact", "fix", "export"} {
		s.must(os.Remove(filepath.Join(s.Dir, ".weed.lock"))) // each tool creates it
		s.sudo(tool, "-dir="+s.Dir, volume)
		for name, mode := range map[string]fs.FileMode{log: 0o660, index: 0o600} {
			if info, err := os.Stat(name); err != nil || info.Mode() != mode {
				s.Errorf("weed %s has changed the mode of %s (%v)", tool, name, err)
			}
		}
	}
	s.sudo("master.recover", "-yes", "-mdir="+filepath.Join(s.Dir, "master"))
	s.sudo("filer.check", "-dir="+filerDir, "-to="+s.at("saved"))
	s.wantData()
	s.sudo("filer.migrate", "-from="+filerDir, "-to="+s.at("migrated"))
	s.sudo("takeover", "-yes", "-dir="+s.at("copies/of/one"))
	s.sudo("restore", "-from="+s.at("backup"), "-dir="+s.at("restored"), "-secretFile="+s.at("secret"))
	s.wantData("-dir=" + s.at("restored"))
}

func TestRecoverPreservesOwners(t *testing.T) {
	t.Parallel()
	s := startUnprivileged(t, func(master string) []string { return []string{"-peers=" + master, "-master.defaultReplication=000"} })
	s.Term()
	s.sudo("recover", "-yes", "-dir="+s.Dir)
	s.wantData()
}

func TestStatusNamesAPermissionError(t *testing.T) {
	t.Parallel()
	s := startUnprivileged(t, func(string) []string { return nil })
	s.Term()
	log := filepath.Join(s.Dir, s.volumeID+".dat")
	s.must(os.Chown(log, 0, 0))
	s.Process.Restart()
	awaitRefusals(t, s.toolFlags(), "has no permission to open files in "+s.Dir, "chown -R 65534:65534 "+s.Dir, "can't be read")
	for _, words := range [][]string{{"status"}, {"check"}, {"shell", "-c", "volume.list"}} {
		out, _ := weed(t, append(words, s.toolFlags()...)...)
		out = strings.Join(strings.Fields(out), " ")
		if !strings.Contains(out, "no permission") || strings.Contains(out, "missing disks") || strings.Contains(out, "forget") || strings.Contains(out, "giveup") {
			t.Errorf("weed %s prints: %s", words[0], out)
		}
	}
	for _, words := range [][]string{{"shell", "-c", "volume.forget -yes -volumeId=" + s.volumeID}, {"disk", "giveup", "-yes"}} {
		if out, code := weed(t, append(words, s.toolFlags()...)...); code == 0 || !strings.Contains(out, "no permission") {
			t.Errorf("%q has exit code %d: %s", words, code, out)
		}
	}

	s.Term()
	s.must(os.Chown(log, serverUser, serverUser))
	s.Process.Restart()
	readLast(t, s.Server, map[string]string{s.fid: "kept"})
	awaitStatusText(t, "All is well", s.toolFlags()...)

	// The directory itself is no broken disk either.
	s.must(os.Chown(filepath.Join(s.Dir, ".weed.probe"), 0, 0))
	if out := awaitRefusals(t, s.toolFlags(), "has no permission to open files in "+s.Dir); strings.Contains(out, "disk back") {
		t.Errorf("weed status prints: %s", out)
	}
}
