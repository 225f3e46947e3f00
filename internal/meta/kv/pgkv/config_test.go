package pgkv

import (
	"fmt"
	"strings"
	"testing"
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
