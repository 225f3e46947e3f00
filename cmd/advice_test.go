package cmd

import (
	"bytes"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"weed/cmd/internal/local"
	"weed/cmd/internal/node"
	"weed/internal/test/thin"
	"weed/internal/text/spelling"
	"weed/shell"
)

// Each command gets as far as the file of the secret, which is missing. So none of them reaches a server.
func TestEveryAdvisedCommandParses(t *testing.T) {
	thin.Omit(t)
	kinds, err := os.ReadFile("../internal/cluster/problems/testdata/kinds.txt")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	const flags = "-master=127.0.0.1:1 -secretFile=missing.secret"
	style, word := spelling.Style{EverydayFlags: flags, ToolFlags: flags}, regexp.MustCompile(`'[^']*'|\S+`)
	commands := regexp.MustCompile(`\tcommand: (.*)`).FindAllStringSubmatch(string(kinds), -1)
	if len(commands) == 0 {
		t.Fatal("no commands")
	}
	for _, command := range commands {
		var args []string
		for _, quoted := range word.FindAllString(style.Command(command[1]), -1)[1:] {
			args = append(args, strings.Trim(quoted, "'"))
		}
		var out bytes.Buffer
		code := Execute(args, &out, &out)
		if code != exitOK && (code == exitUsage || !strings.Contains(out.String(), "missing.secret")) {
			t.Errorf("%q: exit code %d: %s", args, code, &out)
		}
		if args[0] == "shell" {
			if err := shell.New(shell.Config{}).Run(t.Context(), "exit; "+args[2]); err != nil {
				t.Errorf("%q: %v", args, err)
			}
		}
	}
}

func TestAdviceReachesTheSameStore(t *testing.T) {
	t.Setenv(node.SecretFileVariable, "")
	t.Setenv("WEED_SECRET", "")
	for name, c := range map[string]struct {
		given, masters string
		found          local.Store
		everyday, tool string
	}{
		"the default": {masters: defaultMaster, found: local.Store{Master: defaultMaster, Secret: "s", SecretFile: "/s"}},
		"closed, with -ip": {masters: "nas:9333", found: local.Store{Master: "nas:9333", Secret: "s", SecretFile: "/my data/s"},
			tool: " -master=nas:9333 -secretFile='/my data/s'"},
		"from the variable": {masters: "a:1,b:1", tool: " -master=a:1,b:1"},
		"named":             {given: "-master=a:1 -tls.ca=ca", masters: "a:1", everyday: " -master=a:1 -tls.ca=ca", tool: " -master=a:1 -tls.ca=ca"},
	} {
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		new(storeFlags).register(flags)
		if err := flags.Parse(strings.Fields(strings.ReplaceAll(c.given, "-", "--"))); err != nil {
			t.Fatal(err)
		}
		style := adviceStyle(flags, c.masters, &c.found)
		if style.Command("weed disk list") != "weed disk list"+c.everyday || style.Command("weed backup -all") != "weed backup -all"+c.tool {
			t.Errorf("%s: %+v", name, style)
		}
	}
}

func TestErrorsKeepTheirText(t *testing.T) {
	for message, want := range map[string]string{
		"open site.key: no such file": "open site.key: no such file",
		`there is no site "site.key": site.status lists the sites`: `there is no site "site.key": site.status lists the sites. ` +
			`Outside the shell, site.status is "weed site status".`,
	} {
		if got := (&verbError{"site.add", []string{"-credentials=site.key"}, errors.New(message)}).Error(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
