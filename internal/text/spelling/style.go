package spelling

import (
	"regexp"
	"slices"
	"strings"
)

// A Style says how advice is written, so that its reader can run it as it is printed. The zero Style is for the shell, and for a store
// that all commands find by their defaults.
type Style struct {
	// CommandLine says that the reader has used a command of Nouns, and not the shell.
	CommandLine bool
	// EverydayFlags lead weed status, weed check and the commands of Nouns to the store. ToolFlags do that for the other commands, which
	// do not look for the store on their machine.
	EverydayFlags, ToolFlags string
}

// Command adds the flags to a command line that begins with "weed". An empty line stays empty.
func (s Style) Command(line string) string {
	words := strings.Fields(line)
	if len(words) < 2 || words[1] == "help" {
		return line
	}
	flags := s.ToolFlags
	if word := words[1]; word == "status" || word == "check" || slices.ContainsFunc(Nouns, func(n Noun) bool { return n.Word == word }) {
		flags = s.EverydayFlags
	}
	return strings.TrimSpace(line + " " + flags)
}

// Name returns a command of the shell as the reader knows it.
func (s Style) Name(command string) string {
	if line := Of(command); s.CommandLine && line != "" {
		return line
	}
	return command
}

var plainWord = regexp.MustCompile(`^[\w+=.,@:/-]+$`)

// Quote returns a text as one word of a POSIX shell.
func Quote(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
