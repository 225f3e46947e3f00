package node

import (
	"strings"
	"testing"
)

func TestStoreURL(t *testing.T) {
	t.Setenv("WEED_REDIS_PASSWORD", "")
	for text, want := range map[string]string{
		"redis://db": "prefix weed: in database 0 of Redis at db:6379",
		"redis://me:s3cret@[::1]:7/3?keyPrefix=a%26":  "prefix a& in database 3 of Redis at [::1]:7",
		"cassandra://me:s3cret@a,b:9/names/?tls=true": "keyspace names of Cassandra at a:9042,b:9",
		"postgresql://me:s3cret@a,b/weed":             "database weed of PostgreSQL at a:5432,b:5432",
		"redis://me:s3cret/x@db":                      "the URL is malformed",
		"redis://me:s3cret?x@db":                      "the URL is malformed",
		"redis://me:s3cret%zz@db":                     "the URL is malformed",
		"redis://":                                    "the URL is malformed",
		"redis://db/one":                              "the value of database is malformed",
		"redis://db?colour=red":                       `"colour" is no parameter`,
		"redis://me@db":                               "needs a password",
		"mysql://me:s3cret@db":                        "give a directory, or a URL",
		"host=db password=s3cret":                     "give PostgreSQL as a URL",
		"host=db password = s3cret":                   "give PostgreSQL as a URL",
		"host=db user=weed":                           "give PostgreSQL as a URL",
		"./year=2026":                                 "year=2026",
		"postgres://me:s3cret%zz@db":                  "-from: the connection string",
		"group://":                                    "needs the list of -peers",
		"group://me:s3cret@a":                         "a group is group://HOST:PORT",
	} {
		u := StoreURL{Text: text, name: "from"}
		var got string
		if err := u.Check(&SecretFlag{}); err != nil {
			got = err.Error()
		} else {
			got = u.stores.enrollment("", "").Location
		}
		if !strings.Contains(got, want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func FuzzDatabaseFlags(f *testing.F) {
	f.Add("me:secret@a:1,b/2?tls=true")
	f.Fuzz(func(t *testing.T, text string) {
		if values, err := databaseFlags(text, "database"); err == nil && (values.Get("server") == "" || strings.Contains(values.Get("server"), "@")) {
			t.Errorf("the server is %q", values.Get("server"))
		}
	})
}
