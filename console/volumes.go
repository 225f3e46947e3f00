package console

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

// maxVolumes bounds those that tables search and sort. A million take the leader half a minute.
const maxVolumes = 20_000

func (c *Console) fetchVolumes(ctx context.Context) (all []client.Volume, err error) {
	for some, err := range c.cfg.Client.VolumePages(ctx) {
		if err == nil {
			err = c.cfg.Client.AttachErasure(ctx, some)
		}
		if all = append(all, some...); err != nil || len(all) >= maxVolumes {
			return all, err
		}
	}
	return all, nil
}

func volumeCell(id uint32) cell {
	return cell{Text: fmt.Sprint(id), Link: link("volume", "name", fmt.Sprint(id)), order: float64(id)}
}

func collectionCell(name string) cell {
	return cell{Text: cmp.Or(name, "(default)"), Link: link("collection", "name", name)}
}

// usageOf goes by the first copy, which is the primary's.
func usageOf(v *client.Volume) wire.Usage {
	if len(v.Copies) == 0 {
		return wire.Usage{}
	}
	c := &v.Copies[0]
	return wire.Usage{Blobs: c.FileCount, Bytes: c.SizeBytes, GarbageBytes: c.DeletedByteCount}
}

func volumeState(v *client.Volume) cell {
	switch {
	case v.Reason != "":
		return cell{Text: "degraded", Class: bad}
	case v.Writable:
		return cell{Text: "writable", Class: good}
	case v.Sealed:
		return cell{Text: "sealed"}
	}
	return cell{Text: "read-only"}
}

func (v *clusterVisit) listVolumes(wanted func(*client.Volume) bool) error {
	all, err := v.volumes.get(v.asking)
	if err != nil {
		return err
	}
	var rows [][]cell
	for i := range all {
		if vol, u := &all[i], usageOf(&all[i]); wanted(vol) {
			coding := cell{}
			if vol.Erasure != nil {
				coding.Text = codingOf(vol.Erasure)
			}
			rows = append(rows, []cell{volumeCell(vol.ID), collectionCell(vol.Collection), volumeState(vol), {Text: vol.Replication},
				number(len(vol.Copies)), coding, shardsCell(vol), number(u.Blobs), size(u.Bytes), size(u.GarbageBytes), size(vol.DiskBytes())})
		}
	}
	v.tabulate("volume", rows, "Volume", "Collection", "State", "Replication", "Copies", "Erasure coding", "Shards", "Blobs", "Size", "Garbage", "On disk")
	if len(all) >= maxVolumes {
		v.Table.Caption += " among the first " + number(len(all)).Text + ". Search for the id of another one, or use the shell command volume.list"
		if id, err := strconv.ParseUint(v.Table.Search, 10, 32); err == nil {
			v.Links = []cell{volumeCell(uint32(id))}
		}
	}
	return nil
}

func (v *clusterVisit) showVolumes() error {
	v.Title, v.Section, v.Live = "Volumes", "Volumes", true
	v.offer("grow")
	v.offer("vacuum")
	v.offer("allCopies")
	v.showTransfers()
	return v.listVolumes(func(*client.Volume) bool { return true })
}

// showTransfers lists the volumes that are on their way to a server.
func (v *clusterVisit) showTransfers() {
	o, _ := v.overview.get(v.asking) // the list of volumes reports a missing leader
	for _, c := range o.Copyings[:min(len(o.Copyings), maxRows)] {
		v.Text += fmt.Sprintf("Volume %d: %s\n", c.Volume, c.Doing)
	}
}

func (v *clusterVisit) showVolume() error {
	v.Title, v.Section, v.Live = "Volume "+v.name, "Volumes", true
	id, _ := strconv.ParseUint(v.name, 10, 32) // there is no volume 0
	found, err := v.cfg.Client.VolumesOf(v.asking, uint32(id))
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return &refusal{fasthttp.StatusNotFound, "There is no such volume."}
	}
	vol := &found[0]
	if vol.Reason != "" {
		v.Findings = []finding{{Level: bad, What: problems.Sentence(vol.Reason)}}
	}
	v.Facts = []fact{{"State", volumeState(vol).Text, ""}, {"Collection", collectionCell(vol.Collection).Text, ""},
		{"Replication", vol.Replication, ""}, {"Time to live", cmp.Or(vol.TTL, "none"), ""}}
	// A volume that is not sealed has a policy too. The page is still of use without that, for example while the volume is being created.
	if status, err := v.cfg.Client.Erasure(v.asking, vol.ID); err == nil && len(status.Volumes) == 1 {
		vol.Erasure = &status.Volumes[0]
		v.Facts = append(v.Facts, erasureFacts(vol)...)
	}
	v.Facts = append(v.Facts, fact{"On disk", size(vol.DiskBytes()).Text, "All copies and shards."})
	v.drawHistory(subject{"volume", v.name}, usageOf(vol))
	var rows [][]cell
	var holders []string
	for _, c := range vol.Copies {
		role := cell{Text: "follower"}
		if c.Stray {
			role = cell{Text: "orphan replica", Class: warning}
		} else if holders = append(holders, c.Server); c.Server == vol.Primary {
			role.Text = "primary"
		}
		rows = append(rows, []cell{serverCell(c.Server), role, number(c.FileCount), size(c.DiskBytes()), {Text: cmp.Or(c.Reason, c.ReadOnlyReason)}})
	}
	noun := "server"
	if len(vol.Shards()) > 0 {
		noun, rows = "part", append(rows, shardRows(vol.Erasure)...)
	}
	v.tabulate(noun, rows, "Server", "Role", "Blobs", "Size", "Note")
	move := v.offer("move", "-volumeId", v.name)
	move[1].Choices, move[2].Choices = holders, v.running(v.asking, wire.RoleVolume)
	v.offer("vacuum", "-volumeId", v.name)
	v.offer("volumeCopies", "-volumeId", v.name, "-replication", vol.Replication)
	if vol.Erasure != nil {
		v.chooseErasure(&v.offer("volumeErasure", "-volumeId", v.name)[1], vol.Erasure.Wish, found)
	}
	for _, action := range []string{"readonly", "writable", "replicate", "check"} {
		v.offer(action, "name", v.name)
	}
	return nil
}

func (v *clusterVisit) showCollections() error {
	v.Title, v.Section, v.Live = "Collections", "Collections", true
	o, err := v.overview.get(v.asking)
	var rows [][]cell
	for _, name := range slices.Sorted(maps.Keys(o.Collections)) {
		u := o.Collections[name]
		rows = append(rows, []cell{collectionCell(name), number(u.Volumes), number(u.Blobs), size(u.Bytes), size(u.GarbageBytes)})
	}
	v.tabulate("collection", rows, "Collection", "Volumes", "Blobs", "Size of one copy", "Garbage in one copy")
	return err
}

func (v *clusterVisit) showCollection() error {
	v.Title, v.Section, v.Live = "Collection "+collectionCell(v.name).Text, "Collections", true
	o, err := v.overview.get(v.asking)
	if err != nil {
		return err
	}
	if _, ok := o.Collections[v.name]; !ok {
		return &refusal{fasthttp.StatusNotFound, "No running server has a volume of this collection."}
	}
	v.drawHistory(subject{"collection", v.name}, o.Collections[v.name])
	v.offer("collectionCopies", "-collection", v.name)
	v.showPolicy(v.name)
	if v.name != "" {
		v.offer("dropCollection", "name", v.name)
	}
	return v.listVolumes(func(vol *client.Volume) bool { return vol.Collection == v.name })
}
