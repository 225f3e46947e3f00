package address

import (
	"strings"
	"testing"
)

var publicForms = map[string]string{ // the beginning of a URL, or "" for an error
	"files.example.com": "http://files.example.com", "a:80/": "http://a:80", "[::1]:8080": "http://[::1]:8080", "[::1]/a": "http://[::1]/a",
	"HTTPS://a/weed01": "https://a/weed01", "a_b:1/c/.d/": "http://a_b:1/c/.d",
	"": "", "8080": "", ":8080": "", "a:": "", "a:0": "", "a:65536": "", "::1": "", "[a]": "", "ftp://a": "", "http://": "", "http:/a": "",
	"u:p@a": "", "a,b": "", "a/b?c": "", "a/b#lost": "", "a//b": "", "a/../b": "", "a/b c": "", "a\n": "", strings.Repeat("a", 251): "",
}

func TestParsePublic(t *testing.T) {
	for text, want := range publicForms {
		p, err := ParsePublic(text)
		if got := Base("http://", p.String()); (err != nil) != (want == "") || err == nil && got != want {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
}

func FuzzParsePublic(f *testing.F) {
	for text := range publicForms {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := ParsePublic(text); err == nil {
			if again, err := ParsePublic(p.String()); err != nil || again != p || strings.ContainsAny(p.String(), " \r\n?#@") {
				t.Errorf("%q becomes %q, and then %q: %v", text, p, again, err)
			}
		}
	})
}
