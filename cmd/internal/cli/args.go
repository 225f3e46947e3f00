package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/internal/text/spelling"
	"weed/internal/text/suggest"
)

// Normalise rewrites Go-style arguments into the one form that pflag reads without guessing, and finds the
// command that they call (root when they call none). For every known flag:
//
//	-name=value  --name=value  -name value  --name value   ->   --name=value
//	-switch      --switch                                  ->   --switch=true
//
// A flag that is no boolean takes the next argument whatever that looks like, so negative numbers need no
// care; a boolean never does. Flags may stand behind positional arguments. Everything from "--" on is left
// alone. Flags of a command stand behind its name, those of the root anywhere.
func Normalise(root *cobra.Command, args []string) (*cobra.Command, []string, error) {
	command := root
	out := make([]string, 0, len(args))
	given := givenFlags{}
	for i := 0; i < len(args); i++ {
		arg := args[i]
		switch {
		case arg == "--" || command.DisableFlagParsing:
			return command, append(out, args[i:]...), nil
		case len(arg) < 2 || arg[0] != '-': // "-" alone is a positional argument
			if command.HasSubCommands() {
				sub := Subcommand(command, arg)
				if sub == nil {
					return command, nil, unknownCommand(command, arg)
				}
				command = sub
			}
			out = append(out, arg)
			continue
		}
		name, value, hasValue := strings.Cut(strings.TrimPrefix(arg[1:], "-"), "=")
		if name == "h" || name == "help" {
			out = append(out, "--help")
			continue
		}
		if name == "version" && command == root && Subcommand(root, name) != nil {
			command, out = Subcommand(root, name), append(out, name)
			continue
		}
		flag := FindFlag(command, name)
		isSwitch := flag != nil && IsBool(flag)
		var foreign *foreignFlag
		if flag == nil {
			if foreign, isSwitch = findForeignFlag(command, name); foreign == nil {
				return command, nil, unknownFlag(command, name)
			}
		}
		if !hasValue {
			switch {
			case isSwitch:
				value = "true"
			case i+1 < len(args):
				i++
				value = args[i]
			default:
				return command, nil, UsageErrorf("-%s needs a value", name)
			}
		}
		ours := []string{"--" + name + "=" + value}
		if flag != nil {
			ours[0] = "--" + flag.Name + "=" + value
			given.add(command, flag, value)
		}
		if foreign = cmp.Or(foreign, foreignValue(name, value)); foreign != nil {
			var err error
			if ours, err = foreign.translate(command, name, value); err != nil {
				return command, nil, err
			}
		}
		out = append(out, ours...)
	}
	return command, out, nil
}

// IsBool reports whether a flag needs no value.
func IsBool(flag *pflag.Flag) bool { return flag.Value.Type() == "bool" }

// Subcommand returns the child of that name, nil if there is none.
func Subcommand(parent *cobra.Command, name string) *cobra.Command {
	for _, child := range parent.Commands() {
		if child.Name() == name || child.HasAlias(name) {
			return child
		}
	}
	return nil
}

// FindFlag returns a flag of the command or one that it inherits, by any of its spellings.
func FindFlag(command *cobra.Command, name string) (found *pflag.Flag) {
	for _, flags := range FlagSets(command) {
		if flag := flags.Lookup(name); flag != nil {
			return flag
		}
		flags.VisitAll(func(flag *pflag.Flag) {
			if Spelled.On(flag) && slices.Contains(Spellings(flag), name) {
				found = flag
			}
		})
	}
	return found
}

// FlagSets returns the command's own flags and those that it shares with others.
func FlagSets(command *cobra.Command) []*pflag.FlagSet {
	return []*pflag.FlagSet{command.Flags(), command.Root().PersistentFlags()}
}

func unknownFlag(command *cobra.Command, name string) error {
	text := fmt.Sprintf("unknown flag -%s", name)
	if near := suggest.Nearest(name, FlagNames(command)); near != "" {
		return UsageErrorf("%s; did you mean -%s?", text, near)
	}
	var owners []string
	for _, other := range command.Root().Commands() {
		if FindFlag(other, name) != nil {
			owners = append(owners, other.Name())
		}
	}
	switch {
	case command.HasParent() && command.HasSubCommands():
		return UsageErrorf("%s; put the flags after the whole command, as in \"%s %s -%s\"", text, command.CommandPath(), listed(command)[0], name)
	case len(owners) > 0 && !command.HasParent():
		return UsageErrorf("%s; put the flags of a command after its name (%s)", text, strings.Join(owners, ", "))
	case len(owners) > 0:
		verb := "has"
		if len(owners) > 1 {
			verb = "have"
		}
		return UsageErrorf("%s; %s %s it", text, strings.Join(owners, ", "), verb)
	}
	return UsageErrorf("%s", text)
}

func unknownCommand(parent *cobra.Command, name string) error {
	if line := spelling.Of(name); line != "" {
		return UsageErrorf("unknown command %q; outside the shell it is %q", name, line)
	}
	if instead := foreignCommands[name]; instead != "" && !parent.HasParent() {
		return UsageErrorf("%q is a command of SeaweedFS. Here, %s", name, instead)
	}
	names := CommandNames(parent)
	if near := suggest.Nearest(name, names); near != "" {
		return UsageErrorf("unknown command %q; did you mean %q?", name, near)
	}
	return UsageErrorf("unknown command %q; there are %s", name, strings.Join(names, ", "))
}

// CommandNames lists the commands below a command.
func CommandNames(parent *cobra.Command) []string {
	var names []string
	for _, child := range parent.Commands() {
		if child.IsAvailableCommand() || child.Name() == "help" {
			names = append(names, child.Name())
		}
	}
	slices.Sort(names)
	return names
}

// FlagNames lists all flags that a command takes.
func FlagNames(command *cobra.Command) []string {
	var names []string
	for _, flags := range FlagSets(command) {
		flags.VisitAll(func(flag *pflag.Flag) { names = append(names, flag.Name) })
	}
	return names
}

// NoArgs refuses positional arguments. The usual cause is a boolean written as two words.
func NoArgs(command *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if args[0] == "true" || args[0] == "false" {
		return UsageErrorf("unexpected argument %q; the value of a switch is written -name=%s", args[0], args[0])
	}
	for _, flags := range FlagSets(command) {
		var cut string
		flags.Visit(func(f *pflag.Flag) {
			if strings.HasSuffix(f.Value.String(), ",") {
				cut = f.Name
			}
		})
		if cut != "" {
			return UsageErrorf("unexpected argument %q; write the list of -%s without blanks", args[0], cut)
		}
	}
	return UsageErrorf("unexpected argument %q", args[0])
}
