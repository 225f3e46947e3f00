package cmd

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"weed/internal/text/spelling"
	"weed/shell"
)

// wantPage compares a page of the manual from a heading on with what the program says. The text above that heading is written by hand.
func wantPage(t *testing.T, name, heading, generated string) {
	t.Helper()
	path := "../docs/reference/" + name
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	above, _, _ := strings.Cut(string(page), heading)
	want := above + heading + generated
	if *update {
		err = os.WriteFile(path, []byte(want), 0o644)
	} else if string(page) != want {
		err = fmt.Errorf("%s differs from the program's help: go test ./cmd -update writes it again", path)
	}
	if err != nil {
		t.Error(err)
	}
}

func TestManualListsTheCommands(t *testing.T) {
	_, help, _ := execute(t, "help -all")
	text := "\n```\n" + help + "```\n\n## Everyday commands\n\n| command | in the shell | does |\n|---|---|---|\n"
	for _, noun := range spelling.Nouns {
		for _, verb := range noun.Verbs {
			spec, _ := shell.Lookup(verb.Command)
			text += fmt.Sprintf("| `weed %s %s` | `%s` | %s |\n", noun.Word, verb.Word, verb.Command, spelling.Rewrite(spec.Short))
		}
	}
	var listed strings.Builder
	if err := shell.New(shell.Config{Out: &listed}).Run(t.Context(), "help"); err != nil {
		t.Fatal(err)
	}
	text += "\n## Further commands of the shell\n\n| command | does |\n|---|---|\n"
	for _, line := range regexp.MustCompile(`(?m)^  (\S+\.\S+) +(.+)$`).FindAllStringSubmatch(listed.String(), -1) {
		if spelling.Of(line[1]) == "" {
			text += fmt.Sprintf("| `%s` | %s |\n", line[1], line[2])
		}
	}
	wantPage(t, "commands.md", "## Commands of weed\n", text)
}

func TestManualListsTheFlags(t *testing.T) {
	_, help, _ := execute(t, "help server")
	wantPage(t, "flags.md", "## weed server\n", "\n```\n"+help+"```\n")
}
