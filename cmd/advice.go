package cmd

import (
	"cmp"
	"strings"

	"github.com/spf13/pflag"

	"weed/cmd/internal/local"
	"weed/cmd/internal/node"
	"weed/internal/text/spelling"
)

// defaultMaster is where weed shell and weed backup look without -master. They find the secret of a server there by themselves.
const defaultMaster = "127.0.0.1:9333"

// adviceStyle returns the flags with which advised commands reach the store that this command has reached. found is that store if it was
// found on this machine, and is zero otherwise.
func adviceStyle(flags *pflag.FlagSet, masters string, found *local.Store) spelling.Style {
	var given []string
	for _, name := range []string{"master", "secretFile", "secretOptional", "tls", "tls.ca", "tls.cert", "tls.key"} {
		if flags.Changed(name) {
			given = append(given, "-"+name+"="+spelling.Quote(flags.Lookup(name).Value.String()))
		}
	}
	var added []string
	// Only the everyday commands search the machine, and read the variable.
	if !flags.Changed("master") && masters != flags.Lookup("master").DefValue && found.Master != defaultMaster {
		added = append(added, "-master="+spelling.Quote(masters))
		if found.Secret != "" && !flags.Changed("secretFile") && !node.HasSecretVariable() {
			added = append(added, "-secretFile="+spelling.Quote(cmp.Or(found.SecretFile, "FILE")))
		}
	}
	return spelling.Style{EverydayFlags: strings.Join(given, " "), ToolFlags: strings.Join(append(added, given...), " ")}
}
