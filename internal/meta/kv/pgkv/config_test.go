package pgkv

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"weed/internal/test/pgtest"
	"weed/internal/test/testcert"
)

func TestParseConfig(t *testing.T) {
	t.Setenv("PGDATABASE", "fromenv")
	const invalid = "the connection string or a PG variable is not valid"
	for text, want := range map[string]string{
		"postgres://weed:hunter2@db1,db2:5433/names":               "database names of PostgreSQL at db1:5432,db2:5433",
		"postgres://db/?password=hunter2&search_path=s&user=a%40b": "schema s in database fromenv of PostgreSQL at db:5432",
		"host=db password='hunter2 @'":                             "database fromenv of PostgreSQL at db:5432",
		"postgres://weed:hunter2@db:port/names":                    invalid,
		"postgres://weed:123/hunter2@db/names":                     invalid,
		"postgres://weed:1@hunter2@db/names":                       invalid,
		"host=db password = 'hunter2":                              invalid,
		"postgres://db?gssencmode=require":                         "this value of gssencmode is not supported",
		"host=db sslcrl=hunter2":                                   "this value of sslcrl is not supported",
		"host=db keepalives_idle=hunter2":                          "keepalives_idle must be a number",
		"host=db ssl_min_protocol_version=hunter2":                 "ssl_min_protocol_version and",
		"host=db hostaddr=hunter2":                                 "hostaddr must be",
		"host=a,b hostaddr=127.0.0.1":                              "hostaddr needs one address for each host",
		"postgres://db?sslmode=hunter2":                            invalid,
		"postgres://db?sslmode=verify-full&sslrootcert=nowhere":    "open nowhere: no such file",
	} {
		cfg, err := ParseConfig(text, "")
		got := fmt.Sprint(err)
		if err == nil {
			got = cfg.String()
		}
		if !strings.HasPrefix(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

// FuzzParseConfig puts a password into a URL as people do, without encoding it.
func FuzzParseConfig(f *testing.F) {
	for _, start := range []string{"", "a@", "1/", "1#", "1?", "%", "1,", "a@b/", "a@b?c=", "1/a?b="} {
		f.Add(start)
	}
	f.Fuzz(func(t *testing.T, start string) {
		cfg, err := ParseConfig("postgres://weed:"+start+"hunter2@db/names", "")
		if err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Error(err)
		}
		if err == nil && !strings.Contains(cfg.pool.ConnConfig.Password, "hunter2") {
			t.Errorf("the password has become another part of the URL: %s", cfg)
		}
	})
}

func TestLogin(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "fsync=off")
	cert, err1 := testcert.Write(t.TempDir())
	stranger, err2 := testcert.Write(t.TempDir())
	must(t, err1)
	must(t, err2)
	pem, err := os.ReadFile(cert.Both)
	must(t, err)
	server.Kill()
	file := server.File("server.pem", pem)
	server.Restart("ssl=on", "ssl_cert_file="+file, "ssl_key_file="+file)
	for _, c := range []struct{ authority, password, want string }{
		{cert.CertFile, pgtest.Password, "<nil>"},
		{cert.CertFile, "hunter2", "password authentication failed"},
		{stranger.CertFile, pgtest.Password, "certificate"},
	} {
		cfg, err := ParseConfig("postgres://weed:old@"+server.Addr()+"/postgres?sslmode=verify-full&sslrootcert="+c.authority, c.password)
		must(t, err)
		e, err := Open(t.Context(), cfg)
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) || strings.Contains(got, c.password) {
			t.Errorf("%s, want %s", got, c.want)
		}
		if err == nil {
			must(t, e.Close())
		}
	}
}

func TestParametersOfLibpq(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "fsync=off")
	cert, err := testcert.Write(t.TempDir())
	must(t, err)
	pem, err := os.ReadFile(cert.Both)
	must(t, err)
	server.Kill()
	file := server.File("server.pem", pem)
	server.Restart("ssl=on", "ssl_cert_file="+file, "ssl_key_file="+file, "ssl_max_protocol_version=TLSv1.2")
	host, port, _ := net.SplitHostPort(server.Addr())
	login := fmt.Sprintf("user=weed dbname=postgres port=%s hostaddr=%s sslmode=require ", port, host)
	for text, want := range map[string]string{
		login + "keepalives=1 keepalives_idle=30 keepalives_interval=5 keepalives_count=3 gssencmode=disable":    "TLSv1.2 weed",
		login + "host=nowhere.invalid keepalives=0 fallback_application_name=x ssl_min_protocol_version=TLSv1.2": "TLSv1.2 x",
		"postgres://weed@/postgres?sslmode=require&port=" + port + "&hostaddr=" + host:                           "TLSv1.2 weed",
		login + "ssl_min_protocol_version=TLSv1.3":                                                               "protocol version",
	} {
		cfg, err := ParseConfig(text, pgtest.Password)
		must(t, err)
		var got string
		conn, err := pgx.ConnectConfig(t.Context(), cfg.pool.ConnConfig)
		if err == nil {
			must(t, conn.QueryRow(t.Context(), "SELECT version || ' ' || current_setting('application_name') FROM pg_stat_ssl WHERE pid = pg_backend_pid()").Scan(&got))
			must(t, conn.Close(t.Context()))
		}
		if got += fmt.Sprint(err); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestRefusedLoginIsTheWholeError(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "fsync=off") // without TLS, which the driver tries first
	cfg, err := ParseConfig("postgres://weed@"+server.Addr()+"/postgres", "hunter2")
	must(t, err)
	if _, err := Open(t.Context(), cfg); !strings.Contains(fmt.Sprint(err), "password authentication failed") || strings.Contains(fmt.Sprint(err), "TLS") {
		t.Error(err)
	}
}
