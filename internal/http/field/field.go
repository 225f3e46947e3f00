// Package field decides what may be the name and the value of an HTTP header (RFC 9110, section 5).
//
// Links, forms and imports can carry any bytes. Text from them is checked here before it is stored as a header, and again before
// it goes into a response, since stores hold what earlier releases and other programs wrote.
package field

import "strings"

// ValidName reports whether name is a token: ASCII letters, digits and some punctuation, without spaces.
func ValidName(name string) bool {
	for i := range len(name) {
		if c := name[i]; (c|0x20 < 'a' || c|0x20 > 'z') && (c < '0' || c > '9') && strings.IndexByte("-_.!#$%&'*+^`|~", c) < 0 {
			return false
		}
	}
	return name != ""
}

// ValidValue reports whether value has no control character but the tab.
func ValidValue(value string) bool {
	for i := range len(value) {
		if c := value[i]; c < ' ' && c != '\t' || c == 0x7f {
			return false
		}
	}
	return true
}

// Valid reports whether both the name and the value are valid.
func Valid(name, value string) bool { return ValidName(name) && ValidValue(value) }

// Rule says what is valid, for error messages.
const Rule = "a name has only ASCII letters, digits and !#$%&'*+-.^_`|~, and a value has no control characters"
