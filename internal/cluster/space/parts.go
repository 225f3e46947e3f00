package space

import (
	"cmp"
	"net"

	"weed/internal/wire"
)

// A FileSystem is equal for all directories that share their space.
type FileSystem struct{ host, name string }

// FileSystemOf returns the file system of a host's directory.
func FileSystemOf(host string, d *wire.Disk) FileSystem {
	return FileSystem{host, cmp.Or(d.FileSystem, d.Mount, d.Dir)}
}

// Parts divides the size of the disks, in bytes. All parts but Reserve and Free add up to what df calls used.
type Parts struct {
	Data, Redundancy, Unencoded, Garbage, Metadata, Other, Reserve, Free uint64
}

// fileSystems returns one report for each file system that is in service.
func fileSystems(servers []Server) map[FileSystem]*wire.Disk {
	disks := map[FileSystem]*wire.Disk{}
	for _, s := range servers {
		for i := range s.Disks {
			// Of the directories on one file system, the one with the largest reserve counts.
			if d, system := &s.Disks[i], FileSystemOf(s.Host, &s.Disks[i]); inService(d) && (disks[system] == nil || d.SpareBytes < disks[system].SpareBytes) {
				disks[system] = d
			}
		}
	}
	return disks
}

// PartsOf divides the disks of some servers. Copies of the metadata on other disks do not count.
func PartsOf(servers []Server, stored *wire.Stored, metadata []wire.MetadataCopy) Parts {
	p := Parts{Data: stored.DataBytes, Redundancy: stored.RedundancyBytes, Unencoded: stored.UnencodedBytes, Garbage: stored.GarbageBytes,
		Metadata: stored.IndexBytes}
	used, disks := uint64(0), fileSystems(servers)
	for _, d := range disks {
		unused := min(d.FreeBytes+d.WithheldBytes, d.TotalBytes)
		free := min(d.SpareBytes, d.FreeBytes, unused)
		used, p.Reserve, p.Free = used+d.TotalBytes-unused, p.Reserve+unused-free, p.Free+free
	}
	for _, c := range metadata {
		if host, _, _ := net.SplitHostPort(c.Server); c.FileSystem == "" || disks[FileSystem{host, c.FileSystem}] != nil {
			p.Metadata += c.Bytes
		}
	}
	p.fit(used)
	return p
}

// fit sets Other. The store's files take less than their size on a file system that compresses, and then all their parts shrink alike.
func (p *Parts) fit(used uint64) {
	known := p.Data + p.Redundancy + p.Unencoded + p.Garbage + p.Metadata
	p.Other = used
	for _, part := range []*uint64{&p.Data, &p.Redundancy, &p.Unencoded, &p.Garbage, &p.Metadata} {
		if known > used {
			*part = min(uint64(float64(*part)*float64(used)/float64(known)), p.Other)
		}
		p.Other -= *part
	}
}
