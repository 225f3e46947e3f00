package shell

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"weed/client"
)

var checkCommands = []Spec{
	{
		Name: "volume.check", Args: "[volumeId…]", Short: "Compare the copies of volumes byte by byte: all, or those that are named.",
		Long: "Each server reads its copies once, at the rate of -scrubMBps; blobs may be written and read meanwhile. It\n" +
			"fails when copies differ, are missing, or can't be compared. -scrub has the servers check every blob first, and repair\n" +
			"damaged blobs from another copy; it fails when damage is left. It also fails when shards are missing or damaged.",
		Example: "volume.check -scrub 3 4", Complete: completeVolumes,
		New: func() Command { return new(volumeCheck) },
	},
}

type volumeCheck struct {
	output
	volumeID string
	scrub    bool
	ids      []uint32
}

func (c *volumeCheck) Flags(f *Flags) {
	f.String(&c.volumeID, "volumeId", "id", "The same as an argument.", completeVolumes)
	f.Switch(&c.scrub, "scrub", "Check every blob, and repair damaged blobs.")
	c.output.Flags(f)
}

func (c *volumeCheck) Check(args []string) (err error) {
	if c.volumeID != "" {
		args = append([]string{c.volumeID}, args...)
	}
	c.ids, err = parseVolumes(args)
	return err
}

// checkReport is one volume as volume.check prints it.
type checkReport struct {
	client.VolumeCheck
	Collection string               `json:"collection"`
	Scrubs     []client.VolumeScrub `json:"scrubs,omitempty"`
	Lacks      []string             `json:"lacks,omitempty"`
}

// lostEnd reports whether a server's copy of a volume has lost the end of its log.
func lostEnd(v *client.Volume, server string) bool {
	return slices.ContainsFunc(v.Copies, func(at client.VolumeCopy) bool {
		return at.Server == server && !at.Stray && at.LostEnd
	})
}

// lacksOf says what a volume lacks. No comparison of the bytes that are there shows it.
func lacksOf(v *client.Volume) (lacks []string) {
	for i := range v.Copies {
		at := &v.Copies[i]
		if lostEnd(v, at.Server) {
			lacks = append(lacks, "the end of its log on "+at.Server)
		}
		if at.UnknownWrites && !at.Stray {
			lacks = append(lacks, "some unknown writes on "+at.Server)
		}
	}
	if v.Gaps.Lacking > 0 {
		lacks = append(lacks, count(int(v.Gaps.Lacking), "fragment"))
	}
	if isColumn(v) && copiesOf(v) == 0 {
		lacks = append(lacks, "all its fragments")
	} else if missing := wanted(v) - copiesOf(v); missing > 0 && !isColumn(v) {
		lacks = append(lacks, fmt.Sprintf("%d of its %d copies", missing, wanted(v)))
	}
	for _, s := range v.Shards() {
		if s.Missing() {
			lacks = append(lacks, fmt.Sprintf("shard %d (%s)", s.Number, strings.TrimSpace(s.Server+" "+s.State)))
		}
	}
	return lacks
}

func (c *volumeCheck) Run(ctx context.Context, e *Env) error {
	volumes, err := listVolumesWithShards(ctx, e, c.ids...)
	if err != nil {
		return err
	}
	reports, bad := []checkReport{}, 0
	for i := range volumes {
		v := &volumes[i]
		r := checkReport{Collection: v.Collection, Lacks: lacksOf(v)}
		if c.scrub {
			r.Scrubs = scrubCopies(ctx, e, v)
		}
		if c.scrub && v.Sealed { // the scrub may have found a damaged shard
			if err := e.Client.AttachErasure(ctx, volumes[i:i+1]); err != nil {
				return err
			}
			r.Lacks = lacksOf(v)
		}
		if r.VolumeCheck, err = e.Client.CheckVolume(ctx, v); err != nil {
			return err
		}
		reports = append(reports, r)
		if !r.good() {
			bad++
		}
	}
	if err := c.print(e, reports, func(w io.Writer) { printChecks(w, reports) }); err != nil {
		return err
	}
	if bad > 0 && slices.ContainsFunc(volumes, func(v client.Volume) bool { return v.Erasure != nil && v.Erasure.MissingShards() > 0 }) {
		return fmt.Errorf("%d of %s: shards or copies are missing or damaged", bad, count(len(reports), "volume"))
	}
	if bad > 0 {
		return fmt.Errorf("%d of %s: copies differ, are damaged, or could not be compared", bad, count(len(reports), "volume"))
	}
	return nil
}

// scrubCopies has the servers of a volume read it again, one after the other, since they mend from each other.
func scrubCopies(ctx context.Context, e *Env, v *client.Volume) (scrubs []client.VolumeScrub) {
	for i := range v.Copies {
		if v.Copies[i].Stray {
			continue
		}
		s, err := e.Client.ScrubVolume(ctx, v.Copies[i].Server, v.ID)
		if s.Server = v.Copies[i].Server; err != nil {
			s.Error = explain(err).Error()
		}
		scrubs = append(scrubs, s)
	}
	return scrubs
}

func (r *checkReport) good() bool {
	return r.Identical && len(r.Lacks) == 0 && !slices.ContainsFunc(r.Scrubs, func(s client.VolumeScrub) bool { return s.Error != "" || len(s.Damaged) > 0 })
}

func printChecks(w io.Writer, reports []checkReport) {
	t := newTable(">VOLUME", "COLLECTION", ">COPIES", ">LENGTH", "STATE", "SERVERS")
	for i := range reports {
		r := &reports[i]
		var servers []string
		for _, at := range r.Copies {
			servers = append(servers, at.Server)
		}
		t.add(r.ID, r.Collection, len(r.Copies), size(uint64(r.Length)), r.state(), strings.Join(servers, " "))
	}
	t.write(w)
	for i := range reports {
		reports[i].details(w)
	}
}

func (r *checkReport) state() string {
	switch {
	case len(r.Different) > 0:
		return "different"
	case !r.Identical:
		return "not compared"
	case len(r.Lacks) > 0:
		return "incomplete"
	case !r.good():
		return "damaged"
	case len(r.Copies) == 1:
		return "one copy"
	}
	return "identical"
}

// details says what is wrong with a volume.
func (r *checkReport) details(w io.Writer) {
	for _, what := range r.Lacks {
		fmt.Fprintf(w, "Volume %d lacks %s: volume.list shows what to do\n", r.ID, what)
	}
	for _, d := range r.Different {
		fmt.Fprintf(w, "Volume %d differs from byte %d to %d:", r.ID, d.Offset, d.Offset+d.Length)
		for _, at := range r.Copies {
			if crc, ok := d.Checksums[at.Server]; ok {
				fmt.Fprintf(w, " %s has %08x", at.Server, crc)
			}
		}
		fmt.Fprintln(w)
	}
	for _, at := range r.Copies {
		if at.Error != "" {
			fmt.Fprintf(w, "Volume %d on %s: %s\n", r.ID, at.Server, at.Error)
		}
	}
	for _, s := range r.Scrubs {
		if s.Error != "" {
			fmt.Fprintf(w, "Volume %d on %s was not read: %s\n", r.ID, s.Server, s.Error)
		}
		for _, d := range s.Damaged {
			fmt.Fprintf(w, "Volume %d on %s is damaged from byte %d to %d: %s\n", r.ID, s.Server, d.Offset, d.Offset+d.Length, d.Reason)
		}
	}
}
