// Package pgtest runs a real PostgreSQL server for a test, on loopback and on data of its own. It also runs standbys and pgbouncer.
//
// The programs are those beside the first initdb in PATH, so that other versions can be tried, or else Debian's. They refuse to run
// as root, so root runs them as nobody.
//
//	server := pgtest.Start(t)
//	open(server.URL(server.NewDatabase()))
package pgtest

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"weed/internal/test/freeport"
	"weed/internal/test/need"
	"weed/internal/test/testproc"
)

// The login of every server.
const (
	User     = "weed"
	Password = "pg-test-secret"
)

const (
	startTime = time.Minute
	nobody    = 65534
)

// Server is a PostgreSQL server. Only one goroutine at a time may stop or start it.
type Server struct {
	t         testing.TB
	addr, dir string
	settings  []string
	process   *testproc.Process
	databases atomic.Int32
}

// Start starts an empty server, which ends with the test. Settings have the form name=value.
func Start(t testing.TB, settings ...string) *Server {
	t.Helper()
	s := newServer(t, settings)
	s.run("initdb", "-D", "data", "-U", User, "--pwfile", s.File("password", []byte(Password)), "--auth=password", "--no-sync", "--locale=C")
	s.Restart()
	return s
}

func newServer(t testing.TB, settings []string) *Server {
	t.Helper()
	Program(t, "initdb")
	dir, err := os.MkdirTemp("", "pgtest") // other users can't enter t.TempDir
	must(t, err)
	s := &Server{t: t, addr: freeport.Addr(t), dir: dir, settings: settings}
	t.Cleanup(func() {
		s.Kill()
		must(t, os.RemoveAll(dir))
	})
	s.handOver(dir)
	return s
}

// Find returns the path of a program of PostgreSQL, or of pgbouncer. It returns "" if the program is not installed.
func Find(name string) string {
	places, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name) // the pattern is valid
	if initdb, err := exec.LookPath("initdb"); err == nil {
		places = append([]string{filepath.Join(filepath.Dir(initdb), name)}, places...)
	}
	for _, place := range append(places, name, "/usr/sbin/"+name) {
		if path, err := exec.LookPath(place); err == nil {
			return path
		}
	}
	return ""
}

// Program is Find for a test that needs the program.
func Program(t testing.TB, name string) string {
	t.Helper()
	path := Find(name)
	if path == "" {
		need.Missing(t, name, need.Tools)
	}
	return path
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *Server) handOver(path string) {
	if os.Geteuid() == 0 {
		must(s.t, os.Chown(path, nobody, nobody))
	}
}

// File writes a file that only the server can read, and returns its path.
func (s *Server) File(name string, content []byte) string {
	path := filepath.Join(s.dir, name)
	must(s.t, os.WriteFile(path, content, 0o600))
	s.handOver(path)
	return path
}

