package field

import (
	"strings"
	"testing"
)

func TestEveryByte(t *testing.T) {
	for c := range 256 {
		text := "a" + string([]byte{byte(c)}) + "b"
		if want := c > ' ' && c < 0x7f && !strings.ContainsRune(`"(),/:;<=>?@[\]{}`, rune(c)); ValidName(text) != want {
			t.Errorf("ValidName(%q) is not %v", text, want)
		}
		if want := c == '\t' || c >= ' ' && c != 0x7f; ValidValue(text) != want {
			t.Errorf("ValidValue(%q) is not %v", text, want)
		}
	}
	if Valid("", "x") || Valid("x", "\n") || !Valid("x", "") {
		t.Error("a name may not be empty, and a value may")
	}
}
