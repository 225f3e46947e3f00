package problems

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// Space is what a store holds, and what it can still take. Only RawBytes counts copies and parity.
type Space struct {
	Disks        int    `json:"disks"`
	RawBytes     uint64 `json:"rawBytes"`
	DataBytes    uint64 `json:"dataBytes"` // each volume once, without garbage
	GarbageBytes uint64 `json:"garbageBytes"`
	// MetadataBytes is one copy of the embedded metadata, with the contents of small objects. DataBytes does not include it.
	MetadataBytes uint64 `json:"metadataBytes"`
	// UsableBytes estimates how much more data fits: with the Scheme if there is one, and otherwise with Copies, the default number.
	UsableBytes uint64 `json:"usableBytes"`
	Copies      int    `json:"copies"`
	Scheme      string `json:"scheme,omitempty"`
}

func (space *Space) String() string {
	copies := fmt.Sprint(space.Copies, " copies")
	if space.Copies == 1 {
		copies = "1 copy"
	}
	return fmt.Sprintf("%s, %s raw, about %s usable with %s, %s.", amount.Of(space.Disks, "disk"), amount.Bytes(space.RawBytes),
		amount.Bytes(space.UsedBytes()+space.UsableBytes), cmp.Or(space.Scheme, copies), space.usedText())
}

// SpaceOf counts only the servers that are up.
func SpaceOf(o *wire.Overview) Space {
	fresh, _ := blob.ParsePlacement(o.DefaultReplication) // one copy if it can't be read
	space := Space{Copies: fresh.Copies(), MetadataBytes: metadataBytes(o)}
	for _, u := range o.Collections {
		space.DataBytes, space.GarbageBytes = space.DataBytes+u.Bytes-min(u.Bytes, u.GarbageBytes), space.GarbageBytes+u.GarbageBytes
	}
	free, taken := space.countDisks(o)
	if o.DataShards == 0 {
		space.UsableBytes = perShare(free, space.Copies)
		return space
	}
	// The copies that are there now will be encoded too, so their space counts.
	for domain, bytes := range taken {
		free[domain] += bytes
	}
	shards := o.DataShards + o.ParityShards
	shares := min(shards, max(len(free), space.Copies)) // a machine may have several shards
	all := perShare(free, shares) * uint64(shares) / uint64(shards) * uint64(o.DataShards)
	space.Scheme, space.UsableBytes = fmt.Sprintf("%d+%d", o.DataShards, o.ParityShards), all-min(all, space.DataBytes)
	return space
}

// perShare returns how large each of so many equal shares can be. A machine or a disk takes only one share of a volume, so the largest
// ones may not fill up.
func perShare(byDomain map[string]uint64, shares int) uint64 {
	free := slices.Sorted(maps.Values(byDomain))
	var sum uint64
	for _, bytes := range free {
		sum += bytes
	}
	most := sum / uint64(shares)
	for i := 1; i < shares && i <= len(free); i++ {
		sum -= free[len(free)-i]
		most = min(most, sum/uint64(shares-i))
	}
	return most
}

// countDisks sets Disks and RawBytes. It returns the bytes that are free for blobs on each machine, and the bytes that blobs take there.
// On a single machine, each volume server counts by itself.
func (space *Space) countDisks(o *wire.Overview) (free, taken map[string]uint64) {
	type fileSystem struct{ host, mount string }
	users, machines := map[fileSystem]uint64{}, map[string]bool{}
	each := func(do func(*wire.ServerOverview, *wire.Disk, fileSystem)) {
		for i := range o.Servers {
			s := &o.Servers[i]
			for j := range s.Disks {
				if d := &s.Disks[j]; s.DownSince == 0 && !s.Draining && !d.IsBroken() && d.Use == "" {
					do(s, d, fileSystem{hostOf(s.Address), cmp.Or(d.Mount, d.Dir)})
				}
			}
		}
	}
	each(func(s *wire.ServerOverview, _ *wire.Disk, on fileSystem) { users[on]++; machines[s.Machine] = true })
	free, taken = map[string]uint64{}, map[string]uint64{}
	each(func(s *wire.ServerOverview, d *wire.Disk, on fileSystem) {
		domain := s.Address
		if len(machines) > 1 {
			domain = cmp.Or(s.Machine, s.Address)
		}
		// Directories on one file system all report its size and its free space.
		space.Disks, space.RawBytes = space.Disks+1, space.RawBytes+d.TotalBytes/users[on]
		free[domain] += d.SpareBytes / users[on]
		taken[domain] += s.Bytes / uint64(len(s.Disks))
	})
	return free, taken
}
