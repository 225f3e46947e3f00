package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"weed/internal/test/pgtest"
	"weed/internal/test/testproc"
)

// database is a PostgreSQL server. It has the default settings, except for more memory and fewer checkpoints.
type database struct {
	url, dir string
	process  *testproc.Process
}

// startDatabase returns nil if PostgreSQL is not installed. The caller stops any other result, also after an error.
func (b *bench) startDatabase() (*database, error) {
	const nobody = 65534 // PostgreSQL refuses to run as root
	if pgtest.Find("initdb") == "" {
		fmt.Println("  PostgreSQL is not installed: its figures are left out (apt-get install postgresql)")
		return nil, nil
	}
	dir, err1 := os.MkdirTemp(b.dir, "postgres-")
	addr, err2 := freeAddr()
	if err := errors.Join(err1, err2, b.letOthersIn(), os.Chmod(dir, 0o777)); err != nil {
		return nil, err
	}
	d := &database{url: "postgres://weed@" + addr + "/postgres?sslmode=disable", dir: dir}
	start := func(name string, args ...string) (err error) {
		cmd := exec.CommandContext(b.ctx, pgtest.Find(name), append(args, "-D", "data")...)
		cmd.Dir = dir
		d.process, err = testproc.StartUnprivileged(cmd, nobody)
		return err
	}
	if err := start("initdb", "-U", "weed", "--auth=trust", "--locale=C"); err != nil {
		return nil, err
	}
	if <-d.process.Done(); d.process.Err() != nil {
		return nil, fmt.Errorf("initdb: %w", d.process.Err())
	}
	if err := start("postgres", "-h", "127.0.0.1", "-p", port(addr), "-k", "", "-c", "shared_buffers=1GB", "-c", "max_wal_size=2GB"); err != nil {
		return nil, err
	}
	return d, b.wait(func() error { return b.sql(d, "SELECT 1", nil) })
}

func (d *database) stop() { d.process.End(syscall.SIGINT) }

// sql runs a statement, and stores its result if it has one.
func (b *bench) sql(d *database, statement string, result *float64) error {
	out, err := exec.CommandContext(b.ctx, pgtest.Find("psql"), "-XAtc", statement, d.url).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", statement, err, out)
	}
	if result != nil {
		_, err = fmt.Sscan(string(out), result)
	}
	return err
}
