package httpx

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"
)

func forwardedBy(lines string) Client {
	var h fasthttp.RequestHeader
	for line := range strings.SplitSeq(lines, "|") {
		name, value, _ := strings.Cut(line, ": ")
		h.Add("X-Forwarded-"+name, value)
	}
	return forwarded(Client{Addr: netip.MustParseAddr("10.0.0.1")}, &h, Networks{netip.MustParsePrefix("10.0.0.0/8")})
}

func TestForwarded(t *testing.T) {
	for lines, want := range map[string]string{
		"Port: 1":                                        "{10.0.0.1 false  }",
		"For: 192.0.2.1":                                 "{192.0.2.1 false  }",
		"For: 10.9.9.9, 192.0.2.1, 10.0.0.2":             "{192.0.2.1 false  }",
		"For: 198.51.100.1|For: 192.0.2.1:4711":          "{192.0.2.1 false  }",
		"For: [2001:db8::1]:80, ::ffff:10.0.0.2":         "{2001:db8::1 false  }",
		"For: 10.0.0.3, 10.0.0.2":                        "{10.0.0.3 false  }",
		"For: 192.0.2.1, unknown":                        "{invalid IP false  }",
		"Proto: HTTPS|Host: a.example:8443|Prefix: /s3/": "{10.0.0.1 true a.example:8443 /s3}",
		"For: 192.0.2.1|Proto: https, http":              "{192.0.2.1 false  }",
		"For: 192.0.2.1, 10.0.0.2|Proto: https, http":    "{192.0.2.1 true  }",
		"Host: a.example/x|Prefix: //evil.example":       "{10.0.0.1 false  /evil.example}",
		`Prefix: /\evil.example`:                         "{10.0.0.1 false  }",
	} {
		if got := fmt.Sprint(forwardedBy(lines)); got != want {
			t.Errorf("%s: %s, want %s", lines, got, want)
		}
	}
}

func FuzzForwarded(f *testing.F) {
	f.Add("For: 192.0.2.1, [::1]:80|Proto: https, http|Host: a|Prefix: /s3")
	f.Fuzz(func(t *testing.T, lines string) {
		if c := forwardedBy(lines); strings.HasPrefix(c.Prefix, "//") || strings.ContainsAny(c.Host+c.Prefix, "\r\n\\\"<? ") {
			t.Errorf("%+v", c)
		}
	})
}
