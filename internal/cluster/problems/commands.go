package problems

import (
	"regexp"
	"strings"

	"weed/internal/wire"
)

var plainPath = regexp.MustCompile(`^[\w+=.@:/-]+$`)

// forShell returns a path as one word of a POSIX shell.
func forShell(path string) string {
	if plainPath.MatchString(path) {
		return path
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}

func diskCommand(verb, server, dir string) string {
	return "weed disk " + verb + " " + server + " " + forShell(dir)
}

// shortenCommands leaves the server out of the commands for a directory that no other server has.
func shortenCommands(all []Problem, o *wire.Overview) {
	owners := map[string]string{} // "" for several
	for _, s := range Servers(o) {
		for _, d := range s.Disks {
			if other, had := owners[forShell(d.Dir)]; had && other != s.Address {
				owners[forShell(d.Dir)] = ""
			} else {
				owners[forShell(d.Dir)] = s.Address
			}
		}
	}
	for i := range all {
		p := &all[i]
		if verb, dir, found := strings.Cut(p.Command, " "+p.Server+" "); found && p.Server != "" && owners[dir] == p.Server {
			p.Command = verb + " " + dir
		}
	}
}

// commandForTrouble returns the command that the leader's reason calls for. Without one, the check says what is affected.
func commandForTrouble(t *wire.Trouble) string {
	if strings.Contains(t.Reason, "volume.replicate") {
		return "weed disk rebuild"
	}
	if strings.Contains(t.Reason, "volume.reclaim") {
		return "weed disk reclaim"
	}
	return "weed check"
}
