package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"weed/client"
	"weed/internal/blob"
)

var volumeCommands = []Spec{
	{
		Name: "volume.list", Args: "[volumeId…]", Short: "List volumes: all, or those that are named and that the flags select.",
		Long: "COPIES shows the existing copies and the copies that the replication requires. The primary is the first server.\n" +
			"A dash means that no server has reported the value to the leader yet. For an erasure-coded volume, STATE shows the\n" +
			"scheme, and COPIES and SERVERS refer to its index. erasure.status lists the shards.",
		Example: "volume.list -collection=pictures -server=127.0.0.1:8080", Complete: completeVolumes,
		New: func() Command { return new(volumeList) },
	},
	{
		Name: "volume.grow", Short: "Create volumes in advance.",
		Example: "volume.grow -count=4 -collection=pictures -replication=001",
		New:     func() Command { return &volumeGrow{count: 1} },
	},
	{
		Name: "volume.mark", Args: "volumeId…", Short: "Make all copies of volumes read-only, or writable again.",
		Long: "-writable undoes -readonly. A volume that is read-only for another reason stays read-only: volume.list\n" +
			"shows the reason.",
		Example: "volume.mark -readonly 3 4", Complete: completeVolumes,
		New: func() Command { return new(volumeMark) },
	},
	{
		Name: "volume.vacuum", Short: "Free the space of deleted and replaced blobs.",
		Long: "The command returns when the vacuum is done. Reads and writes continue meanwhile. Volumes with a missing copy are\n" +
			"skipped. The log of the leading master says why a volume was not vacuumed.",
		Example: "volume.vacuum -garbageThreshold=0.1 -volumeId=3",
		New:     func() Command { return new(volumeVacuum) },
	},
}

// listVolumes lists the volumes of some ids, all for none. One that is not there is an error.
func listVolumes(ctx context.Context, e *Env, ids ...uint32) ([]client.Volume, error) {
	if len(ids) == 0 {
		return e.Client.VolumeList(ctx)
	}
	volumes, err := e.Client.VolumesOf(ctx, ids...)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if !slices.ContainsFunc(volumes, func(v client.Volume) bool { return v.ID == id }) {
			return nil, fmt.Errorf("there is no volume %d", id)
		}
	}
	return volumes, nil
}

// listVolumesWithShards is listVolumes with the status of the erasure-coded volumes.
func listVolumesWithShards(ctx context.Context, e *Env, ids ...uint32) ([]client.Volume, error) {
	volumes, err := listVolumes(ctx, e, ids...)
	if err != nil {
		return nil, err
	}
	return volumes, e.Client.AttachErasure(ctx, volumes)
}

// parseVolumes reads volume ids.
func parseVolumes(args []string) ([]uint32, error) {
	var ids []uint32
	for _, arg := range args {
		id, err := blob.ParseVolumeID(arg)
		if err != nil {
			return nil, usageErrorf("%q is not a volume id", arg)
		}
		ids = append(ids, uint32(id))
	}
	return ids, nil
}

// copiesOf counts the copies, strays aside.
func copiesOf(v *client.Volume) (n int) {
	for i := range v.Copies {
		if !v.Copies[i].Stray {
			n++
		}
	}
	return n
}

// contents returns the copy that tells what a volume holds: the primary's, or another one while that has not
// reported; nil while none has. A master that has just begun to lead knows of copies, but not yet what is in them.
func contents(v *client.Volume) *client.VolumeCopy {
	for i := range v.Copies {
		if c := &v.Copies[i]; !c.Stray && c.SizeBytes > 0 { // the file of a copy has a superblock at least
			return c
		}
	}
	return nil
}

// figures writes what a volume holds for a table; nothing where it is not known.
func figures(v *client.Volume) (files, used, garbage string) {
	c := contents(v)
	if c == nil {
		return "", "", ""
	}
	return strconv.FormatUint(c.FileCount, 10), size(v.Size()), size(c.DeletedByteCount)
}

// wanted counts the copies that the placement asks for.
func wanted(v *client.Volume) int {
	placement, err := blob.ParsePlacement(v.Replication)
	if err != nil {
		return 1
	}
	return placement.Copies()
}

// replicationOf returns the scheme for a column, whose one copy says nothing about what it survives.
func replicationOf(v *client.Volume) string {
	if isColumn(v) {
		return fmt.Sprintf("%d+%d", v.Column.Data, v.Column.Parity)
	}
	return v.Replication
}

type volumeList struct {
	output
	collection string
	server     string
	kind       string
	ids        []uint32
}

// listedVolume is one volume as volume.list prints it.
type listedVolume struct {
	*client.Volume
	Kind string `json:"kind"`
}

