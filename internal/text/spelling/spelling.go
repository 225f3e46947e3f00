// Package spelling is the one table that gives commands of the shell a second name on the command line, as in "weed bucket create".
// The command line, its completion and the shell's help are built from this table.
package spelling

import (
	"regexp"
	"slices"
	"strings"
)

// A Noun is a command of weed that has verbs.
type Noun struct {
	Word, Short string
	Example     string // lines of commands
	Verbs       []Verb
}

// A Verb is one command of the shell.
type Verb struct {
	Word, Command string
	// With is a switch of the shell's command that is always on under this name.
	With string
	// Destroys marks a command that destroys something although it has no -yes.
	Destroys bool
}

// Nouns are in the order of the help.
var Nouns = []Noun{
	{
		Word: "bucket", Short: "Create and list buckets, publish websites, and change settings.",
		Example: "weed bucket create photos\nweed bucket list -sizes\nweed bucket website blog -publish",
		Verbs: slices.Concat(verbs("s3.bucket.", "create", "list"), []Verb{{Word: "delete", Command: "s3.bucket.delete", Destroys: true}},
			verbs("s3.bucket.", "website", "access", "versioning", "versions", "rewind", "lock", "lifecycle", "quota", "slash", "encryption", "events", "convert"),
			verbs("s3.policy.", "explain")),
	},
	{
		Word: "key", Short: "Create, list and revoke the access keys of S3 clients.",
		Example: "weed key create app -bucket=photos\nweed key create viewer -bucket=photos -readOnly\nweed key list -secrets",
		Verbs:   verbs("s3.key.", "create", "list", "disable", "delete"),
	},
	{
		Word: "user", Short: "Manage users, whose keys share their rights.",
		Example: "weed user set alice -actions=Read:photos,List:photos\nweed user key alice",
		Verbs:   verbs("user.", "set", "key", "list", "disable", "delete", "import"),
	},
	{
		Word: "disk", Short: "List, drain and replace disks.",
		Example: "weed disk list\nweed disk replace /mnt/d2 -wait",
		Verbs: slices.Concat(verbs("disk.", "list"), []Verb{{Word: "replace", Command: "disk.replace", With: "rebuild"}}, verbs("disk.", "drain", "forget", "giveup"),
			[]Verb{{Word: "rebuild", Command: "volume.replicate"}}, verbs("store.", "survive"), verbs("volume.", "balance", "copies", "reclaim")),
	},
	{
		Word: "site", Short: "Mirror buckets to a second site, and fail over to it.",
		Example: "weed site status",
		Verbs:   verbs("site.", "status", "key", "add", "mirror", "verify", "promote", "demote", "accept", "aside", "set", "unlink", "remove"),
	},
}

func verbs(prefix string, words ...string) (all []Verb) {
	for _, word := range words {
		all = append(all, Verb{Word: word, Command: prefix + word})
	}
	return all
}

// Of returns the command line for a command of the shell, or "" if only the shell has that command.
func Of(command string) string {
	for _, noun := range Nouns {
		for _, verb := range noun.Verbs {
			if verb.Command == command {
				return "weed " + noun.Word + " " + verb.Word
			}
		}
	}
	return ""
}

// dotted takes in the characters of paths and addresses, so that a part of one is never taken for a command.
var dotted = regexp.MustCompile(`[\w/:=@-]+(\.[\w/=@-]+)+`)

// Rewrite spells the shell's commands in a help text as the command line does. It is not for errors or output: a user's
// file may be called site.key.
func Rewrite(help string) string {
	return dotted.ReplaceAllStringFunc(help, func(word string) string {
		if line := Of(word); line != "" {
			return line
		}
		return word
	})
}

// Hint says how the command line spells the shell's commands that a message names, or returns "". A server does not know which of the two
// its reader uses. typed are the user's own arguments, which are no commands.
func Hint(message string, typed []string) string {
	var parts []string
	for _, word := range dotted.FindAllString(message, -1) {
		part := word + ` is "` + Of(word) + `"`
		isTyped := slices.ContainsFunc(typed, func(arg string) bool { return strings.Contains(arg, word) })
		if Of(word) != "" && !isTyped && !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return "Outside the shell, " + strings.Join(parts, ", and ") + "."
}
