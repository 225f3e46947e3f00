package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// selectors are the flags that choose the data on which a tool works.
var selectors = []string{"bucket", "collection", "include", "keys", "path", "skipStores", "user", "volumeId"}

// givenFlags has the last value of each flag on a command line.
type givenFlags map[*pflag.Flag]string

// add notes the value of a flag. The last value counts, because scripts and units append flags to override earlier flags.
// A repeated list or selector gets a note, because its user may expect that both values count.
func (g givenFlags) add(command *cobra.Command, flag *pflag.Flag, value string) {
	before, repeated := g[flag]
	g[flag] = value
	if !repeated || before == value || flag.Value.Type() == "list" { // the shell adds up its own lists
		return
	}
	var advice string
	switch valueName, _ := pflag.UnquoteUsage(flag); {
	case valueName == "list" && flag.Name != "master": // a second -master is the usual way to redirect a script
		advice = "give it once, with commas between the values"
	case !IsServerCommand(command.Name()) && slices.Contains(selectors, flag.Name):
		advice = "run the command once for each value"
	default:
		return
	}
	fmt.Fprintf(command.ErrOrStderr(), "%s: only the last -%s counts: %s\n", command.CommandPath(), flag.Name, advice)
}
