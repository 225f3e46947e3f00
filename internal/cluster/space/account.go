package space

import (
	"cmp"
	"math"

	"weed/internal/wire"
)

// A Server is a volume server that is up, and is to keep its data.
type Server struct {
	Name    string
	Host    string // directories of one host may share a file system
	Machine string // "" for a machine of its own
	Disks   []wire.Disk
}

// A Piece is a copy or a shard on a server.
type Piece struct {
	Server string
	Bytes  uint64
}

// An Account is the space of a store, and what its data will finally take. Call Keep or Rewrite for each volume, and then Forecast.
type Account struct {
	// Disks counts the disks that are in service, and RawBytes is their size.
	Disks    int
	RawBytes uint64

	entries  []entry
	byName   map[string]int
	machines int
	// The bytes of blobs, each counted once.
	kept, rewritten float64
}

type entry struct {
	machine        int
	spare          float64
	stays, returns float64 // of the pieces that are here
	hasSnapshots   bool    // so nothing returns
}

// NewAccount returns an account without volumes. With encodes, each disk will need the reserve for the vacuum of a coded volume,
// even if it keeps less now. limitBytes is the masters' limit for the size of a volume, or 0 if that is not known.
func NewAccount(servers []Server, limitBytes uint64, encodes bool) *Account {
	users := map[FileSystem]int{}
	for i := range servers {
		for j := range servers[i].Disks {
			if d := &servers[i].Disks[j]; inService(d) {
				users[FileSystemOf(servers[i].Host, d)]++
			}
		}
	}
	a, machines := &Account{byName: map[string]int{}}, map[[2]string]int{}
	for i := range servers {
		s, key := &servers[i], [2]string{servers[i].Machine}
		if s.Machine == "" {
			key[1] = s.Name
		}
		if _, known := machines[key]; !known {
			machines[key] = len(machines)
		}
		e := entry{machine: machines[key]}
		for j := range s.Disks {
			if d := &s.Disks[j]; inService(d) {
				// Directories on one file system all report its size and its free space.
				n := users[FileSystemOf(s.Host, d)]
				a.Disks, e.hasSnapshots = a.Disks+1, e.hasSnapshots || d.Unfreed.Lasts
				e.spare += float64(finalSpare(d, limitBytes, encodes)) / float64(n)
			}
		}
		a.byName[s.Name], a.entries = len(a.entries), append(a.entries, e)
	}
	for _, d := range fileSystems(servers) {
		a.RawBytes += d.TotalBytes
	}
	a.machines = len(machines)
	return a
}

// finalSpare returns the spare bytes of a disk after its reserve has grown to one and a half volumes.
func finalSpare(d *wire.Disk, limitBytes uint64, encodes bool) int64 {
	if !encodes || d.CopyBytes == 0 {
		return spareOf(d)
	}
	volume := bounded(min(limitBytes, d.TotalBytes/volumesPerDisk))
	final := WorkOf(d) - volume - volume/2
	// On a disk that other programs have nearly filled, no volume gets so large. Today's reserve covers the largest volume, and each new
	// byte adds at most one and a half to it.
	if reserve := WorkOf(d) - spareOf(d); WorkOf(d) > reserve+reserve/2 {
		final = max(final, (WorkOf(d)-reserve-reserve/2)*2/5)
	}
	return min(spareOf(d), final)
}

// ReserveGrowth returns the spare bytes that some disks lose to their reserves when they get pieces of coded volumes of a size.
func ReserveGrowth(disks []wire.Disk, volumeBytes uint64) (bytes int64) {
	for i := range disks {
		if d := &disks[i]; inService(d) {
			bytes += spareOf(d) - finalSpare(d, volumeBytes, true)
		}
	}
	return bytes
}

// Has reports whether a server is in the account.
func (a *Account) Has(server string) bool {
	_, has := a.byName[server]
	return has
}

// Servers returns the number of servers in the account.
func (a *Account) Servers() int { return len(a.entries) }

// Machines returns the number of their machines.
func (a *Account) Machines() int { return a.machines }

// Keep counts a volume whose pieces stay where they are. Its garbage comes back with a vacuum.
func (a *Account) Keep(liveBytes, garbageBytes uint64, pieces []Piece) {
	a.kept += float64(liveBytes)
	a.count(pieces, float64(garbageBytes)/float64(max(liveBytes+garbageBytes, 1)))
}

// Rewrite counts a volume that will be stored again, like new data. Its pieces come back. Pieces on unknown servers are ignored.
func (a *Account) Rewrite(liveBytes uint64, pieces []Piece) {
	a.rewritten += float64(liveBytes)
	a.count(pieces, 1)
}

func (a *Account) count(pieces []Piece, returning float64) {
	for _, p := range pieces {
		if i, has := a.byName[p.Server]; has && a.entries[i].hasSnapshots {
			a.entries[i].stays += float64(p.Bytes)
		} else if has {
			a.entries[i].returns += float64(p.Bytes) * returning
			a.entries[i].stays += float64(p.Bytes) * (1 - returning)
		}
	}
}

// A Forecast says how much more data fits, in bytes. A negative figure is the data that does not fit.
type Forecast struct {
	InPlace  int64 // if no piece moves
	Balanced int64 // if pieces move to the disks that have space
	// Rewritten is the data that has to be stored again.
	Rewritten int64
	// efficiency is the data that a raw byte holds.
	efficiency float64
}

// Forecast returns what fits if new volumes take the first of some layouts that has space.
func (a *Account) Forecast(layouts []Layout) Forecast {
	var free, empty Pool
	for _, e := range a.entries {
		free.Add(e.machine, int64(e.spare+e.returns))
		empty.Add(e.machine, int64(e.spare+e.returns+e.stays))
	}
	freeBytes := free.sum()
	inPlace, _ := free.fill(layouts)
	fromScratch, efficiency := empty.fill(layouts)
	// Moves can't give more than the disks would hold if they were empty, and they free nothing.
	balanced := max(inPlace, min(fromScratch-a.kept, freeBytes*efficiency))
	round := func(data float64) int64 { return int64(math.Round(min(data-a.rewritten, math.MaxInt64/2))) }
	return Forecast{InPlace: round(inPlace), Balanced: round(balanced), Rewritten: int64(a.rewritten), efficiency: efficiency}
}

// RawBytes returns the disk space that so much data takes.
func (f Forecast) RawBytes(dataBytes int64) int64 {
	return int64(float64(dataBytes) / cmp.Or(f.efficiency, 1))
}
