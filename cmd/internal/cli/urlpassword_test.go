package cli

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestHidePassword(t *testing.T) {
	for _, form := range []string{"https://u:%@host", "s3://KEY:%@bucket/a", "redis://:%@host:6379/0", "//u:%@host", "u:%@host:8500", ":%@[::1]:6379", "a:1,u:%@b:2",
		"a:1,http://u:%@b:2", "https://host/?x=1&password=%", "host:6379,password=%", "http://u:%@host?token=%"} {
		for _, password := range []string{"hunter", "hun/ter", "/hunter", "hun@ter", "hun:ter", "hun#t?er", "hun ter", "hun,ter", "hun\nter"} {
			if got := HidePassword(strings.ReplaceAll(form, "%", password)); strings.Contains(got, "hun") || strings.Contains(got, "ter") {
				t.Errorf("%s with %q: %s", form, password, got)
			}
		}
	}
	for value, want := range map[string]string{"https://u:pw@host/a": "https://u:(hidden)@host/a", "https://token@host": "https://(hidden)@host", "pw@host:6379": "(hidden)@host:6379"} {
		if got := HidePassword(value); got != want {
			t.Errorf("%s: %s", value, got)
		}
	}
	for _, value := range []string{"s3://bucket/a@b", "s3://bucket/12:00@b", "/mnt/sftp:me@host", "./a:b@c", "me@example.com", "[::1]:9333,b:9333", "/a?key=1",
		"s3.target.set -url=https://u:p@host hook"} {
		if got := HidePassword(value); got != value {
			t.Errorf("%s: %s", value, got)
		}
	}
}

func TestOnlyAddressesAreRefused(t *testing.T) {
	for usage, refused := range map[string]bool{"The server's `host:port`.": true, "Only keys with this `prefix`.": false} {
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.String("flag", "", usage)
		if err := flags.Parse([]string{"--flag=mail:al@example.com"}); err != nil {
			t.Fatal(err)
		}
		if err := RefusePasswords(flags); (err != nil) != refused {
			t.Errorf("%s %v", usage, err)
		}
	}
}
