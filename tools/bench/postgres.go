package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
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
	if err := errors.Join(err1, err2, os.Chmod(b.dir, 0o711), os.Chmod(dir, 0o777)); err != nil {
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

// insertRate is the rate of single-row inserts by pgbench.
func (b *bench) insertRate(d *database) (float64, error) {
	cmd := exec.CommandContext(b.ctx, pgtest.Find("pgbench"), "-n", "-M", "prepared", "-c", "16", "-j", "2", "-T", fmt.Sprintf("%.0f", max(b.duration.Seconds(), 1)), "-f", "-", d.url)
	cmd.Stdin = strings.NewReader("INSERT INTO plain (value) VALUES (repeat('x', 100));")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("pgbench: %w: %s", err, out)
	}
	return figure(out, `tps = ([0-9.]+)`), nil
}

// postgresCounter sums a metric of some gateways.
func postgresCounter(name string, gateways ...*gateway) (sum float64, _ error) {
	for _, g := range gateways {
		resp, err := http.Get("http://" + g.addr + "/metrics") //nolint:noctx // ends with the run
		if err != nil {
			return 0, err
		}
		text, err := io.ReadAll(resp.Body)
		if err = errors.Join(err, resp.Body.Close()); err != nil || !strings.Contains(string(text), name) {
			return 0, cmp.Or(err, fmt.Errorf("the gateway has no metric %s: %s", name, resp.Status))
		}
		sum += figure(text, `(?m)^`+name+` ([0-9.e+]+)`)
	}
	return sum, nil
}

// onPostgres measures S3 with its metadata in PostgreSQL. growPostgres has the listings.
func (b *bench) onPostgres() error {
	d, err := b.startDatabase()
	if d == nil {
		return err
	}
	defer d.stop()
	defer b.stopAll() // before the database
	m, err1 := newMachine(filepath.Join(b.dir, "on-postgres"))
	addr, err2 := freeAddr()
	if err := cmp.Or(err, err1, err2); err != nil {
		return err
	}
	if err := b.startMachine(m, "-filer.postgres="+d.url); err != nil {
		return err
	}
	if err := cmp.Or(b.waitReady(m.gateway), b.roundTrips(m.gateway), b.againstInserts(d, m.gateway)); err != nil {
		return err
	}
	second, err := b.start(addr, "env", "AWS_ACCESS_KEY_ID="+s3Key.AccessKey, "AWS_SECRET_ACCESS_KEY="+s3Key.Secret,
		b.weed, "s3", "-port="+port(addr), "-master="+m.master, "-postgres="+d.url)
	if err != nil {
		return err
	}
	return b.repeats(m.gateway, &gateway{process: second})
}

// roundTrips sends one request at a time, so no two share a round trip. The count includes the background work.
func (b *bench) roundTrips(g *gateway) error {
	const requests, trips = 2000, "weed_postgres_round_trips_total"
	c := newS3Client(g, 1)
	before, err1 := postgresCounter(trips, g)
	err2 := c.fill("trips/", requests)
	written, err3 := postgresCounter(trips, g)
	err4 := c.each(requests, func(i int) error { return c.do(http.MethodGet, fmt.Sprintf("/trips/%08d", i), newS3Body(nil), skip) })
	read, err5 := postgresCounter(trips, g)
	if err := cmp.Or(err1, err2, err3, err4, err5); err != nil {
		return err
	}
	b.atMost("round trips to the database for a GET", (read-written)/requests, 3, "")
	b.atMost("round trips for a PUT", (written-before)/requests, 5, "")
	return nil
}

func (b *bench) againstInserts(d *database, g *gateway) error {
	if err := b.sql(d, "CREATE TABLE plain (id bigserial PRIMARY KEY, value text)", nil); err != nil {
		return err
	}
	var inserts, cpu, puts []float64
	for round := range b.rounds {
		rate, err1 := b.insertRate(d)
		script, err2 := b.linkScript(g, "PUT", fmt.Sprintf("put%d/", round), s3Links, 1024)
		if err := cmp.Or(err1, err2); err != nil {
			return err
		}
		if err := b.s3Load(g, script, &cpu, &puts); err != nil {
			return err
		}
		inserts = append(inserts, rate)
	}
	b.note("single-row inserts by pgbench, 16 connections", median(inserts), "/s")
	b.note("PUTs of 1 KiB, 16 connections", median(puts), "/s")
	b.note("CPU of the S3 server for each", median(cpu), "µs")
	b.ratio("PUTs against inserts", median(puts)/median(inserts), 0.2)
	return nil
}

// repeats lets two gateways write neighbouring keys, which is the worst case for an index.
func (b *bench) repeats(gateways ...*gateway) error {
	const puts, repeats = 20_000, "weed_postgres_repeats_total"
	if err := b.waitReady(gateways...); err != nil {
		return err
	}
	clients, content := []*s3Client{newS3Client(gateways[0], 16), newS3Client(gateways[1], 16)}, make([]byte, 1024)
	before, err1 := postgresCounter(repeats, gateways...)
	err2 := clients[0].each(puts, func(i int) error { return clients[i%2].put(fmt.Sprintf("both/%08d", i), content) })
	after, err3 := postgresCounter(repeats, gateways...)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	b.atMost("transactions repeated, two gateways in one bucket", 100*(after-before)/puts, 1, "%")
	return nil
}
