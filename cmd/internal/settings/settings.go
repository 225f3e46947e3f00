// Package settings gives the flags of a server their values from the environment and from a TOML file. The command line wins, then
// the environment, then the file. Tools have no settings, so nothing but the command line can confirm what they do.
//
// A flag has one key with the command's name before it, and one without: -port of "weed master" is master.port or port. So
// master.port means the same to "weed master" and to "weed server". A key's variable is WEED_ and the key in upper case.
package settings

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/internal/text/suggest"
)

// FileFlag names the file.
const FileFlag = "configFile"

// Register adds FileFlag to the flags of a server.
func Register(flags *pflag.FlagSet) {
	flags.String(FileFlag, "", "Read settings from this TOML `file`, whose keys are the names of the flags. Each flag also has an environment "+
		"variable, such as WEED_CONFIG_FILE for this one. Flags win, then variables. \"weed config\" shows the result.")
}

// A Setting is one flag of a server, and the source of its value.
type Setting struct {
	Flag     *pflag.Flag
	Variable string // that can set the flag
	Source   string // CommandLine, the name of a variable, or file:line; "" for the default

	keys []string // the first key that is given wins
}

// CommandLine is the Source of a flag that was typed.
const CommandLine = "command line"

// Settings are those of one server command.
type Settings struct {
	All      []*Setting // in the order of their names
	Warnings []string   // about variables that look like settings, and have no effect

	command *cobra.Command
}

// A Process is where a server runs.
type Process struct {
	Environment []string // as os.Environ returns it
	Dir         string   // its working directory; "" for that of this process
	// Foreign says that it is another process. Then the flags of the log stay as they are, because they are global.
	Foreign bool
}

// Apply sets the flags that the parsed command line has left out. It also returns the settings after an error: those that are right
// have been applied, so that the error is logged in the right format.
func Apply(command *cobra.Command, p Process) (*Settings, error) {
	s := &Settings{command: command, All: settingsOf(command)}
	env := readEnvironment(p.Environment)
	s.Warnings = s.checkEnvironment(env)
	errs := s.apply(p, env.find)

	path := command.Flags().Lookup(FileFlag).Value.String()
	if path == "" {
		return s, errors.Join(errs...)
	}
	if p.Dir != "" && !filepath.IsAbs(path) {
		path = p.Dir + "/" + path // Join would remove ".." before the link in Dir is followed
	}
	file, err := readFile(path)
	if err != nil {
		return s, errors.Join(append(errs, s.Explain(cli.BadValue(FileFlag, err)))...)
	}
	for _, e := range file {
		if problem := s.checkKey(e.key); problem != "" {
			errs = append(errs, fmt.Errorf("%s: %s", e.source, problem))
		}
	}
	errs = append(errs, s.apply(p, func(setting *Setting) *entry {
		if env.has(cli.YieldsTo.Value(setting.Flag)) {
			return nil
		}
		return file.find(setting)
	})...)
	return s, errors.Join(errs...)
}

// An entry is a value from the environment or the file.
type entry struct{ key, value, source string }

// apply gives each setting that still has its default the value that find returns.
func (s *Settings) apply(p Process, find func(*Setting) *entry) (errs []error) {
	for _, setting := range s.All {
		flag := setting.Flag
		e := find(setting)
		switch {
		case e == nil, p.Foreign && s.command.Root().PersistentFlags().Lookup(flag.Name) != nil:
		case cli.Confirms.On(flag):
			errs = append(errs, fmt.Errorf("%s: -%s confirms a dangerous step for one start: give it on the command line", e.source, flag.Name))
		case setting.Source == "":
			setting.Source = e.source
			if err := s.command.Flags().Set(flag.Name, e.value); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", e.source, cli.FlagError(err)))
			}
		}
	}
	return errs
}

