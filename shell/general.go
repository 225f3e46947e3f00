package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"weed/internal/text/spelling"
)

var generalCommands = []Spec{
	{
		Name: "help", Args: "[command]", Short: "List the commands, or describe one command.",
		Example: "help volume.list", Complete: completeCommands,
		New: func() Command { return new(help) },
	},
	{
		Name: "exit", Short: "Leave the shell.",
		Example: "exit",
		New:     func() Command { return new(exit) },
	},
}

type help struct{ name string }

func (c *help) Flags(*Flags) {}

func (c *help) Check(args []string) error {
	if len(args) > 1 {
		return usageErrorf("unexpected argument %q", args[1])
	}
	if len(args) == 1 {
		c.name = args[0]
	}
	return nil
}

func (c *help) Run(_ context.Context, e *Env) error {
	sh := e.shell
	var page strings.Builder
	if c.name == "" {
		sh.listCommands(&page)
	} else if spec := sh.find(c.name); spec != nil {
		spec.describe(&page)
	} else { // a complaint of Run is none about the line
		return errors.New(unknown("command", "", c.name, sh.names(), sh.nearest).Error())
	}
	_, err := io.WriteString(e.Out, page.String())
	return err
}

// helpTopics group the commands by the beginnings of their names. The first topic that fits counts. noun is the command of weed that has
// the everyday commands of the topic.
var helpTopics = []struct{ title, noun, prefixes string }{
	{"The whole store", "", "status check"},
	{"Buckets", "bucket", "s3.bucket."},
	{"Keys", "key", "s3.key."},
	{"Users", "user", "user."},
	{"Disks", "disk", "disk."},
	{"Sites", "site", "site."},
	{"Groups, policies and identity providers", "", "group. policy. oidc. secret."},
	{"Encryption and events", "", "s3."},
	{"Files", "", "fs."},
	{"Masters, servers and metadata stores", "", "cluster. server. store."},
	{"Volumes", "", "volume. collection. erasure."},
}

// topicOf returns the index in helpTopics, or their number for a command without a topic.
func topicOf(command string) int {
	line := spelling.Of(command)
	for i, topic := range helpTopics {
		fits := func(prefix string) bool { return strings.HasPrefix(command, prefix) }
		if strings.HasPrefix(line, "weed "+topic.noun+" ") || line == "" && slices.ContainsFunc(strings.Fields(topic.prefixes), fits) {
			return i
		}
	}
	return len(helpTopics)
}

func (s *Shell) listCommands(w io.Writer) {
	lines := make([]string, len(helpTopics)+1)
	for _, spec := range s.specs {
		lines[topicOf(spec.Name)] += fmt.Sprintf("  %-21s %s\n", spec.Name, spec.Short)
	}
	for i, topic := range helpTopics {
		if topic.noun != "" {
			topic.title += ` (also "weed ` + topic.noun + `")`
		}
		fmt.Fprintf(w, "%s:\n%s\n", topic.title, lines[i])
	}
	fmt.Fprintf(w, "The shell:\n%s", lines[len(helpTopics)])
	fmt.Fprint(w, "\nSeveral commands in a line are separated by semicolons. \"help command\" says more.\n")
}

// describe writes the page of a command.
func (s *Spec) describe(w io.Writer) {
	var flags Flags
	s.New().Flags(&flags)
	line := s.Name
	if len(flags.list) > 0 {
		line += " [flags]"
	}
	if s.Args != "" {
		line += " " + s.Args
	}
	fmt.Fprintf(w, "%s\n\n%s\n", line, s.Short)
	if s.Long != "" {
		fmt.Fprintln(w, s.Long)
	}
	fmt.Fprintf(w, "\nExample:\n  %s\n", s.Example)
	for i, f := range flags.list {
		if i == 0 {
			fmt.Fprint(w, "\nFlags:\n")
		}
		name := "-" + f.name
		if f.value != "" {
			name += "=" + f.value
		}
		fmt.Fprintf(w, "  %-24s %s\n", name, f.usage)
	}
}

func completeCommands(_ context.Context, e *Env) ([]string, error) { return e.shell.names(), nil }

type exit struct{ noArgs }

func (c *exit) Flags(*Flags) {}

func (c *exit) Run(context.Context, *Env) error { return errExit }