func (c *volumeList) Flags(f *Flags) {
	f.String(&c.collection, "collection", "name", "Only volumes of this collection.", completeCollections)
	f.String(&c.server, "server", "host:port", "Only volumes with a copy or a shard on this server.", completeServers)
	f.String(&c.kind, "kind", "kind", "Only this kind: volume, or column. A column holds fragments of stripes, and has no backup of its own.",
		func(context.Context, *Env) ([]string, error) { return []string{kindColumn, kindVolume}, nil })
	c.output.Flags(f)
}

func (c *volumeList) Check(args []string) (err error) {
	if c.kind != "" && c.kind != kindVolume && c.kind != kindColumn {
		return usageErrorf("-kind: %q is not a kind: give volume or column", c.kind)
	}
	c.ids, err = parseVolumes(args)
	return err
}

func (c *volumeList) selects(v *client.Volume) bool {
	return (c.collection == "" || v.Collection == c.collection) && (c.kind == "" || kindOf(v) == c.kind) &&
		(c.server == "" || slices.ContainsFunc(v.Copies, func(at client.VolumeCopy) bool { return at.Server == c.server }) ||
			slices.ContainsFunc(v.Shards(), func(s client.ErasureShard) bool { return s.Server == c.server }))
}

func (c *volumeList) Run(ctx context.Context, e *Env) (err error) {
	if c.server, err = e.findServer(ctx, c.server); err != nil {
		return err
	}
	volumes, err := listVolumesWithShards(ctx, e, c.ids...)
	if err != nil {
		return err
	}
	volumes = slices.DeleteFunc(volumes, func(v client.Volume) bool { return !c.selects(&v) })
	if len(volumes) == 0 && c.server != "" {
		fmt.Fprintf(e.Err, "No such volume is on %s. server.list lists the servers.\n", c.server)
	}
	listed := make([]listedVolume, len(volumes))
	for i := range volumes {
		listed[i] = listedVolume{&volumes[i], kindOf(&volumes[i])}
	}
	return c.print(e, listed, func(w io.Writer) {
		t := newTable(">VOLUME", "COLLECTION", "REPLICATION", "TTL", ">COPIES", ">FILES", ">SIZE", ">GARBAGE", "STATE", "SERVERS")
		for i := range volumes {
			v := &volumes[i]
			files, used, garbage := figures(v)
			t.add(v.ID, v.Collection, replicationOf(v), v.TTL, fmt.Sprintf("%d/%d", copiesOf(v), wanted(v)), files,
				used, garbage, stateOf(v), serversOf(v))
		}
		t.write(w)
		writeReasons(w, volumes)
	})
}

// volumeNotes collects sentences about volumes, so that each is written once for all its volumes.
type volumeNotes struct {
	texts []string
	ids   map[string][]uint32
}

// add ignores an empty text.
func (n *volumeNotes) add(text string, id uint32) {
	if text == "" {
		return
	}
	if n.ids == nil {
		n.ids = map[string][]uint32{}
	}
	if n.ids[text] == nil {
		n.texts = append(n.texts, text)
	}
	n.ids[text] = append(n.ids[text], id)
}

func (n *volumeNotes) write(w io.Writer) {
	for _, text := range n.texts {
		fmt.Fprintf(w, "Volume %s: %s.\n", idRanges(n.ids[text]), text)
	}
}

// writeReasons says why volumes are not served as they should, and what helps.
func writeReasons(w io.Writer, volumes []client.Volume) {
	var notes volumeNotes
	for i := range volumes {
		notes.add(volumes[i].Reason, volumes[i].ID)
		for _, c := range volumes[i].Copies {
			if c.Stray && c.Reason != "" {
				notes.add("the copy on "+c.Server+" is an orphan replica: "+c.Reason, volumes[i].ID)
			}
		}
	}
	notes.write(w)
}

// idRanges writes ids, which are in order, such as 1-3 7.
func idRanges(ids []uint32) string {
	var b strings.Builder
	for i := 0; i < len(ids); {
		last := i
		for last+1 < len(ids) && ids[last+1] == ids[last]+1 {
			last++
		}
		if i > 0 {
			b.WriteByte(' ')
		}
		fmt.Fprint(&b, ids[i])
		if last > i {
			fmt.Fprintf(&b, "-%d", ids[last])
		}
		i = last + 1
	}
	return b.String()
}

