package cmd

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
	"weed/cmd/internal/settings"
)

func newConfig() *cobra.Command {
	return &cobra.Command{
		Use:   "config [server|master|volume|filer|s3] [its flags]",
		Short: "Show the settings that a server would start with, and their sources.",
		Long: "Show the settings that a server would start with: each value, its source, and its environment variable. The default command is " +
			"server. Flags win over variables, and variables win over the file of -configFile. Secrets are hidden. Nothing is started or changed.",
		Example: "weed config -configFile=weed.toml\n" +
			"weed config volume -port=8081",
		DisableFlagParsing: true, // the flags are those of the server
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.ContainsFunc(args, func(arg string) bool { return arg == "-h" || arg == "-help" || arg == "--help" }) {
				return cli.WriteHelp(cmd.OutOrStdout(), cmd, false)
			}
			if !slices.ContainsFunc(args, cli.IsServerCommand) && (len(args) == 0 || strings.HasPrefix(args[0], "-")) {
				args = append([]string{"server"}, args...)
			}
			root := newRoot()
			root.SetErr(cmd.ErrOrStderr())
			server, args, err := cli.Normalise(root, args)
			if err != nil {
				return err
			}
			if !cli.IsServerCommand(server.Name()) {
				return cli.UsageErrorf("only servers have settings: name one of %s", strings.Join(cli.ServerCommands, ", "))
			}
			if err := server.ParseFlags(args); err != nil {
				return cli.FlagError(err)
			}
			if err := cli.NoArgs(server, server.Flags().Args()[1:]); err != nil {
				return err
			}
			s, err := settings.Apply(server, settings.Process{Environment: os.Environ()})
			if err != nil {
				return err
			}
			if server.PreRun != nil { // defaults that depend on other settings
				server.PreRun(server, nil)
			}
			for _, warning := range s.Warnings {
				fmt.Fprintf(cmd.ErrOrStderr(), "%s: %s\n", cmd.CommandPath(), warning)
			}
			_, err = cmd.OutOrStdout().Write(settingsTable(s))
			return err
		},
	}
}

// settingsTable lists what was set, and then the defaults.
func settingsTable(s *settings.Settings) []byte {
	var given, defaults []string
	secrets := slices.Concat(node.KeyVariables[0][:], node.KeyVariables[1][:])
	for _, setting := range s.All {
		flag, variable := setting.Flag, setting.Variable
		value := flag.Value.String()
		if value != "" && cli.Secret.On(flag) || strings.Contains(value, "weed-secret-1-") {
			value = cli.Hidden
		} else if shown := cli.WithoutPassword(flag); shown != value {
			value = strconv.Quote(shown)
		} else if value == "" || cli.ForShell(value) != value {
			value = strconv.Quote(value)
		}
		if cli.Confirms.On(flag) {
			variable = "-"
		}
		row := fmt.Sprintf("%s\t%s\t%s\t%s\n", flag.Name, value, cmp.Or(setting.Source, "default"), variable)
		if setting.Source == "" {
			defaults = append(defaults, row)
		} else {
			given = append(given, row)
		}
		if other := cli.YieldsTo.Value(flag); other != "" && !slices.Contains(secrets, other) {
			secrets = append(secrets, other)
		}
	}
	var out bytes.Buffer
	for _, rows := range [][]string{given, defaults} {
		if len(rows) > 0 {
			table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
			fmt.Fprint(table, "SETTING\tVALUE\tSOURCE\tVARIABLE\n", strings.Join(rows, ""), "\n")
			_ = table.Flush() // a buffer takes everything
		}
	}
	for _, variable := range secrets {
		if os.Getenv(variable) != "" {
			fmt.Fprintf(&out, "%s is set %s\n", variable, cli.Hidden)
		}
	}
	if limit := node.MemoryLimit(); limit != 0 {
		fmt.Fprintf(&out, "The memory limit is %d MB.\n", limit>>20)
	}
	return append(bytes.TrimRight(out.Bytes(), "\n"), '\n')
}
