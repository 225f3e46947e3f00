package plaintext

import (
	"strings"
	"testing"
)

func TestShorten(t *testing.T) {
	for message, want := range map[string]string{
		"It fits.": "It fits.",
		"The disk has failed. So, replace it now.":           "The disk has failed. …",
		"the disk has failed: replace it as soon as you can": "the disk has failed …",
		"one two three four five seventeen":                  "one two three four five …",
		"x" + strings.Repeat("ä", 20):                        "x" + strings.Repeat("ä", 12) + " …",
	} {
		if got := Shorten(message, 30); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
