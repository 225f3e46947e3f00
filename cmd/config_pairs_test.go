package cmd

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/settings"
	"weed/internal/test/testfiles"
	"weed/internal/test/thin"
)

// TestNoSettingIsDropped writes each pair of keys of which one begins the other, in both orders and in each notation of TOML.
// The server takes both values, or it refuses the file and names the notation that works.
func TestNoSettingIsDropped(t *testing.T) {
	thin.Omit(t)
	path, pairs := filepath.Join(t.TempDir(), "weed.toml"), 0
	root := newRoot()
	create := map[string]func() *cobra.Command{"master": newMaster, "volume": newVolume, "filer": newFiler, "s3": newS3, "server": newServer}
	for _, server := range cli.ServerCommands {
		command := cli.Subcommand(newRoot(), server)
		flagOf := map[string]string{}
		for _, name := range cli.FlagNames(command) {
			if flag := cli.FindFlag(command, name); command.Flags().Lookup(name) != nil && !cli.Confirms.On(flag) {
				for _, spelling := range cli.Spellings(flag) {
					flagOf[spelling] = flag.Name
				}
			}
		}
		// set returns the error of a file, or says which of the flags it has left out.
		set := func(text string, keys ...string) error {
			testfiles.Write(t, path, []byte(text))
			command := create[server]() // only its flags must be new, and all commands take much longer to create
			root.RemoveCommand(cli.Subcommand(root, server))
			root.AddCommand(command)
			s, err := settings.Apply(command, settings.Process{Environment: []string{"WEED_CONFIG_FILE=" + path}, Foreign: true})
			for _, key := range keys {
				isSet := func(one *settings.Setting) bool { return one.Flag.Name == flagOf[key] && one.Source != "" }
				if err == nil && !slices.ContainsFunc(s.All, isSet) {
					t.Errorf("weed %s drops %s of\n%s", server, key, text)
				}
			}
			return err
		}
		value := func(key string) string { return fmt.Sprintf("%q", cli.FindFlag(command, flagOf[key]).DefValue) }
		for short := range flagOf {
			for long := range flagOf {
				rest, begins := strings.CutPrefix(long, short+".")
				if !begins {
					continue
				}
				pairs++
				a, b := value(short), value(long)
				for _, section := range []string{"", "[" + server + "]\n"} {
					for _, lines := range [][2]string{
						{short + " = " + a, long + " = " + b},
						{short + " = [" + a + "]", long + " = " + b},
						{short + " = " + a, short + " = {" + rest + " = " + b + "}"},
					} {
						for _, text := range []string{lines[0] + "\n" + lines[1], lines[1] + "\n" + lines[0]} {
							if err := set(section+text, short, long); err != nil && !strings.Contains(err.Error(), `quote it ("ip.bind" = ...)`) {
								t.Errorf("weed %s refuses without advice\n%s\n%v", server, section+text, err)
							}
						}
					}
					quoted := []string{short + " = " + a, `"` + long + `" = ` + b}
					for range 2 {
						slices.Reverse(quoted)
						if err := set(section+strings.Join(quoted, "\n"), short, long); err != nil {
							t.Errorf("weed %s refuses what it advises, %q: %v", server, quoted, err)
						}
					}
				}
			}
		}
	}
	if pairs < 20 {
		t.Errorf("only %d pairs were found", pairs)
	}
}
