package cmd

import (
	"os"
	"strings"
	"testing"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/local"
	"weed/internal/text/spelling"
	"weed/shell"
)

// privatePlace makes the test's servers the only ones that its commands can find.
func privatePlace(t *testing.T) {
	t.Helper()
	dir, err := os.MkdirTemp(scratch, "") //nolint:usetesting // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(local.Variable, dir)
	t.Setenv(masterVariable, "")
}

func TestEveryVerbIsACommandOfTheShell(t *testing.T) {
	root := newRoot()
	for _, noun := range spelling.Nouns {
		for _, verb := range noun.Verbs {
			command := cli.Subcommand(cli.Subcommand(root, noun.Word), verb.Word)
			if _, found := shell.Lookup(verb.Command); !found || !strings.HasPrefix(command.Example, command.CommandPath()) {
				t.Errorf("%s: the shell has no %s, or the example is %q", command.CommandPath(), verb.Command, command.Example)
			}
			if verb.Word == "list" && cli.FindFlag(command, "json") == nil {
				t.Errorf("%s has no -json", command.CommandPath())
			}
		}
		privatePlace(t)
		for line := range strings.Lines(noun.Example) {
			if code, _, stderr := execute(t, strings.TrimPrefix(line, "weed")); code != exitFailure || !strings.Contains(stderr, "no store was found") {
				t.Errorf("%s: exit code %d, %s", line, code, stderr)
			}
		}
	}
}

func TestMistakesComeBeforeTheSearch(t *testing.T) {
	privatePlace(t)
	for line, want := range map[string]string{
		"bucket":                   "weed bucket: a command is needed: one of create, list, delete",
		"bucket craete x":          `did you mean "create"?`,
		"bucket -master=a:1 list":  "put the flags after the whole command",
		"bucket create":            "weed bucket create: the name of a bucket is needed\n\"weed help bucket create\" shows the usage.\n",
		"key create app -bucket=":  "-bucket is empty",
		"key create app -actions=": "-actions: ",
		"key create app -readonly": "did you mean -readOnly?",
		"disk.list":                `outside the shell it is "weed disk list"`,

		"key create app -readOnly -actions=Admin": "does not go together",
	} {
		if code, _, stderr := execute(t, line); code != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("weed %s: exit code %d, %q; want %q", line, code, stderr, want)
		}
	}
	if code, _, stderr := execute(t, "bucket list -master="); code != exitFailure || !strings.Contains(stderr, "-master: it is empty") {
		t.Errorf("an empty -master: exit code %d, %q", code, stderr)
	}
}
