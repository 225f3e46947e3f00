package address

import (
	"context"
	"errors"
	"testing"
)

func TestFind(t *testing.T) {
	lookup := func(_ context.Context, host string) ([]string, error) {
		ips := map[string][]string{"localhost": {"127.0.0.1", "::1"}, "store-1": {"198.51.100.1"}, "alias": {"198.51.100.1"}}[host]
		if ips == nil {
			return nil, errors.New("no such host")
		}
		return ips, nil
	}
	known := []string{"127.0.0.1:8080", "127.0.0.1:8081", "store-1:8080", "198.51.100.2:8080", "[::1]:8083", "gone:8080", "nonsense"}
	for typed, want := range map[string]string{
		"127.0.0.1:8081":          "127.0.0.1:8081",
		"localhost:8080":          "127.0.0.1:8080",
		"localhost:8081":          "127.0.0.1:8081",
		"localhost:8083":          "[::1]:8083",
		"[0:0:0:0:0:0:0:1]:8083":  "[::1]:8083",
		"[::ffff:127.0.0.1]:8081": "127.0.0.1:8081",
		"198.51.100.1:8080":       "store-1:8080",
		"Store-1:8080":            "store-1:8080",
		"alias:8080":              "store-1:8080",
		"gone:8080":               "gone:8080",
		"GONE:8080":               "gone:8080",
		"nonsense":                "nonsense",
		"localhost:8082":          "",
		"198.51.100.1:8081":       "",
		"other:8080":              "",
		"localhost":               "",
		"":                        "",
	} {
		got, ok := Find(context.Background(), lookup, typed, known)
		if want != "" && (got != want || !ok) || want == "" && (got != typed || ok) {
			t.Errorf("%q is %q, %t; want %q", typed, got, ok, want)
		}
	}
}
