package clusterid

import (
	"strings"
	"testing"
)

func TestLineOutlivesRecoveries(t *testing.T) {
	id := New()
	line := id.Line()
	if id.Next().Line() != line || LineOf(line.Cluster().String()) != line || line.String() != id.String()[:16] {
		t.Errorf("the cluster %v has the line %v", id, line)
	}
	if !line.Differs(New().Line()) || line.Differs(line) || line.Differs(0) || Line(0).Differs(line) {
		t.Error("only two lines that are known can differ")
	}
}

func FuzzParseLine(f *testing.F) {
	for _, text := range []string{"", "0123456789abcdef", "0123456789ABCDEF", "0000000000000000", "0123", "0123456789abcdeg", strings.Repeat("12", 17)} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		isValid := text == "" || len(text) == 16 && strings.Trim(text, "0123456789abcdefABCDEF") == "" && strings.Trim(text, "0") != ""
		if line, err := ParseLine([]byte(text)); (err == nil) != isValid || isValid && line.String() != strings.ToLower(text) {
			t.Errorf("%q gives %v, %v", text, line, err)
		}
	})
}
