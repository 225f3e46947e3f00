package master

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/state"
	"weed/topology"
)

// noRoomError says that a disk can't take what a vacuum writes beside the old log.
type noRoomError struct {
	server    string
	disk      wire.Disk
	needBytes uint64
}

func (e *noRoomError) Error() string {
	return fmt.Sprintf("%s: its copy takes %s there, and may take %s: free some room", e.place(), megabytes(e.needBytes), megabytes(e.disk.CopyBytes))
}

func (e *noRoomError) place() string { return fmt.Sprintf("no room on %s in %s", e.server, e.disk.Dir) }

// megabytes writes a number of bytes for people.
func megabytes(n uint64) string {
	const mb = 1 << 20
	switch {
	case n > 0 && n < mb/10:
		return "less than 0.1 MB"
	case n < 10*mb:
		return fmt.Sprintf("%.1f MB", float64(n)/mb)
	}
	return fmt.Sprintf("%d MB", n/mb)
}

// vacuumIfRoom vacuums a volume whose copy fits, if need be with the help of holes. Only its servers know what holes
// really free. So if they fail, the error is a *noRoomError, too.
func (t *term) vacuumIfRoom(at garbage) error {
	if err := t.roomFor(at, at.holeBytes); err != nil {
		return err
	}
	if err := t.vacuumVolume(at); err != nil {
		return errors.Join(t.roomFor(at, 0), err)
	}
	return nil
}

// roomFor returns a *noRoomError unless each copy of a volume can be compacted on its disk, as far as the servers tell.
// All of them are asked before the first one begins: else some copies would be compacted and others not.
func (t *term) roomFor(at garbage, holeBytes uint64) error {
	for _, server := range at.servers() {
		disk := t.tree.Presence(at.id, server).Disk
		if disk != nil && disk.CopyBytes < at.copyBytes && (!disk.Punches || disk.CopyBytes+holeBytes < at.copyBytes) {
			return &noRoomError{server: t.addressOf(state.ServerID(server)), disk: *disk, needBytes: at.copyBytes}
		}
	}
	return nil
}

// urgent returns the volumes that must be vacuumed, however little of them is garbage, for disks to take blobs again that
// are full: of each disk the smallest copies that free enough together. A disk that can't get there so is left alone, or
// every deleted blob would have a volume copied.
func (t *term) urgent(all []garbage) map[blob.VolumeID]bool {
	urgent := map[blob.VolumeID]bool{}
	held := map[string][]garbage{}
	for _, at := range all {
		for _, server := range at.servers() {
			held[server] = append(held[server], at)
		}
	}
	t.tree.WalkServers(func(s topology.ServerStatus) {
		for i := range s.Disks {
			if s.Disks[i].ShortBytes > 0 {
				for _, at := range t.wayOut(held[s.Name], s.Name, &s.Disks[i]) {
					urgent[at.id] = true
				}
			}
		}
	})
	return urgent
}

// wayOut returns the volumes to be vacuumed, in this order, for a full disk to take blobs again. Where not even the
// smallest copy fits, that is returned, so that somebody hears what it needs.
func (t *term) wayOut(all []garbage, server string, disk *wire.Disk) []garbage {
	var here []garbage
	for _, at := range all {
		p := t.tree.Presence(at.id, server)
		if at.complete && at.deletedBytes > 0 && p.Disk != nil && p.Disk.Dir == disk.Dir {
			here = append(here, at)
		}
	}
	slices.SortFunc(here, func(a, b garbage) int { return cmp.Compare(a.copyBytes, b.copyBytes) })
	freed, total := uint64(0), uint64(0)
	for _, at := range here {
		total += at.deletedBytes
	}
	if total < disk.ShortBytes {
		return nil
	}
	for i, at := range here {
		if disk.CopyBytes+freed < at.copyBytes {
			return here[:i+1]
		}
		if freed += at.deletedBytes; freed >= disk.ShortBytes {
			return here[:i+1]
		}
	}
	return nil
}

// noRoomForCopy says that no disk can take a copy of a volume, or not that of the server that is named.
func (t *term) noRoomForCopy(bytes uint64, on string) error {
	where := "any volume server that may hold it"
	if on != "" {
		where = t.addressOf(state.ServerID(on))
	}
	return fmt.Errorf("%w on %s: a copy takes %s beside what is kept free: free some room there or add a volume server", errNoRoom, where, megabytes(bytes))
}
