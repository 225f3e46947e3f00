package cmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/client"
	"weed/cmd/internal/cli"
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

// A missedStoreError is about a filer or a gateway at its default address, which was tried because no master has responded.
type missedStoreError struct{ error }

func (e missedStoreError) Unwrap() error { return e.error }

// withLocalStores adds the right command lines to the error of a tool that has missed its store at the default of -master. The tool does
// not go there by itself, because a script must never reach another store.
func withLocalStores(ctx context.Context, command *cobra.Command, typed []string, err error) error {
	missed := errors.Is(err, errDisplaced) || errors.As(err, new(*client.NoMasterError)) || errors.As(err, new(missedStoreError))
	if !missed || !slices.Contains([]string{"shell", "backup", "restore", "trace"}, command.Name()) || namesServer(command) {
		return err
	}
	stores, _ := local.All(ctx) // the first error counts
	for _, s := range stores {
		words := []string{"weed", cli.ShownLine(typed), "-master=" + spelling.Quote(s.Master)}
		if s.Secret != "" && !command.Flags().Changed("secretFile") && !node.HasSecretVariable() {
			words = append(words, "-secretFile="+spelling.Quote(cmp.Or(s.SecretFile, "FILE")))
		}
		err = fmt.Errorf("%w; for the store in %s, run: %s", err, s.Dirs, strings.Join(words, " "))
	}
	return err
}
