package pgkv

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

// A product is a database that speaks the protocol of PostgreSQL.
type product string

const (
	postgreSQL  product = "PostgreSQL"
	cockroachDB product = "CockroachDB"
	yugabyteDB  product = "YugabyteDB"
)

// productOf reads the result of the SQL function version.
func productOf(version string) product {
	switch {
	case strings.HasPrefix(version, "CockroachDB"):
		return cockroachDB
	case strings.Contains(version, "-YB-"): // as in "PostgreSQL 15.2-YB-2.25.0.0-b0 on x86_64-pc-linux-gnu"
		return yugabyteDB
	}
	return postgreSQL
}

// unsupported explains why the engine is unsafe on a product. It returns "" for PostgreSQL.
func (p product) unsupported() string {
	if p == postgreSQL {
		return ""
	}
	return fmt.Sprintf("%s is not supported: its locks and sequences differ from those of PostgreSQL, so concurrent changes may be lost", p)
}

// checkProduct identifies the database, and refuses to create a store in an unsupported one. An existing store still opens, so that its
// metadata can be moved.
func checkProduct(ctx context.Context, conn *pgx.Conn) (product, error) {
	var version string
	var exists bool
	if err := conn.QueryRow(ctx, "SELECT version(), "+hasTables, pgx.QueryExecModeExec).Scan(&version, &exists); err != nil {
		return "", err
	}
	p := productOf(version)
	if p != postgreSQL && !exists {
		return "", fmt.Errorf("%s. Use PostgreSQL, or the embedded store", p.unsupported())
	}
	return p, nil
}