// stateOf says whether a volume takes blobs, and why it does not where that is known.
func stateOf(v *client.Volume) string {
	if c := v.Column; c.Set != 0 && copiesOf(v) > 0 {
		return fmt.Sprintf("stripes %d+%d", c.Data, c.Parity)
	}
	if v.Writable {
		return "writable"
	}
	if copiesOf(v) == 0 && v.Reason != "" {
		return "away"
	}
	if coded := v.Erasure; coded != nil {
		state := strings.TrimSpace(coded.State + " " + coded.Scheme)
		if missing := coded.MissingShards(); missing > 0 {
			state += ": " + count(missing, "shard") + " missing"
		}
		return state
	}
	var reasons []string
	add := func(reason string) {
		if reason != "" && !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	for i := range v.Copies {
		if c := &v.Copies[i]; c.ReadOnly && !c.Stray {
			for reason := range strings.SplitSeq(c.ReadOnlyReason, ", ") {
				add(reason)
			}
		}
	}
	if copiesOf(v) < wanted(v) {
		add("copies missing")
	}
	if len(reasons) == 0 {
		return "read-only"
	}
	return "read-only: " + strings.Join(reasons, ", ")
}

func serversOf(v *client.Volume) string {
	var servers []string
	for i := range v.Copies {
		server := v.Copies[i].Server
		if v.Copies[i].Stray {
			server += " (orphan)"
		}
		servers = append(servers, server)
	}
	return strings.Join(servers, " ")
}

type volumeGrow struct {
	noArgs
	output
	count int
	like  client.AssignOptions
}

func (c *volumeGrow) Flags(f *Flags) {
	f.Count(&c.count, "count", "number", "How many to create, 1 by default.")
	f.String(&c.like.Collection, "collection", "name", "The collection that they are for.", completeCollections)
	f.String(&c.like.Replication, "replication", "xyz", "Three digits for their copies. The default is the masters' setting.", nil)
	f.String(&c.like.TTL, "ttl", "time", "How long their blobs live, such as 3m, 4h or 5d; for ever by default.", nil)
	f.String(&c.like.DataCenter, "dataCenter", "name", "Where their primaries must be.", completeDataCenters)
	f.String(&c.like.Rack, "rack", "name", "Where in the data center.", completeRacks)
	c.output.Flags(f)
}

func (c *volumeGrow) Check(args []string) error {
	if _, err := blob.ParsePlacement(c.like.Replication); err != nil {
		return usageErrorf("-replication: %v", err)
	}
	if _, err := blob.ParseTTL(c.like.TTL); err != nil {
		return usageErrorf("-ttl: %v", err)
	}
	return c.noArgs.Check(args)
}

func (c *volumeGrow) Run(ctx context.Context, e *Env) error {
	made, err := e.Client.Grow(ctx, c.count, c.like)
	if err != nil {
		return err
	}
	err = c.print(e, map[string]int{"asked": c.count, "made": made}, func(w io.Writer) {
		fmt.Fprintf(w, "%s created.\n", count(made, "volume"))
	})
	if err == nil && made < c.count {
		return fmt.Errorf("only %d of %s could be created: the log of the leader says why", made, count(c.count, "volume"))
	}
	return err
}

type volumeMark struct {
	output
	readOnly, writable bool
	ids                []uint32
}

func (c *volumeMark) Flags(f *Flags) {
	f.Switch(&c.readOnly, "readonly", "Refuse new blobs.")
	f.Switch(&c.writable, "writable", "Accept new blobs again.")
	c.output.Flags(f)
}

func (c *volumeMark) Check(args []string) (err error) {
	switch {
	case c.readOnly == c.writable:
		return usageErrorf("give either -readonly or -writable")
	case len(args) == 0:
		return usageErrorf("the id of a volume is needed")
	}
	c.ids, err = parseVolumes(args)
	return err
}

// markReport is one volume as volume.mark prints it.
type markReport struct {
	ID       uint32   `json:"id"`
	ReadOnly bool     `json:"readOnly"` // what the operator wants
	Servers  []string `json:"servers"`  // all that hold a copy
}

func (c *volumeMark) Run(ctx context.Context, e *Env) error {
	reports := []markReport{} // of those that are done, also when another fails
	var failed error
	for _, id := range c.ids {
		servers, err := e.Client.MarkVolume(ctx, id, c.readOnly)
		if err != nil {
			failed = err
			break
		}
		reports = append(reports, markReport{id, c.readOnly, servers})
	}
	err := c.print(e, reports, func(w io.Writer) {
		state := "no longer marked read-only"
		if c.readOnly {
			state = "marked read-only"
		}
		for _, r := range reports {
			fmt.Fprintf(w, "Volume %d is %s on %s.\n", r.ID, state, strings.Join(r.Servers, ", "))
		}
	})
	return errors.Join(err, failed)
}

func completeVolumes(ctx context.Context, e *Env) ([]string, error) {
	volumes, err := e.Client.VolumeList(ctx)
	var ids []string
	for i := range volumes {
		ids = append(ids, strconv.FormatUint(uint64(volumes[i].ID), 10))
	}
	return ids, err
}
