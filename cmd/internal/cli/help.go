package cli

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpWidth is the column at which help text wraps.
const helpWidth = 96

// NewHelp returns the help command.
func NewHelp() *cobra.Command {
	var all bool
	command := &cobra.Command{
		Use:     "help [-all] [command]",
		Short:   "Show the description and the flags of a command.",
		Long:    "Show the description and the flags of a command. Without a command, list the everyday commands.",
		Example: "weed help bucket create\nweed help -all",
		RunE: func(cmd *cobra.Command, args []string) error {
			target := cmd.Root()
			for _, name := range args {
				sub := Subcommand(target, name)
				switch {
				case sub != nil:
					target = sub
				case target.HasSubCommands():
					return unknownCommand(target, name)
				default:
					return UsageErrorf("unexpected argument %q", name)
				}
			}
			return WriteHelp(cmd.OutOrStdout(), target, all)
		},
	}
	command.Flags().BoolVar(&all, "all", false, "Also show the commands and the flags that are rarely needed.")
	return command
}

// WriteHelp prints a command's page: what it does, an example, its flags with one dash. all adds what is rarely needed.
func WriteHelp(w io.Writer, cmd *cobra.Command, all bool) error {
	var page bytes.Buffer
	fmt.Fprintf(&page, "Usage: %s\n\n", usageLine(cmd))
	writeWrapped(&page, "", cmd.Long)
	if cmd.HasSubCommands() {
		writeCommands(&page, cmd, all)
	}
	if cmd.Example != "" {
		page.WriteString("\nExample:\n")
		for line := range strings.Lines(cmd.Example) {
			fmt.Fprintf(&page, "  %s\n", strings.TrimRight(line, "\n"))
		}
	}
	brief := !all && cmd.HasSubCommands()
	for _, s := range sectionsOf(cmd) {
		switch {
		case len(s.flags) == 0:
		case !all && Connects.On(s.flags[0]):
			brief = true
			fmt.Fprintf(&page, "\nOn the server's machine this command finds the store by itself. Elsewhere, give -master and\n"+
				"-secretFile. \"weed help -all%s\" shows all flags.\n", strings.TrimPrefix(cmd.CommandPath(), "weed"))
		default:
			fmt.Fprintf(&page, "\n%s:\n", s.title)
			writeFlags(&page, s.flags)
		}
	}
	if !brief {
		page.WriteString("\nLogging flags, before or after the command:\n")
		writeFlags(&page, flagsOf(cmd.Root().PersistentFlags()))
	}
	if cmd.HasSubCommands() {
		fmt.Fprintf(&page, "\n\"weed help%s command\" shows the flags of a command.\n", strings.TrimPrefix(cmd.CommandPath(), "weed"))
	}
	if !all && !cmd.HasParent() {
		page.WriteString("\"weed help -all\" lists all commands.\n")
	}
	_, err := w.Write(page.Bytes())
	return err
}

func usageLine(cmd *cobra.Command) string {
	if !cmd.HasParent() {
		return cmd.Use
	}
	return cmd.Parent().CommandPath() + " " + cmd.Use
}

func writeFlags(w io.Writer, flags []*pflag.Flag) {
	for _, flag := range flags {
		kind, text := pflag.UnquoteUsage(flag)
		fmt.Fprintf(w, "  -%s", flag.Name)
		if kind != "" {
			fmt.Fprintf(w, " %s", kind)
		}
		if flag.DefValue != "" && !(IsBool(flag) && flag.DefValue == "false") {
			fmt.Fprintf(w, "  (default %s)", flag.DefValue)
		}
		fmt.Fprintln(w)
		writeWrapped(w, "        ", text)
	}
}

// writeWrapped prints text in lines of at most helpWidth columns behind indent.
func writeWrapped(w io.Writer, indent, text string) {
	line := indent
	for _, word := range strings.Fields(text) {
		if len(line) > len(indent) && len(line)+1+len(word) > helpWidth {
			fmt.Fprintln(w, line)
			line = indent
		}
		if len(line) > len(indent) {
			line += " "
		}
		line += word
	}
	fmt.Fprintln(w, line)
}
