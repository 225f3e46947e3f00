package cmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
)

func newCompletion() *cobra.Command {
	return &cobra.Command{
		Use:     "completion shell",
		Short:   "Print a completion script for bash, zsh or fish.",
		Long:    "Print a script that completes the commands and flags of weed in bash, zsh or fish. \"make install\" installs these scripts.",
		Example: "weed completion bash > ~/.local/share/bash-completion/completions/weed",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || !slices.Contains([]string{"bash", "zsh", "fish"}, args[0]) {
				return cli.UsageErrorf("name one shell: bash, zsh or fish")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			switch root, out := cmd.Root(), cmd.OutOrStdout(); args[0] {
			case "bash":
				return root.GenBashCompletionV2(out, true)
			case "zsh":
				return root.GenZshCompletion(out)
			default:
				return root.GenFishCompletion(out, true)
			}
		},
	}
}

// complete answers the scripts of newCompletion, which call "weed __complete WORD..." with what is typed so far. Cobra's own
// answer knows no flags with one dash.
func complete(out io.Writer, root *cobra.Command, words []string) error {
	names, directive := completions(root, words)
	for i, name := range names {
		names[i] = strings.ReplaceAll(name, "\n", " ") + "\n"
	}
	_, err := fmt.Fprintf(out, "%s:%d\n", strings.Join(names, ""), directive)
	return err
}

// completions returns what the last word may become, each with a tab and a description. Without any the shell offers files.
func completions(root *cobra.Command, words []string) ([]string, cobra.ShellCompDirective) {
	if len(words) == 0 {
		words = []string{""}
	}
	command, isValue := root, false
	for _, word := range words[:len(words)-1] {
		switch name := strings.TrimLeft(word, "-"); {
		case isValue:
			isValue = false
		case name != word:
			flag := cli.FindFlag(command, name)
			isValue = flag != nil && !cli.IsBool(flag)
		case command.HasSubCommands():
			if command = cli.Subcommand(command, word); command == nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
		}
	}
	last := words[len(words)-1]
	var list []string
	switch name := strings.TrimLeft(last, "-"); {
	case isValue || strings.Contains(last, "="):
		return nil, cobra.ShellCompDirectiveDefault
	case last != name:
		for _, flags := range cli.FlagSets(command) {
			flags.VisitAll(func(flag *pflag.Flag) {
				if strings.HasPrefix(flag.Name, name) {
					_, usage := pflag.UnquoteUsage(flag)
					list = append(list, strings.TrimSuffix(last, name)+flag.Name+"\t"+usage)
				}
			})
		}
	case command.HasSubCommands() || command.Name() == "help":
		if !command.HasSubCommands() {
			command = root
		}
		for _, child := range cli.CommandNames(command) {
			if strings.HasPrefix(child, last) {
				list = append(list, child+"\t"+cli.Subcommand(command, child).Short)
			}
		}
	case command.Name() == "completion":
		list = []string{"bash", "zsh", "fish"}
	default:
		return nil, cobra.ShellCompDirectiveDefault
	}
	return list, cobra.ShellCompDirectiveNoFileComp
}
