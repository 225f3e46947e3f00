package settings

import (
	"fmt"
	"strings"
	"testing"
)

var files = map[string]string{
	"ip = 'a'\n\"ip.bind\" = 'b'\n\n[volume]\nmax = [\n7,\n3]\nread.redirect = false\nx = 0.5": "f:1 ip=a f:2 ip.bind=b f:5 volume.max=7,3 f:8 volume.read.redirect=false f:9 volume.x=0.5 ",
	"a = 1\ntls = {cert = 'c', key = 'k'}":                                                     "f:1 a=1 f:2 tls.cert=c f:2 tls.key=k ",
	"\"s3.port\" = 1\n[s3]\nport = 2":                                                          `f:3: "s3.port" is also set in line 1`,
	"ip = 'a'\nip.bind = 'b'":                                                                  `quote it ("ip.bind" = ...)`,
	"ip.bind = 'b'\nip = 'a'":                                                                  "f:2: invalid TOML: ip is set, and also begins the key ip.bind",
	"disks.sameDevice = true\ndisks = ['a']":                                                   "f:2: invalid TOML: disks is set, and also begins the key disks.sameDevice",
	"[filer.postgres]\npasswordFile = 'f'\n[filer]\npostgres = 'u'":                            "give it no section of its own",
	"tls.cert = 'c'\ntls = {key = 'k'}":                                                        "invalid TOML: ",
	"[filer.redis]\nserver = 'r'\n[filer]\nport = 1":                                           "f:2 filer.redis.server=r f:4 filer.port=1 ",
	"s3 = true\n[s3]\nport = 1":                                                                "write enabled = true",
	"\nip = 10.0.0.1":                                                                          "f:2: invalid TOML: ",
	"\n\ndefaultReplication = 001":                                                             "replication codes in quotes",
	"[redis]\npassword = hunter":                                                               `f:2: invalid TOML: write key = "value"`,
	"\nday = 2026-01-01":                                                                       `f:2: "day" needs a string`,
	"[[volume]]\nport = 1":                                                                     `f:1: "volume" needs a string`,
}

func TestParseFile(t *testing.T) {
	for text, want := range files {
		f, err := parseFile("f", text)
		var got strings.Builder
		for _, e := range f {
			fmt.Fprintf(&got, "%s %s=%s ", e.source, e.key, e.value)
		}
		if err != nil {
			got.WriteString(err.Error())
		}
		if !strings.Contains(got.String(), want) {
			t.Errorf("%q: %q, want %q", text, &got, want)
		}
	}
}

func FuzzParseFile(f *testing.F) {
	for text := range files {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := parseFile("f", text); err != nil && !strings.HasPrefix(err.Error(), "f:") {
			t.Errorf("%q: the error does not name the file: %v", text, err)
		}
	})
}
