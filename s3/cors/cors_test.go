package cors

import (
	"errors"
	"strings"
	"testing"

	"weed/s3/s3err"
)

var rules = []Rule{
	{Origins: []string{"https://app.example.com", "https://*.test"}, Methods: []string{"PUT", "GET"}, Headers: []string{"Content-Type", "x-amz-*"},
		Expose: []string{"ETag"}, MaxAgeSeconds: 600},
	{Origins: []string{"*"}, Methods: []string{"GET"}},
}

func text(fields []Field) string {
	var sb strings.Builder
	for _, f := range fields {
		if f.Name != "Vary" {
			sb.WriteString(strings.TrimPrefix(f.Name, "Access-Control-") + "=" + f.Value + ";")
		}
	}
	return sb.String()
}

func TestPreflight(t *testing.T) {
	const first = "Allow-Credentials=true;Allow-Methods=PUT, GET;Expose-Headers=ETag;"
	for _, c := range []struct {
		origin, method, headers, want string
		err                           error
	}{
		{"https://app.example.com", "PUT", "Content-Type, X-Amz-Date", "Allow-Origin=https://app.example.com;" + first + "Allow-Headers=content-type, x-amz-date;Max-Age=600;", nil},
		{"https://a.b.test", "PUT", "", "Allow-Origin=https://a.b.test;" + first + "Max-Age=600;", nil},
		{"https://.test", "GET", "", "Allow-Origin=https://.test;" + first + "Max-Age=600;", nil},
		{"https://app.example.com", "GET", "Authorization", "", s3err.AccessForbidden},
		{"https://evil.example.com", "GET", "", "Allow-Origin=*;Allow-Methods=GET;", nil},
		{"https://evil.example.com", "PUT", "", "", s3err.AccessForbidden},
		{"https://app.example.com", "PATCH", "", "", s3err.BadRequest},
		{"https://app.example.com", "get", "", "", s3err.BadRequest},
		{"https://app.example.com", "GET", "Content-Type, X(Y)", "", s3err.BadRequest},
		{"", "GET", "", "", s3err.BadRequest},
		{"https://app.example.com", "", "", "", s3err.BadRequest},
	} {
		got, err := Preflight(rules, c.origin, c.method, c.headers)
		if !errors.Is(err, c.err) || text(got) != c.want {
			t.Errorf("%s %s %s: %s %v", c.origin, c.method, c.headers, text(got), err)
		}
	}
}

func TestAnswer(t *testing.T) {
	for _, c := range [][3]string{
		{"https://app.example.com", "PUT", "Allow-Origin=https://app.example.com;Allow-Credentials=true;Allow-Methods=PUT, GET;Expose-Headers=ETag;"},
		{"https://else", "GET", "Allow-Origin=*;Allow-Methods=GET;"},
		{"https://else", "PUT", ""},
		{"", "GET", ""},
	} {
		if got := text(Answer(rules, c[0], c[1])); got != c[2] {
			t.Errorf("%s %s: %s", c[0], c[1], got)
		}
	}
}

func TestCheck(t *testing.T) {
	if err := Check(rules); err != nil {
		t.Error(err)
	}
	good := []string{"GET"}
	any := []string{"*"}
	for name, r := range map[string][]Rule{
		"none": nil, "too many": make([]Rule, MaxRules+1), "no origin": {{Methods: good}}, "no method": {{Origins: any}},
		"a method": {{Origins: any, Methods: []string{"PATCH"}}}, "two stars": {{Origins: []string{"*.*"}, Methods: good}},
		"two stars in a header": {{Origins: any, Methods: good, Headers: []string{"x-*-*"}}},
		"a space in a header":   {{Origins: any, Methods: good, Headers: []string{"x y"}}},
		"a star exposed":        {{Origins: any, Methods: good, Expose: any}},
		"a line exposed":        {{Origins: any, Methods: good, Expose: []string{"a\r\nb"}}},
		"a bracket exposed":     {{Origins: any, Methods: good, Expose: []string{"x(y)"}}},
	} {
		if Check(r) == nil {
			t.Errorf("%s is taken", name)
		}
	}
}
