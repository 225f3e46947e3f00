package problems

import (
	"maps"
	"net"
	"slices"
	"strings"

	"weed/internal/text/spelling"
	"weed/internal/wire"
)

// modeNotes returns a note for each host with directories that all its users may read. That is no problem, because a parent directory
// may keep the users out, and because an upgrade must not raise an alarm.
func modeNotes(o *wire.Overview) (notes []string) {
	dirs, unproved := map[string][]string{}, map[string]bool{}
	for _, s := range Servers(o) {
		host, _, _ := net.SplitHostPort(s.Address)
		for i := range s.Disks {
			switch d := &s.Disks[i]; {
			case d.ReadablePath == "" || d.IsBroken():
			case slices.ContainsFunc(o.Hosts, func(h wire.HostTrouble) bool { return h.Host == host && h.OpenSecret != "" }): // that warning has the advice that works
			// Root may run this command, and anybody may report a path to an open store.
			case o.ReportsProved || slices.Contains(o.OwnReadable, d.ReadablePath):
				dirs[host] = append(dirs[host], spelling.Quote(d.ReadablePath))
			default:
				unproved[host] = true
			}
		}
	}
	note := func(host, advice string) {
		notes = append(notes, inOneLine("Other users of "+spelling.Quote(host)+" may be able to read the store's files. "+advice))
	}
	for _, host := range slices.Sorted(maps.Keys(dirs)) {
		slices.Sort(dirs[host])
		note(host, "Run there: chmod -R o= "+strings.Join(slices.Compact(dirs[host]), " "))
	}
	for _, host := range slices.Sorted(maps.Keys(unproved)) {
		note(host, "Check the modes of the directories that you have given to its servers.")
	}
	return notes
}
