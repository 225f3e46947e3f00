package shell

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

type erasureStatus struct {
	output
	collection string
	ids        []uint32
}

func (c *erasureStatus) Flags(f *Flags) {
	f.String(&c.collection, "collection", "name", "Only volumes of this collection; -collection= is the default one.", completeCollections)
	c.output.Flags(f)
	c.collection = notGiven
}

func (c *erasureStatus) Check(args []string) (err error) {
	c.ids, err = parseVolumes(args)
	return err
}

// erasureReport is what erasure.status prints.
type erasureReport struct {
	client.ErasureStatus
	Down []string `json:"down"` // volume servers
}

// erasureOf returns the status of some volumes, or for none the status of all that erasure coding concerns.
func erasureOf(ctx context.Context, e *Env, ids ...uint32) (all client.ErasureStatus, err error) {
	if len(ids) == 0 {
		all, err = e.Client.Erasure(ctx, 0)
		return all, oldMaster(err)
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		if id == 0 { // the client would ask for all volumes
			return all, fmt.Errorf("there is no volume %d", id)
		}
		one, err := e.Client.Erasure(ctx, id)
		if err != nil {
			return all, oldMaster(err)
		}
		one.Volumes = append(all.Volumes, one.Volumes...)
		one.Sets = slices.CompactFunc(append(all.Sets, one.Sets...), func(a, b client.ErasureSet) bool { return a.VolumeID == b.VolumeID })
		all = one
	}
	return all, nil
}

func (c *erasureStatus) Run(ctx context.Context, e *Env) error {
	status, err := erasureOf(ctx, e, c.ids...)
	if err != nil {
		return err
	}
	if c.collection != notGiven {
		status.Volumes = slices.DeleteFunc(status.Volumes, func(v client.ErasureVolume) bool { return v.Collection != c.collection })
		status.Sets = slices.DeleteFunc(status.Sets, func(s client.ErasureSet) bool { return s.Collection != c.collection })
		maps.DeleteFunc(status.Collections, func(name, _ string) bool { return name != c.collection })
	}
	servers, err := e.Client.AllServers(ctx)
	if err != nil {
		return err
	}
	report := erasureReport{ErasureStatus: status, Down: downHolders(status.Volumes...)}
	for _, s := range servers {
		if s.Down && !slices.Contains(report.Down, s.URL) {
			report.Down = append(report.Down, s.URL)
		}
	}
	slices.Sort(report.Down)
	return c.print(e, report, func(w io.Writer) { report.write(w, len(c.ids) > 0) })
}

// downHolders returns the servers that are down with shards of some volumes.
func downHolders(volumes ...client.ErasureVolume) []string {
	down := []string{}
	for i := range volumes {
		for _, s := range volumes[i].Shards {
			if s.State == "down" && !slices.Contains(down, s.Server) {
				down = append(down, s.Server)
			}
		}
	}
	return down
}

func (r *erasureReport) write(w io.Writer, withShards bool) {
	fmt.Fprintf(w, "Default policy: %s. With auto or a scheme, a volume is encoded %s.\n", r.Default, whenEncoded(&r.ErasureStatus))
	for _, name := range slices.Sorted(maps.Keys(r.Collections)) {
		fmt.Fprintf(w, "Policy of %s: %s.\n", collectionName(name), r.Collections[name])
	}
	if len(r.Volumes)+len(r.Sets) == 0 {
		fmt.Fprintln(w, "No volume is erasure-coded, or has a policy that asks for it.")
	} else if len(r.Volumes) > 0 {
		t := newTable(">VOLUME", "COLLECTION", ">SIZE", "POLICY", "STATE", "SCHEME", ">SHARDS", ">MARGIN", "STEP")
		for i := range r.Volumes {
			v := &r.Volumes[i]
			t.add(v.VolumeID, v.Collection, size(v.Size), v.Policy, v.State, v.Scheme, shardsOf(v), v.Margin, stepOf(v))
		}
		t.write(w)
	}
	if withShards && slices.ContainsFunc(r.Volumes, func(v client.ErasureVolume) bool { return len(v.Shards) > 0 }) {
		writeShards(w, r.Volumes)
	}
	var notes volumeNotes
	writeSets(w, r.Sets, &notes)
	for i := range r.Volumes {
		v := &r.Volumes[i]
		if notes.add(v.Reason, v.VolumeID); v.Failure != "" {
			notes.add("a step has failed, and is tried again: "+v.Failure, v.VolumeID)
		}
	}
	if notes.write(w); len(r.Down) > 0 {
		fmt.Fprintf(w, "Volume servers that are down: %s.\n", strings.Join(r.Down, " "))
	}
}

