package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// everydayTasks are the commands that "weed help" shows.
var everydayTasks = []subject{
	{"Run a store", "server status check"},
	{"Buckets and access", "bucket key user"},
	{"Disks and sites", "disk site"},
	{"Backups and migration", "backup restore import recover"},
	{"Look closer", "trace shell"},
}

// rareTasks are the commands that "weed help -all" adds. A command that no task names is listed after them.
var rareTasks = []subject{
	{"Run the parts of a store separately", "master volume filer s3"},
	{"Set up and watch servers", "secret config health benchmark"},
	{"Blobs and files", "upload download delete filer.copy"},
	{"Repair or convert stopped servers", "compact detach export fix filer.check filer.migrate master.recover takeover"},
}

// EverydayNames lists the commands that "weed help" shows.
func EverydayNames() (names []string) {
	for _, task := range everydayTasks {
		names = append(names, strings.Fields(task.names)...)
	}
	return names
}

const orderAnnotation = "order"

// ListInOrder has the help list the commands below a command in this order.
func ListInOrder(parent *cobra.Command, names []string) {
	parent.Annotations = map[string]string{orderAnnotation: strings.Join(names, " ")}
}

func listed(parent *cobra.Command) []string {
	return strings.Fields(parent.Annotations[orderAnnotation])
}

// writeCommands lists the commands below a command.
func writeCommands(w io.Writer, parent *cobra.Command, all bool) {
	tasks, rest := everydayTasks, CommandNames(parent)
	switch {
	case parent.HasParent():
		tasks = []subject{{"Commands", strings.Join(listed(parent), " ")}}
	case all:
		tasks = slices.Concat(everydayTasks, rareTasks)
		rest = slices.DeleteFunc(rest, func(name string) bool {
			return slices.ContainsFunc(tasks, func(task subject) bool { return slices.Contains(strings.Fields(task.names), name) })
		})
		tasks = append(tasks, subject{"Other commands", strings.Join(rest, " ")})
	}
	for _, task := range tasks {
		fmt.Fprintf(w, "\n%s:\n", task.title)
		for name := range strings.FieldsSeq(task.names) {
			fmt.Fprintf(w, "  %-14s %s\n", name, Subcommand(parent, name).Short)
		}
	}
}
