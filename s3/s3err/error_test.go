package s3err

import (
	"encoding/xml"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"testing"
)

// TestTable: every constant has a row, and nothing else has.
func TestTable(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "codes.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	codes := 0
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || fmt.Sprint(spec.Type) != "Code" {
			return true
		}
		codes++
		name, _ := strconv.Unquote(spec.Values[0].(*ast.BasicLit).Value)
		if c := Code(name); c.Status() < 300 || c.Status() > 599 || c.Message() == "" {
			t.Errorf("%s has no status or message", name)
		}
		return true
	})
	if codes < 50 || codes != len(table) {
		t.Errorf("%d codes, %d rows", codes, len(table))
	}
}

func TestAnswer(t *testing.T) {
	for _, c := range []struct {
		err    error
		method string
		status int
		body   string
	}{
		{NoSuchKey, "GET", 404, `<Error><Code>NoSuchKey</Code><Message>The specified key does not exist.</Message><Resource>/b/a%20&amp;</Resource><RequestId>r1</RequestId></Error>`},
		{NoSuchKey, "HEAD", 404, ""},
		{NotModified, "GET", 304, ""},
		{fmt.Errorf("disk /dev/sda: %w", errors.New("gone")), "GET", 500, `<Error><Code>InternalError</Code><Message>We encountered an internal error, please try again.</Message><Resource>/b/a%20&amp;</Resource><RequestId>r1</RequestId></Error>`},
		{Code("Unheard"), "GET", 500, `<Error><Code>InternalError</Code><Message>We encountered an internal error, please try again.</Message><Resource>/b/a%20&amp;</Resource><RequestId>r1</RequestId></Error>`},
		{fmt.Errorf("x: %w", InvalidArgument.Because("no <%d>", 3).With("ArgumentName", "a\x00\nb")), "PUT", 400, "<Error><Code>InvalidArgument</Code><Message>no &lt;3&gt;</Message><ArgumentName>a\uFFFD\nb</ArgumentName><Resource>/b/a%20&amp;</Resource><RequestId>r1</RequestId></Error>"},
	} {
		status, body := Answer(c.err, c.method, "/b/a%20&", "r1")
		want := c.body
		if want != "" {
			want = xml.Header + want
			if err := xml.Unmarshal(body, new(struct{ XMLName xml.Name })); err != nil {
				t.Errorf("%v: %v", c.err, err)
			}
		}
		if status != c.status || string(body) != want {
			t.Errorf("%v: %d %s", c.err, status, body)
		}
	}
	if text := MalformedXML.For("no <%s>", "b").Error(); text != MalformedXML.Error()+" (no <b>)" {
		t.Error(text)
	}
	if err := error(NoSuchKey.With("Key", "k")); !errors.Is(err, NoSuchKey) || errors.Is(err, NoSuchBucket) {
		t.Error("the code of an Error is not found")
	}
}
