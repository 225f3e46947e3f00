package blobapi

import (
	"strings"
	"testing"
)

// A head is found wherever it lies, also across the pieces that are read.
func TestFindMembers(t *testing.T) {
	head := "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03"
	for at := range 25 {
		text := head + strings.Repeat("\x1f\x8b\x08", 10)[:at] + head
		if !hasMemberHead([]byte(text[memberHeadBytes:])) {
			t.Errorf("not found at %d", at)
		}
	}
	for _, none := range []string{"", head[:9], "\x1f\x8b\x08\x20\x00\x00\x00\x00\x00\x03", "\x1f\x8b\x08\x00\x00\x00\x00\x00\x01\x03"} {
		if hasMemberHead([]byte(none)) {
			t.Errorf("found in %q", none)
		}
	}
}