// settingsOf returns the flags of a server command with their keys. Every spelling of a flag gives keys.
func settingsOf(command *cobra.Command) (all []*Setting) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(cli.FlagNames(command)))) {
		flag := cli.FindFlag(command, name)
		if name == "help" {
			continue
		}
		s := &Setting{Flag: flag, Variable: variableOf(name)}
		for _, spelling := range cli.Spellings(flag) {
			s.keys = append(s.keys, command.Name()+"."+spelling, spelling)
		}
		if flag.Changed {
			s.Source = CommandLine
		}
		long := command.Name() + "." + name
		if command.Name() != "server" && cli.FindFlag(cli.Subcommand(command.Root(), "server"), long) != nil {
			s.Variable = variableOf(long) // the name that "weed server" has, too
		} else if s.Variable == cli.YieldsTo.Value(flag) {
			s.Variable = variableOf(long) // the short name has an older meaning
		}
		if cli.IsBool(flag) && slices.Contains(cli.ServerCommands, name) {
			s.keys = append(s.keys, name+".enabled") // TOML can't have both s3 = true and [s3]
		}
		all = append(all, s)
	}
	return all
}

func keysOf(settings []*Setting) (keys []string) {
	for _, s := range settings {
		keys = append(keys, s.keys...)
	}
	return keys
}

// usersOf returns the server commands that have a key. same compares keys.
func (s *Settings) usersOf(same func(key string) bool) (commands []string, key string) {
	for _, name := range cli.ServerCommands {
		keys := keysOf(settingsOf(cli.Subcommand(s.command.Root(), name)))
		if i := slices.IndexFunc(keys, same); i >= 0 {
			commands, key = append(commands, "weed "+name), keys[i]
		}
	}
	return commands, key
}

// isForOthers reports whether a key is in the section of a server that this command does not run. Servers can share a file that way.
func (s *Settings) isForOthers(key string) bool {
	section, _, found := strings.Cut(key, ".")
	return found && slices.Contains(cli.ServerCommands, section) && section != s.command.Name() && cli.FindFlag(s.command, section+".port") == nil
}

// checkKey says what is wrong with a key of the file, or returns "".
func (s *Settings) checkKey(key string) string {
	own := keysOf(s.All)
	if key == FileFlag || key == s.command.Name()+"."+FileFlag {
		return "a configuration file can't name another one"
	}
	if slices.Contains(own, key) {
		return ""
	}
	users, _ := s.usersOf(func(other string) bool { return other == key })
	if len(users) > 0 && s.isForOthers(key) {
		return ""
	}
	problem := fmt.Sprintf("unknown key %.64q", key)
	if len(users) > 0 {
		problem = fmt.Sprintf("%q is a key of %s, but not of weed %s", key, strings.Join(users, ", "), s.command.Name())
	} else if section, _, _ := strings.Cut(key, "."); s.isForOthers(key) {
		own = keysOf(settingsOf(cli.Subcommand(s.command.Root(), section)))
	}
	// A key below a section's header belongs to that section, which is easy to overlook.
	if _, bare, found := strings.Cut(key, "."); found && slices.Contains(own, bare) {
		return fmt.Sprintf("%s; did you mean %q, above the first section?", problem, bare)
	}
	if !strings.HasPrefix(key, "server.") { // these keys only repeat the others
		own = slices.DeleteFunc(own, func(k string) bool { return strings.HasPrefix(k, "server.") })
	}
	if near := suggest.Nearest(key, own); near != "" {
		return fmt.Sprintf("%s; did you mean %q?", problem, near)
	}
	return fmt.Sprintf("%s; \"weed config %s\" lists the keys", problem, s.command.Name())
}

var flagInText = regexp.MustCompile(`(?:^|\s)-(\w+(?:\.\w+)*)`)

// Explain adds to an error about flags where their values came from, unless that was the command line.
func (s *Settings) Explain(err error) error {
	if err == nil {
		return nil
	}
	named := flagInText.FindAllStringSubmatch(err.Error(), -1)
	var sources []string
	for _, setting := range s.All {
		if setting.Source != "" && setting.Source != CommandLine && slices.ContainsFunc(named, func(m []string) bool { return m[1] == setting.Flag.Name }) {
			sources = append(sources, fmt.Sprintf("-%s is set by %s", setting.Flag.Name, setting.Source))
		}
	}
	if len(sources) == 0 {
		return err
	}
	return fmt.Errorf("%w (%s)", err, strings.Join(sources, ", "))
}
