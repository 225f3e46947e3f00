package cli

import (
	"fmt"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"slices"
)

// selectors are the flags that choose the data on which a tool works. A user who repeats one expects both values to count.
var selectors = []string{"bucket", "collection", "include", "keys", "path", "skipStores", "user", "volumeId"}

// givenFlags has the last value of each flag on a command line.
type givenFlags map[*pflag.Flag]string

// add refuses a second value for a selector. For other flags the last value counts, because scripts and units append flags to override
// earlier flags. A list then gets a note, because its user may expect that the lists add up.
func (g givenFlags) add(command *cobra.Command, flag *pflag.Flag, value string) error {
	before, repeated := g[flag]
	g[flag] = value
	if !repeated || before == value || flag.Value.Type() == "list" { // the shell adds up its own lists
		return nil
	}
	valueName, _ := pflag.UnquoteUsage(flag)
	switch selects := !IsServerCommand(command.Name()) && slices.Contains(selectors, flag.Name); {
	case selects && valueName == "list":
		return UsageErrorf("-%s is given twice: give it once, with commas between the values", flag.Name)
	case selects:
		return UsageErrorf("-%s is given twice, and takes one value: run the command once for each value", flag.Name)
	case valueName == "list" && flag.Name != "master": // a second -master is the usual way to redirect a script
		fmt.Fprintf(command.ErrOrStderr(), "%s: only the last -%s counts: for several values, put commas between them\n",
			command.CommandPath(), flag.Name)
	}
	return nil
}
