package cmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/internal/text/spelling"
	"weed/shell"
)

// newNouns returns weed bucket, weed key and the other commands whose verbs are commands of the shell.
func newNouns() (all []*cobra.Command) {
	for _, noun := range spelling.Nouns {
		var words []string
		command := &cobra.Command{
			Use: noun.Word + " command [flags] [arguments]", Short: noun.Short, Long: noun.Short, Example: noun.Example,
			RunE: func(*cobra.Command, []string) error {
				return cli.UsageErrorf("a command is needed: one of %s", strings.Join(words, ", "))
			},
		}
		for _, verb := range noun.Verbs {
			words = append(words, verb.Word)
			command.AddCommand(newVerb(verb))
		}
		cli.ListInOrder(command, words)
		all = append(all, command)
	}
	return all
}

// newVerb returns a command that passes its flags and arguments to a command of the shell.
func newVerb(verb spelling.Verb) *cobra.Command {
	spec, _ := shell.Lookup(verb.Command) // a test runs through the table
	var (
		store storeFlags
		words = []string{verb.Command}
	)
	command := &cobra.Command{
		Use:     strings.TrimSpace(verb.Word + " [flags] " + spec.Args),
		Short:   spelling.Rewrite(spec.Short),
		Long:    spelling.Rewrite(spec.Short + " " + spec.Long),
		Example: cmp.Or(spelling.Of(verb.Command), "weed "+verb.Word) + strings.TrimPrefix(spec.Example, verb.Command),
	}
	var own shell.Flags
	spec.New().Flags(&own)
	own.Visit(func(name, value, usage string) {
		if name == verb.With {
			words = append(words, "-"+name)
			return
		}
		command.Flags().Var(&passedFlag{name: name, kind: cmp.Or(value, "bool"), words: &words}, name, spelling.Rewrite(usage))
	})
	store.register(command.Flags())
	command.RunE = func(cmd *cobra.Command, args []string) error {
		script := quoted(append(append(words, "--"), args...))
		// The shell checks a whole script before it runs the first command. This comes before the search, whose failure would hide a mistake.
		if err := shell.New(shell.Config{}).Run(cmd.Context(), "exit; "+script); errors.Is(err, shell.ErrUsage) {
			return &cli.UsageError{Text: (&verbError{verb.Command, slices.Concat(words[1:], args), err}).Error()}
		}
		return store.withShell(cmd, func(cfg shell.Config, name string) error {
			if verb.Destroys || cmd.Flags().Lookup("yes") != nil {
				fmt.Fprintln(cfg.Err, "Store:", name)
			}
			cfg.Advice.CommandLine = true
			if err := runScript(cmd.Context(), cfg, script); err != nil {
				return &verbError{verb.Command, slices.Concat(words[1:], args), err}
			}
			return nil
		})
	}
	return command
}

// quoted returns words as one command of the shell, whatever they contain.
func quoted(words []string) string {
	var line strings.Builder
	for _, word := range words {
		line.WriteString("'" + strings.ReplaceAll(word, "'", `'\''`) + "' ")
	}
	return line.String()
}

// A passedFlag collects its values for the shell, which judges them.
type passedFlag struct {
	name, kind, value string
	words             *[]string
}

func (f *passedFlag) String() string { return f.value }
func (f *passedFlag) Type() string   { return f.kind }

func (f *passedFlag) Set(value string) error {
	f.value, *f.words = value, append(*f.words, "-"+f.name+"="+value)
	return nil
}

// A verbError is the failure of a command of the shell. Its message may hold a user's text, so it is explained, and never edited.
type verbError struct {
	command string
	typed   []string // the user's flags and arguments
	err     error
}

func (e *verbError) Error() string {
	message := strings.TrimPrefix(e.err.Error(), e.command+": ")
	if hint := spelling.Hint(message, e.typed); hint != "" {
		return strings.TrimSuffix(message, ".") + ". " + hint
	}
	return message
}

func (e *verbError) Unwrap() error { return e.err }
