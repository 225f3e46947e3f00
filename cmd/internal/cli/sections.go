package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// mainFlags are the flags of each server that most people need. The help shows them first, in this order.
var mainFlags = map[string]string{
	"server": "dir disks survive s3 filer ip peers closed secretFile s3.port s3.buckets backup.to configFile",
	"master": "mdir ip port peers defaultReplication secretFile configFile",
	"volume": "dir master ip port max dataCenter rack machine secretFile configFile",
	"filer":  "dir master ip port peers s3 secretFile configFile",
	"s3":     "dir master ip port peers buckets secretFile configFile",
}

// A subject is a heading in the help of servers. A name stands for that flag, and for all flags that begin with the name and a dot.
type subject struct{ title, names string }

// partSubjects are the parts of a server. A flag without a subject belongs to the part that the command runs.
var partSubjects = []subject{{"S3 gateway", "s3"}, {"Filer", "filer"}, {"Volume server", "volume"}, {"Master", "master erasure"}}

var sharedSubjects = []subject{
	{"Websites", "website s3.website"},
	{"Backups", "backup"},
	{"Access", "open secretOptional tls readTokens whiteList trustedProxies allowedOrigins"},
	{"Network and operation", "ip movePorts idleTimeout pulseSeconds consul seaweedAnswers acceptMissingState disks accessLog auditLog cpuprofile memprofile"},
	{"Metadata in a database", "postgres redis cassandra filer.postgres filer.redis filer.cassandra"},
}

func (s subject) has(flag string) bool {
	return slices.ContainsFunc(strings.Fields(s.names), func(name string) bool { return flag == name || strings.HasPrefix(flag, name+".") })
}

// A section is a heading of a command's help, with its flags.
type section struct {
	title string
	flags []*pflag.Flag
}

// sectionsOf sorts the flags of a command under headings. Tools have few flags, and one heading.
func sectionsOf(command *cobra.Command) []section {
	rest := flagsOf(command.LocalNonPersistentFlags())
	if !IsServerCommand(command.Name()) {
		connecting := slices.DeleteFunc(slices.Clone(rest), func(flag *pflag.Flag) bool { return !Connects.On(flag) })
		return []section{{"Flags", slices.DeleteFunc(rest, Connects.On)}, {"Flags that name the store", connecting}}
	}
	main := section{title: "Main flags"}
	for name := range strings.FieldsSeq(mainFlags[command.Name()]) {
		main.flags = append(main.flags, FindFlag(command, name))
	}
	subjects := slices.Concat(partSubjects, sharedSubjects)
	byTitle := map[string][]*pflag.Flag{}
	for _, flag := range rest {
		if !slices.Contains(main.flags, flag) {
			title := cmp.Or(titleOf(sharedSubjects, flag.Name), titleOf(partSubjects, flag.Name), titleOf(partSubjects, command.Name()))
			byTitle[title] = append(byTitle[title], flag)
		}
	}
	sections := []section{main}
	for _, s := range append(subjects, subject{}) { // the last one takes flags of "weed server" that have no subject
		sections = append(sections, section{cmp.Or(s.title, "Other flags"), byTitle[s.title]})
	}
	return sections
}

func titleOf(subjects []subject, flag string) string {
	if i := slices.IndexFunc(subjects, func(s subject) bool { return s.has(flag) }); i >= 0 {
		return subjects[i].title
	}
	return ""
}

// flagsOf lists flags by the alphabet, without the help flag that cobra adds to every command.
func flagsOf(set *pflag.FlagSet) (flags []*pflag.Flag) {
	set.VisitAll(func(flag *pflag.Flag) {
		if flag.Name != "help" {
			flags = append(flags, flag)
		}
	})
	return flags
}