func writeSets(w io.Writer, sets []client.ErasureSet, notes *volumeNotes) {
	if len(sets) == 0 {
		return
	}
	fmt.Fprintln(w, "\nLarge objects are erasure-coded as stripes, in these sets of volumes:")
	t := newTable(">VOLUMES", "COLLECTION", ">SIZE", "STATE", "SCHEME", ">INTACT", ">MARGIN", "STEP")
	for _, s := range sets {
		t.add(fmt.Sprintf("%d-%d", s.VolumeID, s.VolumeID+uint32(s.Volumes)-1), s.Collection, size(s.Size), s.State, s.Scheme,
			fmt.Sprintf("%d/%d", s.Intact, s.Volumes), s.Margin, s.Doing)
		notes.add(s.Reason, s.VolumeID)
	}
	t.write(w)
}

// dissolvingText returns sentences that follow another sentence, without the last dot. It is empty if nothing dissolves.
func dissolvingText(d wire.Dissolving, will string) string {
	if d.Sets == 0 {
		return ""
	}
	return fmt.Sprintf(". %s of stripes %s dissolve: %s of large objects %s be stored again, which takes about %s on busy spinning disks",
		count(d.Sets, "set"), will, size(d.Bytes), will, amount.Age(time.Duration(d.Seconds)*time.Second))
}

func writeShards(w io.Writer, volumes []client.ErasureVolume) {
	t := newTable(">VOLUME", ">SHARD", "KIND", "SERVER", ">SIZE", "STATE")
	for i := range volumes {
		v := &volumes[i]
		for _, s := range v.Shards {
			kind, bytes := "data", ""
			if s.Number >= len(v.Shards)-v.Parity() {
				kind = "parity"
			}
			if s.Bytes > 0 {
				bytes = size(uint64(s.Bytes))
			}
			t.add(v.VolumeID, s.Number, kind, s.Server, bytes, s.State)
		}
	}
	fmt.Fprintln(w)
	t.write(w)
}

// shardsOf writes how many shards a volume has and should have, or "" for a volume without shards.
func shardsOf(v *client.ErasureVolume) string {
	if len(v.Shards) == 0 {
		return ""
	}
	intact := 0
	for _, shard := range v.Shards {
		if shard.State == "intact" { // an unknown shard is not missing, but does not count either
			intact++
		}
	}
	return fmt.Sprintf("%d/%d", intact, len(v.Shards))
}

func stepOf(v *client.ErasureVolume) string {
	switch {
	case v.Doing != "" && v.Bytes > 0:
		return fmt.Sprintf("%s (%s done)", v.Doing, size(uint64(v.Bytes)))
	case v.Doing == "" && v.Waits != "":
		return "waits: " + v.Waits
	}
	return v.Doing
}

func collectionName(name string) string {
	if name == "" {
		return "the default collection"
	}
	return "collection " + name
}

func whenEncoded(s *client.ErasureStatus) string {
	const day = 24 * 60 * 60
	quiet := (time.Duration(s.AfterSeconds) * time.Second).String()
	if s.AfterSeconds > 0 && s.AfterSeconds%day == 0 {
		quiet = count(int(s.AfterSeconds/day), "day")
	}
	return "when it is full, or has had no write for " + quiet
}
