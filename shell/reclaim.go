package shell

import (
	"context"
	"errors"
	"fmt"
	"io"

	"weed/client"
)

var volumeReclaimSpec = Spec{
	Name: "volume.reclaim", Args: "[volumeId…]", Short: "Bring back what only orphan replicas have, and remove the orphans.",
	Long: "Each volume takes over the writes and deletes that only its orphan replica has. The orphan then becomes a member if\n" +
		"the volume lacks one, and is deleted otherwise. Without ids, the command handles the orphans of all volumes that exist.\n" +
		"The orphan of a deleted volume is deleted only if you name its id.",
	Example: "volume.reclaim", Complete: completeVolumes,
	New: func() Command { return new(volumeReclaim) },
}

type volumeReclaim struct {
	output
	consent
	ids []uint32
}

func (c *volumeReclaim) Flags(f *Flags) {
	c.consent.Flags(f)
	c.output.Flags(f)
}

func (c *volumeReclaim) Check(args []string) (err error) {
	c.ids, err = parseVolumes(args)
	return err
}

func (c *volumeReclaim) Run(ctx context.Context, e *Env) error {
	volumes, err := listVolumes(ctx, e, c.ids...)
	if err != nil {
		return err
	}
	var orphans []copyReport
	deleted := 0
	for i := range volumes {
		v := &volumes[i]
		if v.Column.Set != 0 && len(c.ids) == 0 { // the masters delete a former column by themselves
			continue
		}
		for k := range v.Copies {
			if at := &v.Copies[k]; at.Stray && (v.Primary != "" || len(c.ids) > 0) {
				if orphans = append(orphans, copyReport{ID: v.ID, From: at.Server}); v.Primary == "" {
					deleted++
				}
			}
		}
	}
	if len(orphans) > 0 {
		plan := fmt.Sprintf("This removes %s, after the volumes have taken over what they lack", count(len(orphans), "orphan replica", "orphan replicas"))
		if deleted > 0 {
			plan += fmt.Sprintf(". The blobs of %s of deleted volumes are not kept", count(deleted, "orphan"))
		}
		if err := c.obtain(ctx, e, plan); err != nil {
			return err
		}
	}
	done := []copyReport{}
	var failed error
	for _, one := range orphans { // one orphan that is refused does not hold up the others
		orphan := client.Orphan{VolumeID: one.ID, Server: one.From}
		_, err := e.follow(ctx, func() (client.Copying, error) { return e.Client.Reclaim(ctx, orphan) })
		if failed = errors.Join(failed, err); err == nil {
			done = append(done, one)
		} else if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(c.print(e, done, func(w io.Writer) {
		if len(orphans) == 0 {
			fmt.Fprintln(w, "There is no orphan replica to reclaim.")
		}
		for _, one := range done {
			fmt.Fprintf(w, "The orphan replica of volume %d on %s is reclaimed.\n", one.ID, one.From)
		}
	}), failed)
}
