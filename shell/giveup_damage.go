package shell

import (
	"context"
	"fmt"
	"slices"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/wire"
)

// lostToDamage is the part of disk.giveup for blobs that are damaged in every copy of their volume.
type lostToDamage struct {
	volumes   []client.Volume
	blobs     []string
	unchecked []string // why there may be more
	inColumns bool     // columns have damage, too
}

// find reads the volumes with known damage.
func (l *lostToDamage) find(ctx context.Context, e *Env, s *survey, volumes []client.Volume) error {
	var check storeCheck
	check.findKnownDamage(ctx, e, s)
	l.unchecked = check.report.Unchecked
	for i := range volumes {
		v := &volumes[i]
		if !check.knownDamage[v.ID] && !v.HasUnknownWrites() || isLost(v) {
			continue
		}
		if isColumn(v) { // the only copy of a fragment is not the only source of its bytes
			l.inColumns = true
			continue
		}
		fmt.Fprintf(e.Err, "Reading volume %d, which has damage.\n", v.ID)
		read, err := e.Client.FsckVolume(ctx, v)
		if err != nil {
			return err
		}
		for _, at := range read.Copies {
			if at.Error != "" {
				l.unchecked = append(l.unchecked, fmt.Sprintf("Volume %d on %s was not read to its end: %s", v.ID, at.Server, at.Error))
			}
		}
		if lost := lostIn(&read); len(lost) > 0 || v.HasUnknownWrites() {
			l.volumes, l.blobs = append(l.volumes, *v), append(l.blobs, lost...)
		}
	}
	return nil
}

// lostIn returns the blobs that no copy of a volume could read.
func lostIn(read *client.VolumeFsck) (fids []string) {
	badCopies := map[string]int{}
	for _, p := range read.Problems {
		if badCopies[p.FID]++; badCopies[p.FID] == len(read.Copies) {
			fids = append(fids, p.FID)
		}
	}
	return fids
}

// withoutCookie identifies a blob although the damage may be in its cookie. A malformed id gives the zero value.
func withoutCookie(fid string) blob.FileID {
	parsed, _ := blob.ParseFileID(fid)
	return blob.FileID{Volume: parsed.Volume, Key: parsed.Key}
}

const staleWarning = "Older versions of blobs, and deleted blobs, may be served"

// warning returns what the question has to say about unknown writes.
func (l *lostToDamage) warning() string {
	var ids []string
	for i := range l.volumes {
		if v := &l.volumes[i]; v.HasUnknownWrites() {
			ids = append(ids, fmt.Sprint(v.ID))
		}
	}
	if len(ids) == 0 {
		return ""
	}
	return fmt.Sprintf(". It gives up the unknown writes of %s (%s). %s there", count(len(ids), "volume"), someOf(ids), staleWarning)
}

func giveUpDamaged(ctx context.Context, e *Env, v *client.Volume) error {
	giveUp := e.Client.GiveUpDamaged
	if v.HasUnknownWrites() {
		giveUp = e.Client.GiveUpUnknownWrites
	}
	blobs, err := giveUp(ctx, v.Primary, v.ID)
	if err == nil && v.HasUnknownWrites() {
		fmt.Fprintf(e.Out, "The unknown writes of volume %d are given up. %s.\n", v.ID, staleWarning)
	} else if err == nil && blobs == 0 {
		return fmt.Errorf("the lost blobs of volume %d were deleted meanwhile, or a copy could not be asked: run the command again", v.ID)
	}
	if blobs > 0 {
		fmt.Fprintf(e.Out, "%s of volume %d deleted.\n", count(int(blobs), "lost blob"), v.ID)
	}
	return err
}

func (l *lostToDamage) has(id uint32) bool {
	return slices.ContainsFunc(l.volumes, func(v client.Volume) bool { return v.ID == id })
}

// checkDownServers refuses to destroy locked versions that a stopped server may have intact, until the operator has declared that server lost.
func checkDownServers(ctx context.Context, e *Env, s *survey, typed []string) error {
	var down, lost []string
	for _, name := range typed {
		server, _ := e.findServer(ctx, name)
		lost = append(lost, name, server)
	}
	for i := range s.overview.Servers {
		if server := &s.overview.Servers[i]; server.Role == wire.RoleVolume && server.DownSince != 0 {
			down = append(down, server.Address)
		}
	}
	if !slices.ContainsFunc(down, func(server string) bool { return !slices.Contains(lost, server) }) {
		return nil
	}
	return errMayComeBack(down)
}
