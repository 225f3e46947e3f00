package console

import (
	"fmt"
	"strings"
	"testing"

	"weed/internal/ops/gateway"
)

func TestShortenedListsSaySo(t *testing.T) {
	var j job
	fmt.Fprint(&j, strings.Repeat("x", maxOutputBytes))
	if j.warns() {
		t.Error("an output that fits has a warning")
	}
	fmt.Fprint(&j, "y")
	if !j.warns() || len(j.output) != maxOutputBytes || j.output[maxOutputBytes-1] != 'y' {
		t.Errorf("the output has %d bytes, and begins with %.60q", len(j.output), j.output)
	}
	if shown := firstFindings(make([]finding, maxFindings+2)); !strings.HasPrefix(shown[len(shown)-1].What, "2 more") {
		t.Errorf("the problems end with %+v", shown[len(shown)-1])
	}
	if f := bucketsField(&gateway.Buckets{List: make([]gateway.Bucket, 2000), Next: "last"}); !strings.Contains(f.Label, "first 2,000") {
		t.Errorf("the buckets have the label %q", f.Label)
	}
}
