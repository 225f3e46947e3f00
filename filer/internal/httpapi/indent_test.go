package httpapi

import (
	"bufio"
	"bytes"
	"encoding/json"
	"testing"
)

func FuzzIndent(f *testing.F) {
	for _, text := range []string{`{}`, `[]`, `[{},[],"\\\"{",null,-1.5e3]`, `{"a":{"b":[1,2]},"c":""}`, `"x"`, `[[[[]]]]`} {
		f.Add(text, 3)
	}
	f.Fuzz(func(t *testing.T, text string, cut int) {
		var plain, want bytes.Buffer
		if json.Compact(&plain, []byte(text)) != nil || json.Indent(&want, plain.Bytes(), "", "  ") != nil {
			return
		}
		var got bytes.Buffer
		out := bufio.NewWriter(&got)
		i := &indenter{out: out}
		cut = max(0, min(cut, plain.Len()))
		_, _ = i.Write(plain.Bytes()[:cut])
		_, _ = i.Write(plain.Bytes()[cut:])
		_ = out.Flush()
		if got.String() != want.String() {
			t.Errorf("%q, want %q", got.String(), want.String())
		}
	})
}