// start starts a program, whose output goes to the server's log.
func (s *Server) start(name string, args ...string) *testproc.Process {
	s.t.Helper()
	log, err := os.OpenFile(filepath.Join(s.dir, "log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	must(s.t, err)
	defer func() { must(s.t, log.Close()) }()
	cmd := exec.Command(Program(s.t, name), args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.Env = s.dir, log, log, []string{"PATH=" + os.Getenv("PATH")}
	p, err := testproc.StartUnprivileged(cmd, nobody)
	must(s.t, err)
	return p
}

func (s *Server) run(name string, args ...string) {
	s.t.Helper()
	p := s.start(name, args...)
	if <-p.Done(); p.Err() != nil {
		s.t.Fatalf("%s: %v\n%s", name, p.Err(), s.Log())
	}
}

// Log returns what the programs have printed.
func (s *Server) Log() string {
	text, _ := os.ReadFile(filepath.Join(s.dir, "log")) // it is missing until a program runs
	return string(text)
}

// Addr returns where the server listens, as host:port. The address stays the same.
func (s *Server) Addr() string { return s.addr }

// URL returns the connection string of a database, with the password.
func (s *Server) URL(database string) string { return URL(s.addr, database) }

// URL returns the connection string of a database at a comma list of addresses, with the password.
func URL(addrs, database string) string {
	return fmt.Sprintf("postgres://%s:%s@%s/%s?sslmode=disable", User, Password, addrs, database)
}

// NewDatabase creates an empty database, and returns its name.
func (s *Server) NewDatabase() string {
	s.t.Helper()
	name := fmt.Sprint("db", s.databases.Add(1))
	s.Query("postgres", "CREATE DATABASE "+name)
	return name
}

// Query runs one statement. It stores the first row in results, if there are any.
func (s *Server) Query(database, sql string, results ...any) {
	s.t.Helper()
	must(s.t, s.query(database, sql, results...))
}

func (s *Server) query(database, sql string, results ...any) error {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, s.URL(database))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }() // the server may be gone
	if len(results) > 0 {
		return conn.QueryRow(ctx, sql).Scan(results...)
	}
	_, err = conn.Exec(ctx, sql)
	return err
}

// Await waits until a query in the database postgres returns true.
func (s *Server) Await(sql string) {
	s.t.Helper()
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for end := time.Now().Add(startTime); ; {
		var ok bool
		err := s.query("postgres", sql, &ok)
		if ok {
			return
		}
		select {
		case <-s.process.Done():
		case now := <-poll.C:
			if now.Before(end) {
				continue
			}
		}
		s.t.Fatalf("%s is not true: %v\n%s", sql, err, s.Log())
	}
}

// Kill ends all processes of the server at once and without a checkpoint, as a crash does.
func (s *Server) Kill() {
	if s.process != nil {
		s.process.End(syscall.SIGQUIT)
	}
}

// Restart starts a server that was killed, with further settings, and waits until it takes queries.
func (s *Server) Restart(settings ...string) {
	s.t.Helper()
	host, port, err := net.SplitHostPort(s.addr)
	must(s.t, err)
	s.settings = append(s.settings, settings...)
	args := []string{"-D", "data", "-h", host, "-p", port, "-k", "", "-c", "dynamic_shared_memory_type=mmap"}
	for _, setting := range s.settings {
		args = append(args, "-c", setting)
	}
	s.process = s.start("postgres", args...)
	s.Await("SELECT true")
}

// Standby starts a standby of the server. If it is synchronous, the server acknowledges no commit without it from now on.
func (s *Server) Standby(synchronous bool) *Server {
	s.t.Helper()
	standby := newServer(s.t, nil)
	standby.run("pg_basebackup", "-D", "data", "-d", s.URL("postgres"), "--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	standby.Restart()
	state := "async"
	if synchronous {
		state = "sync"
		s.Query("postgres", "ALTER SYSTEM SET synchronous_standby_names = '*'")
		s.Query("postgres", "SELECT pg_reload_conf()")
	}
	s.Await("SELECT count(*) > 0 FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = '" + state + "'")
	return standby
}

// InterruptWaits ends each wait for a synchronous standby until stop is called, as a client's timeout or an administrator would.
// The commits stay visible. function is pg_cancel_backend or pg_terminate_backend.
func (s *Server) InterruptWaits(function string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var interrupting sync.WaitGroup
	interrupting.Go(func() {
		poll := time.NewTicker(50 * time.Millisecond)
		defer poll.Stop()
		for ; ctx.Err() == nil; <-poll.C {
			_ = s.query("postgres", "SELECT "+function+"(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") // the next round tries again
		}
	})
	stop = func() {
		cancel()
		interrupting.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

// Promote makes a standby the primary.
func (s *Server) Promote() {
	s.t.Helper()
	s.Query("postgres", "SELECT pg_promote()")
}

// Pooler starts pgbouncer in transaction mode in front of all databases, and returns its address.
func (s *Server) Pooler() string {
	s.t.Helper()
	addr := freeport.Addr(s.t)
	host, port, _ := net.SplitHostPort(addr) // both addresses come from freeport
	_, serverPort, _ := net.SplitHostPort(s.addr)
	users := s.File("users", fmt.Appendf(nil, "%q %q\n", User, Password))
	// Round robin gives a client another server connection for each transaction, which exposes any use of a session's state.
	p := s.start("pgbouncer", s.File("pgbouncer.ini", fmt.Appendf(nil, `[databases]
* = host=%[1]s port=%[2]s
[pgbouncer]
listen_addr = %[1]s
listen_port = %[3]s
unix_socket_dir =
auth_type = plain
auth_file = %[4]s
pool_mode = transaction
default_pool_size = 6
server_round_robin = 1
server_login_retry = 1
`, host, serverPort, port, users)))
	s.t.Cleanup(p.Kill)
	if err := p.AwaitListening(addr, startTime); err != nil {
		s.t.Fatalf("pgbouncer: %v\n%s", err, s.Log())
	}
	return addr
}
