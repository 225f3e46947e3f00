package problems

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weed/internal/text/amount"
	"weed/internal/wire"
)

// ofHosts has one problem of each kind for a host, however many of its processes report it.
func ofHosts(o *wire.Overview) (all []Problem) {
	worst := map[string]wire.HostTrouble{}
	for _, report := range o.Hosts {
		w := worst[report.Host]
		if w.OpenSecret = max(w.OpenSecret, report.OpenSecret); report.NeededBytes > w.NeededBytes {
			w.MemoryBytes, w.NeededBytes = report.MemoryBytes, report.NeededBytes
		}
		worst[report.Host] = w
	}
	for _, host := range slices.Sorted(maps.Keys(worst)) {
		w := worst[host]
		if w.OpenSecret != "" {
			all = append(all, New(SecretOpen, Fields{"host": host, "file": w.OpenSecret}))
		}
		if w.NeededBytes > 0 {
			all = append(all, New(MemoryShort, Fields{"host": host, "memory": amount.Bytes(w.MemoryBytes), "needed": amount.Bytes(w.NeededBytes)}))
		}
	}
	return all
}

// deviceNotes names the disks that count as separate although they share a device. The operator has asked for that with -disks.sameDevice, so it
// is no problem.
func deviceNotes(o *wire.Overview) (notes []string) {
	type device struct{ machine, host, name string }
	var devices []device
	dirs := map[device][]string{}
	for i := range o.Servers {
		s := &o.Servers[i]
		if s.Machine == "" || len(s.Disks) != 1 || s.Disks[0].SharedDevice != "" || s.Disks[0].FileSystem == "" {
			continue
		}
		for name := range strings.SplitSeq(cmp.Or(s.Disks[0].Drives, "the file system "+s.Disks[0].FileSystem), ", ") {
			on := device{s.Machine, hostOf(s.Address), name}
			if dirs[on] = append(dirs[on], s.Disks[0].Dir); len(dirs[on]) == 2 {
				devices = append(devices, on)
			}
		}
	}
	for _, on := range devices {
		slices.Sort(dirs[on])
		notes = append(notes, inOneLine(fmt.Sprintf("%d disks of %s share %s, and would all fail with it: %s.", len(dirs[on]), on.host, on.name, some(dirs[on], ", "))))
	}
	return notes
}
