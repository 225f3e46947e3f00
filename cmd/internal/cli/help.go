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
	return &cobra.Command{
		Use:     "help [command]",
		Short:   "Show the description and the flags of a command.",
		Long:    "Show the description and the flags of a command. Without a command, list the commands.",
		Example: "weed help volume",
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
			return WriteHelp(cmd.OutOrStdout(), target)
		},
	}
}

// WriteHelp prints a command's page: what it does, an example, its flags with one dash.
func WriteHelp(w io.Writer, cmd *cobra.Command) error {
	var page bytes.Buffer
	fmt.Fprintf(&page, "Usage: %s\n\n", usageLine(cmd))
	writeWrapped(&page, "", cmd.Long)
	if cmd.HasSubCommands() {
		page.WriteString("\nCommands:\n")
		for _, name := range CommandNames(cmd) {
			fmt.Fprintf(&page, "  %-14s %s\n", name, Subcommand(cmd, name).Short)
		}
	}
	if cmd.Example != "" {
		page.WriteString("\nExample:\n")
		for line := range strings.Lines(cmd.Example) {
			fmt.Fprintf(&page, "  %s\n", strings.TrimRight(line, "\n"))
		}
	}
	for _, s := range sectionsOf(cmd) {
		if len(s.flags) > 0 {
			fmt.Fprintf(&page, "\n%s:\n", s.title)
			writeFlags(&page, s.flags)
		}
	}
	page.WriteString("\nLogging flags, before or after the command:\n")
	writeFlags(&page, flagsOf(cmd.Root().PersistentFlags()))
	if cmd.HasSubCommands() {
		page.WriteString("\n\"weed help command\" shows the flags of a command.\n")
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
