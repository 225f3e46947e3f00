package store

import "strings"

// A name is kept as one string, in the order of names: the key, the end of the key, and the ID. The end is a NUL and
// 1; a NUL in the key is a NUL and 255. So no name begins with another one's key unless the key does.
const (
	keyEnd = "\x00\x01"
	nul    = "\x00\xff"
)

// Text returns a name as one string, in whose order names are.
func (n Name) Text() string { return PrefixText(n.Key) + keyEnd + n.ID }

// ParseName is the inverse of Name.Text; ok is false for any other text.
func ParseName(text string) (n Name, ok bool) {
	for at := 0; ; {
		i := strings.IndexByte(text[at:], 0)
		if i < 0 || at+i+1 == len(text) {
			return Name{}, false
		}
		at += i + 2
		switch text[at-1] {
		case keyEnd[1]:
			key := text[:at-2]
			if strings.IndexByte(key, 0) >= 0 {
				key = strings.ReplaceAll(key, nul, "\x00")
			}
			return Name{Key: key, ID: text[at:]}, true
		case nul[1]:
		default:
			return Name{}, false
		}
	}
}

// PrefixText returns what the texts of all names begin with whose keys have a prefix, and no others.
func PrefixText(prefix string) string {
	if strings.IndexByte(prefix, 0) < 0 {
		return prefix
	}
	return strings.ReplaceAll(prefix, "\x00", nul)
}

// Behind returns the least string that is behind all that have a prefix; "" if there is none.
func Behind(prefix string) string {
	last := len(prefix) - 1
	for last >= 0 && prefix[last] == 0xff {
		last--
	}
	if last < 0 {
		return ""
	}
	return prefix[:last] + string([]byte{prefix[last] + 1})
}

// CommonPrefix returns what a key has in common with others: all up to and with the first delimiter behind a prefix
// that it has. ok is false if there is no delimiter.
func CommonPrefix(key, prefix, delimiter string) (common string, ok bool) {
	if delimiter == "" {
		return "", false
	}
	i := strings.Index(key[len(prefix):], delimiter)
	if i < 0 {
		return "", false
	}
	return key[:len(prefix)+i+len(delimiter)], true
}
