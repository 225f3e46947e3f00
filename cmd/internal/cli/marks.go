package cli

import (
	"cmp"
	"strings"

	"github.com/spf13/pflag"
)

// A Mark is a property of a flag.
type Mark string

const (
	// Confirms marks a flag that confirms a dangerous step. Only the command line may give it.
	Confirms Mark = "confirms"
	// Connects marks a flag that names the store of an everyday command. The help lists it only with -all.
	Connects Mark = "connects"
	// Secret marks a flag whose value is never printed.
	Secret Mark = "secret"
	// Spelled marks a flag that a release spelled differently. The mark's value has all names, with blanks between them. The help lists
	// only the flag's own name. If the environment or a file has several of the names, the first one counts.
	Spelled Mark = "spelled"
	// YieldsTo marks a flag whose own code reads the environment variable that the mark's value names. That variable wins over the file.
	YieldsTo Mark = "yieldsTo"
)

// Set marks a flag that exists.
func (m Mark) Set(flags *pflag.FlagSet, name, value string) {
	if err := flags.SetAnnotation(name, string(m), []string{value}); err != nil {
		panic(err)
	}
}

// On reports whether a flag has the mark.
func (m Mark) On(flag *pflag.Flag) bool { return flag.Annotations[string(m)] != nil }

// Value returns the value of the mark on a flag, or "".
func (m Mark) Value(flag *pflag.Flag) string {
	if !m.On(flag) {
		return ""
	}
	return flag.Annotations[string(m)][0]
}

// Spellings returns all names of a flag.
func Spellings(flag *pflag.Flag) []string {
	return strings.Fields(cmp.Or(Spelled.Value(flag), flag.Name))
}
