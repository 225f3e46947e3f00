package access

import "strings"

// The id of an identity is its name, until that name is used a second time. Then the id has a suffix, as in alice~k3f7qa. The suffix
// of a web identity follows the name of its provider, as in corp~k3f7qa:alice.
const (
	// SuffixMark precedes the suffix of an id. The name of a user or a provider never has it.
	SuffixMark = "~"
	// SuffixBytes is the length of a suffix, which has the letters a to z and the digits 2 to 7.
	SuffixBytes = 6
)

func isSuffix(text string) bool {
	return len(text) == SuffixBytes && !strings.ContainsFunc(text, func(r rune) bool { return (r < 'a' || r > 'z') && (r < '2' || r > '7') })
}

// NameOf returns the name that an id was made from.
func NameOf(id string) string {
	for _, end := range [...]int{strings.IndexByte(id, ':'), len(id)} {
		if at := end - SuffixBytes - 1; at > 0 && id[at] == SuffixMark[0] && isSuffix(id[at+1:end]) {
			return id[:at] + id[end:]
		}
	}
	return id
}

// hasPredecessor reports whether another identity has had the name before.
func (i *Identity) hasPredecessor() bool {
	return i.Account != i.Name && NameOf(i.Account) == i.Name
}

// first returns the identity with the id that the first holder of its name had.
func (i *Identity) first() *Identity { return &Identity{Name: i.Name, Account: i.Name} }

// withoutSuffixes replaces each id that a holder of the identity's name may have had by that name. The identity has a predecessor.
func (i *Identity) withoutSuffixes(text string) string {
	at := 0
	for at < len(i.Name) && i.Name[at] == i.Account[at] {
		at++
	}
	stem := i.Name[:at]
	parts := strings.Split(text, stem+SuffixMark)
	for n := 1; n < len(parts); n++ {
		if part := parts[n]; len(part) >= SuffixBytes && isSuffix(part[:SuffixBytes]) {
			parts[n] = part[SuffixBytes:]
		} else {
			parts[n] = SuffixMark + part
		}
	}
	return strings.Join(parts, stem)
}
