package local

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var me = os.Geteuid()

// private gives the test a place of its own, with a path that is short enough for sockets.
func private(t *testing.T) {
	t.Helper()
	dir, err := os.MkdirTemp("", "w") //nolint:usetesting // t.TempDir has the test's name in its path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	t.Setenv(Variable, dir)
}

func announce(t *testing.T, s Store) {
	t.Helper()
	t.Cleanup(Announce(s.Master, func() Store { return s }, slog.New(slog.DiscardHandler)))
}

func listen(t *testing.T, path string) *net.UnixListener {
	t.Helper()
	ln, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	return ln
}

func wantRefusal(t *testing.T, uid int, parts ...string) {
	t.Helper()
	s, err := find(t.Context(), []int{uid})
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("found %+v, %v; want an error with %q", s, err, part)
		}
	}
}

func TestFindsOneStoreAndRefusesTwo(t *testing.T) {
	private(t)
	wantRefusal(t, me, "no store was found", "-master=host:port")
	first := Store{Master: "a:1", Dirs: "/a", Secret: "s", SecretFile: "/a/cluster.secret"}
	announce(t, first)
	if s, err := Find(t.Context()); s != first || err != nil {
		t.Errorf("found %+v, %v", s, err)
	}
	announce(t, Store{Master: "b:1", Dirs: "/b"})
	wantRefusal(t, me, "2 stores", "-master=a:1 -secretFile=/a/cluster.secret for the store in /a, or -master=b:1 for the store in /b")
	if s, found := At(t.Context(), "a:1"); s != first || !found {
		t.Errorf("at a:1 is %+v", s)
	}
	if s, found := At(t.Context(), "c:1"); found {
		t.Errorf("at c:1 is %+v", s)
	}
}

func TestMastersOfOneClusterAreOneStore(t *testing.T) {
	private(t)
	announce(t, Store{Master: "a:1", Peers: "a:1,a:2"})
	announce(t, Store{Master: "a:2", Peers: "a:1,a:2"})
	if s, err := Find(t.Context()); s.Peers == "" || err != nil {
		t.Errorf("found %+v, %v", s, err)
	}
}

func TestIgnoresKilledServersAndOtherNetworks(t *testing.T) {
	private(t)
	announce(t, Store{Master: "a:1"})
	killed := listen(t, filepath.Join(dirOf(me), socketName("b:1")))
	killed.SetUnlinkOnClose(false)
	_ = killed.Close()
	listen(t, filepath.Join(dirOf(me), "1-00000000"))
	if s, err := Find(t.Context()); s.Master != "a:1" || err != nil {
		t.Errorf("found %+v, %v", s, err)
	}
	announce(t, Store{Master: "b:1"})
	wantRefusal(t, me, "2 stores")
}

func TestSilentServerIsNotPassedOver(t *testing.T) {
	private(t)
	announce(t, Store{Master: "a:1"})
	silent := listen(t, filepath.Join(dirOf(me), socketName("b:1")))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	accepted := make(chan net.Conn, 1)
	go func() {
		conn, _ := silent.Accept()
		accepted <- conn
		cancel()
	}()
	if s, err := Find(ctx); err == nil || !strings.Contains(err.Error(), "does not respond") {
		t.Fatalf("found %+v, %v", s, err)
	}
	_ = (<-accepted).Close()
}

func TestDirectoryMustBeTheUsersOwn(t *testing.T) {
	private(t)
	announce(t, Store{Master: "a:1", Secret: "s"})
	if err := os.Chmod(dirOf(me), 0o750); err != nil {
		t.Fatal(err)
	}
	wantRefusal(t, me, "no store was found", "that only the user")
	if _, found := At(t.Context(), "a:1"); found {
		t.Error("a store is taken from a directory that others can enter")
	}
	if a := (&announcer{path: filepath.Join(dirOf(me), "x")}); a.renew() == nil {
		t.Error("a server offers its secret in a directory that others can enter")
	}
	if err := os.Chmod(dirOf(me), 0o700); err != nil {
		t.Fatal(err)
	}
	// This user poses as another one, with a link and with a directory of its own.
	if err := os.Symlink(dirOf(me), dirOf(me+1)); err != nil {
		t.Fatal(err)
	}
	wantRefusal(t, me+1, "that only the user")
	if err := os.Rename(dirOf(me), dirOf(me+2)); err != nil {
		t.Fatal(err)
	}
	wantRefusal(t, me+2, "that only the user")
}

func TestSocketComesBackAfterACleanup(t *testing.T) {
	private(t)
	a := &announcer{path: filepath.Join(dirOf(me), socketName("a:1")), describe: func() Store { return Store{Master: "a:1"} }}
	defer a.close()
	for range 2 {
		if err := a.renew(); err != nil {
			t.Fatal(err)
		}
		if s, err := Find(t.Context()); s.Master != "a:1" || err != nil {
			t.Errorf("found %+v, %v", s, err)
		}
		if err := os.RemoveAll(dirOf(me)); err != nil {
			t.Fatal(err)
		}
	}
}
