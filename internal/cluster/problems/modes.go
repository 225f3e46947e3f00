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
	dirs := map[string][]string{}
	for _, s := range Servers(o) {
		host, _, _ := net.SplitHostPort(s.Address)
		for i := range s.Disks {
			if d := &s.Disks[i]; d.ReadablePath != "" && !d.IsBroken() {
				dirs[host] = append(dirs[host], spelling.Quote(d.ReadablePath))
			}
		}
	}
	for _, host := range slices.Sorted(maps.Keys(dirs)) {
		slices.Sort(dirs[host])
		notes = append(notes, "Other users of "+host+" may be able to read the store's files. Run there: chmod -R o= "+
			strings.Join(slices.Compact(dirs[host]), " "))
	}
	return notes
}
