//go:build integration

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
