package pgkv

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	defaultConnections = 16
	connectTime        = 3 * time.Second // for each host
)

// Config says how to reach a database.
type Config struct {
	Log  *slog.Logger // for failures of the background work; may be nil
	pool *pgxpool.Config
}

// ParseConfig reads a connection string of libpq, which is a URL or a list of keyword=value. The PG variables of the environment
// supply what the string lacks. A password that is not empty replaces any other. No error quotes the string.
func ParseConfig(text, password string) (Config, error) {
	pool, err := pgxpool.ParseConfig(withHostOfAddress(text))
	if file := (*fs.PathError)(nil); errors.As(err, &file) {
		return Config{}, file
	}
	// A password with / or @ in it ends up in other parts of a URL, which messages do show.
	if err != nil || hasStrayAt(text) {
		return Config{}, errors.New("the connection string or a PG variable is not valid: give a URL like postgres://user@host:5432/database?sslmode=verify-full, " +
			"and percent-encode special characters, such as @ as %40")
	}
	conn := pool.ConnConfig
	if err := applyClientParams(&conn.Config); err != nil {
		return Config{}, err
	}
	conn.Password, conn.ConnectTimeout = cmp.Or(password, conn.Password), cmp.Or(conn.ConnectTimeout, connectTime)
	conn.RuntimeParams["application_name"] = cmp.Or(conn.RuntimeParams["application_name"], "weed")
	conn.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite // a standby may have stale rows
	conn.OnNotice = noteCanceledWait
	if !strings.Contains(text, "pool_max_conns") {
		pool.MaxConns = defaultConnections
	}
	pool.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false } // a session replaces a dead connection itself
	return Config{pool: pool}, nil
}

// hasStrayAt reports whether a URL has an @ that does not end its user and password.
func hasStrayAt(text string) bool {
	scheme, rest, _ := strings.Cut(text, "://")
	login, after, found := strings.Cut(rest, "@")
	return (scheme == "postgres" || scheme == "postgresql") && found && (strings.Contains(after, "@") || strings.ContainsAny(login, "/?#"))
}

// String names the database and its servers. It has no password.
func (c Config) String() string {
	conn := c.pool.ConnConfig
	var hosts []string
	for _, server := range serversOf(&conn.Config) {
		hosts = append(hosts, net.JoinHostPort(server.Host, strconv.Itoa(int(server.Port))))
	}
	name := "database " + cmp.Or(conn.Database, conn.User)
	if path := conn.RuntimeParams["search_path"]; path != "" {
		name = "schema " + path + " in " + name
	}
	return fmt.Sprintf("%s of PostgreSQL at %s", name, strings.Join(slices.Compact(hosts), ","))
}

// ClientCertificates returns the chain of sslcert, which is empty without that parameter.
func (c Config) ClientCertificates() (chain []*x509.Certificate) {
	for _, server := range serversOf(&c.pool.ConnConfig.Config) {
		if server.TLSConfig != nil && len(server.TLSConfig.Certificates) > 0 {
			chain, _ = x509.ParseCertificates(slices.Concat(server.TLSConfig.Certificates[0].Certificate...)) // the server refuses a malformed chain
		}
	}
	return chain
}

// forPool returns the pool's settings for the server or pooler that a connection has reached.
func (c Config) forPool(ctx context.Context, conn *pgx.Conn) (*pgxpool.Config, error) {
	var pid uint32
	err := conn.QueryRow(ctx, "SELECT pg_backend_pid()", pgx.QueryExecModeExec).Scan(&pid)
	pool := c.pool.Copy()
	// A pooler invents the process id that it reports at login. Prepared statements may not survive a transaction there.
	if pid != conn.PgConn().PID() && !strings.Contains(pool.ConnString(), "default_query_exec_mode") {
		pool.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	}
	return pool, err
}
