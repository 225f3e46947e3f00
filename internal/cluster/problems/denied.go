package problems

import (
	"slices"

	"weed/internal/wire"
)

// ofDeniedDisk describes a disk with files that its server may not open. The disk itself works, whatever its state says.
func ofDeniedDisk(d *wire.ServerDisk) Problem {
	p := New(PermissionDenied, Fields{"server": d.Server, "dir": d.Dir, "path": d.DeniedPath, "user": d.DeniedUser})
	if arguments := diskArguments(d.DeniedUser, d.Dir); arguments != "" {
		p.Then = "Run chown -R " + arguments + " on that machine, check the modes, and restart the server."
	}
	p.disk = d
	return p
}

func hasDeniedFiles(all []Problem) bool {
	return slices.ContainsFunc(all, func(p Problem) bool { return p.Kind == PermissionDenied })
}

// hasOtherLoss is hasLoss without the disks that a permission error has put out of service.
func hasOtherLoss(s wire.ServerOverview) bool {
	s.Disks = slices.DeleteFunc(slices.Clone(s.Disks), func(d wire.Disk) bool { return d.DeniedPath != "" })
	return hasLoss(s)
}

// withDeniedFiles takes the advice to bring back disks away from the data that may only be behind a permission error.
func withDeniedFiles(all []Problem, o *wire.Overview) []Problem {
	if !hasDeniedFiles(all) || slices.ContainsFunc(Servers(o), hasOtherLoss) {
		return all
	}
	for i := range all {
		if p := &all[i]; p.Kind == VolumesUnreadable || p.Kind == StripesUnreadable {
			p.Then, p.Command = "Correct the permission error first.", ""
		}
	}
	return all
}
