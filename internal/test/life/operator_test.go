//go:build integration && linux

package life

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"weed/internal/security/secret"
	"weed/internal/test/pgtest"
	"weed/internal/test/releases"
)

func (l *life) add(args []string) { l.home.addDisk(args[0]) }

func (l *life) remove(args []string) {
	m, gone := l.machine(args[0][:1]), l.disk(args[0])
	m.disks = slices.DeleteFunc(m.disks, func(d *disk) bool { return d == gone })
}

// install chooses the binary for the next start of each machine: "new", "release" for the last release, or the number of a release.
func (l *life) install(args []string) {
	switch args[0] {
	case "new":
		l.binary = l.toolBinary
	case "release":
		if l.binary = *release; l.binary == "" {
			l.t.Fatal("this step needs -life.release")
		}
	default:
		l.binary = releases.Program(l.t, args[0])
	}
}

func (l *life) addFlag(args []string) { l.home.flags = append(l.home.flags, args...) }

func (l *life) stop(m *machine) {
	_ = m.process.Process.Signal(syscall.SIGTERM) // it may have ended
	l.awaitEnd(m)
}

func (l *life) move(m *machine) {
	node := l.network.Add()
	l.home.mu.Lock()
	defer l.home.mu.Unlock()
	m.node = node
}

func (l *life) runShell(args []string) { l.home.shell(strings.Join(args, " ")) }

func (l *life) awaitSynced(m *machine) {
	l.await("weed health -synced passes", 2*patience, func() error {
		_, err := l.home.tool("health", "-synced", m.address(9333))
		return err
	})
}

func (l *life) swap(d *disk) {
	if d.fault == "unmount" {
		d.repair()
	}
	d.Swap()
	d.fault, d.repair, d.isNew = "", nil, true
}

func (l *life) replace(d *disk) { l.followFor(d.Dir, "weed disk replace") }

// drain takes the command at its word, and wipes the disk at once.
func (l *life) drain(d *disk) {
	if out := l.home.shell("disk.drain " + d.Dir); !strings.Contains(out, "can be unmounted") {
		l.t.Fatal("the drain says:", out)
	}
	d.Fail()
	d.Swap()
}

func (l *life) forget(args []string) { l.followFor(filepath.Join(l.dir, args[0]), "weed disk forget") }

// secretLines returns the lines of a file with secrets, without its comments.
func secretLines(path string) ([]string, error) {
	all, err := secret.Read(path)
	if err != nil {
		return nil, err
	}
	var lines []string
	for _, one := range all.All() {
		lines = append(lines, strings.TrimSpace(one.Text()))
	}
	return lines, nil
}

// secretFiles returns the operator's copy of the secret first.
func (s *store) secretFiles() []string {
	files := []string{s.secretFile}
	for _, d := range s.machines[0].disks {
		if !s.givesFile && d.fault == "" {
			files = append(files, filepath.Join(d.Dir, "cluster.secret"))
		}
	}
	return files
}

// changeSecret does one step of the manual: it adds a second line, swaps the lines, or drops the second line.
func (l *life) changeSecret(args []string) {
	lines, err := secretLines(l.home.secretFile)
	l.must(err)
	switch args[0] {
	case "add":
		lines = append(lines, strings.TrimSpace(secret.New().Text()))
	case "swap":
		slices.Reverse(lines)
	default:
		lines, l.backups = lines[:1], nil
	}
	for _, file := range l.home.secretFiles() {
		l.must(os.WriteFile(file+".new", []byte(strings.Join(lines, "\n")+"\n"), 0o600))
		l.must(os.Rename(file+".new", file))
	}
	syscall.Sync()
}

// newDatabase returns the URL of an empty database. All network namespaces reach its Unix socket.
func (l *life) newDatabase() string {
	sockets, err := os.MkdirTemp("", "weed-life-sockets-")
	l.must(err)
	l.t.Cleanup(func() { _ = os.RemoveAll(sockets) })
	l.must(os.Chmod(sockets, 0o777)) //nolint:gosec // PostgreSQL runs as another user
	server := pgtest.Start(l.t, "unix_socket_directories="+sockets)
	_, port, _ := strings.Cut(server.Addr(), ":")
	return fmt.Sprintf("postgres://%s:%s@/%s?host=%s&port=%s", pgtest.User, pgtest.Password, server.NewDatabase(), url.QueryEscape(sockets), port)
}

func (l *life) usePostgres([]string) { l.addFlag([]string{"-filer.postgres=" + l.newDatabase()}) }

func (l *life) migrate([]string) {
	first, to := l.home.machines[0], l.newDatabase()
	from := "group://" + strings.Join(l.home.addresses(9333), ",")
	if len(l.home.machines) == 1 && len(first.disks) == 1 {
		from = filepath.Join(first.dirs(), "filer")
	} else if len(l.home.machines) == 1 {
		from = "group://" + first.address(9334) + "," + first.address(9335) + "," + first.address(9336)
	}
	_, err := l.home.tool("filer.migrate", "-from="+from, "-to="+to)
	l.must(err)
	l.addFlag([]string{"-filer.postgres=" + to})
}

// recoverStore accepts that the store can start without a recovery. The checks after the start show whether that is true.
func (l *life) recoverStore(m *machine) {
	if out, err := l.home.tool("recover", m.dirsFlag(), "-yes"); err != nil && !strings.Contains(out, "no recovery is needed") {
		l.t.Fatal("recovery:", err)
	}
	l.backups = nil // the cluster has a new id, and its backups need a new place
}
