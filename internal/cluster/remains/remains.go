// Package remains decides who holds a volume whose record the masters have lost, by what is left: the copies, and what
// their servers remember. Masters and the simulator of package replication use the same rules.
//
//	switch verdict, newest := remains.Judge(copies, missing); verdict {
//	case remains.Resume: // the configuration of newest goes on record, as it was
//	case remains.Begin:  // the best copy begins anew, in the epoch remains.Above(newest.Epoch, draw)
//	case remains.Wait:   // a server that has not reported may know better
//	}
package remains

import "slices"

// Copy is one copy of a volume, and the configuration that its server knows.
type Copy struct {
	Server  string
	Epoch   uint64 // 0 if it knows none
	Primary string
	Members []string // the primary among them
	// Replicated says that the volume should have several copies.
	Replicated bool
}

// Missing says which of the servers that anybody remembers have not reported.
type Missing struct {
	Awaited bool // some may come yet
	GivenUp bool // some were said to be gone for good
}

// Verdict is what is to be done about a volume.
type Verdict int

// Verdicts. See Judge.
const (
	Wait Verdict = iota
	Resume
	Begin
)

// Judge decides on a volume by the copies that were reported since the masters have forgotten it, of which there is at
// least one.
//
// Each epoch has a member of the one before, which notes the new one before anything is written in it. So if all members
// of the newest configuration are here with their copies, and none knows a later one, nothing was written in a later one:
// that configuration goes on, whoever else is missing. If a member is here without its copy, the volume has gone on
// elsewhere, or the copy is lost. That is known when all servers have reported: the newest configuration goes on then, too,
// and leaves out whom it has lost. If a server was given up, there may have been later ones: the volume begins anew.
func Judge(copies []Copy, missing Missing) (Verdict, Copy) {
	newest := copies[0]
	for _, c := range copies {
		if c.Epoch > newest.Epoch {
			newest = c
		}
	}
	holds := func(member string) bool {
		return slices.ContainsFunc(copies, func(c Copy) bool { return c.Server == member })
	}
	differs := func(c Copy) bool {
		return c.Epoch == newest.Epoch && (c.Primary != newest.Primary || !sameMembers(c.Members, newest.Members))
	}
	held := 0
	for _, member := range newest.Members {
		if holds(member) {
			held++
		}
	}
	one := newest.Epoch > 0 && held > 0 && !slices.ContainsFunc(copies, differs)
	// An only member may have passed the volume to a successor while its disk was read-only, and could not note those epochs.
	mayHaveYielded := slices.ContainsFunc(copies, func(c Copy) bool {
		return c.Replicated && len(c.Members) == 1 && c.Members[0] == newest.Primary && (c.Server == newest.Primary || c.Epoch == newest.Epoch)
	})
	switch {
	case one && held == len(newest.Members) && !mayHaveYielded:
		return Resume, newest
	case missing.Awaited:
		return Wait, newest
	case one && !missing.GivenUp:
		return Resume, newest
	}
	return Begin, newest
}

func sameMembers(a, b []string) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(member string) bool { return !slices.Contains(b, member) })
}

// An epoch counts the changes of a volume's configuration in its lower 32 bits. The bits above are the line: a volume that
// begins anew gets another one. So no number stands for two configurations when a server comes back that was given up.
const lineBits = 32

// Above returns the epoch in which a volume begins anew of which some copy knows an epoch. draw is a random number: masters
// that forget twice may begin two lines.
func Above(epoch, draw uint64) uint64 {
	count := epoch & (1<<lineBits - 1)
	return (epoch>>lineBits+1+draw%(1<<14))<<lineBits | (count + 1)
}

// SameLine reports whether a volume has come from one of two epochs to the other by changes of its configuration.
func SameLine(a, b uint64) bool { return a>>lineBits == b>>lineBits }

// Later reports whether the configuration of an epoch knows of more changes than that of another one, which may have begun
// anew without them.
func Later(epoch, than uint64) bool {
	const counts = 1<<lineBits - 1
	return epoch > than || !SameLine(epoch, than) && epoch&counts > than&counts
}
