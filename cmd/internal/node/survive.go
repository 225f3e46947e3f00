package node

import (
	"errors"
	"fmt"

	"weed/internal/blob"
	"weed/master"
	"weed/master/state"
)

// checkSurvive refuses the flags of a master that promise less than -survive.
func (f *masterFlags) checkSurvive(cfg *master.Config) error {
	replication := f.prefix + "defaultReplication"
	switch {
	case f.survive < 0 || f.survive > state.MaxLosses:
		return fmt.Errorf("-survive: give 1 or %d, not %d", state.MaxLosses, f.survive)
	case f.flags.Changed(replication) && cfg.DefaultReplication.Copies() <= f.survive:
		return errSurvivesLess(replication, cfg.DefaultReplication.String(), f.survive)
	case cfg.Erasure.Mode == state.Named && cfg.Erasure.Scheme.Parity < f.survive:
		return errSurvivesLess("erasure", cfg.Erasure.String(), f.survive)
	}
	return nil
}

func errSurvivesLess(flag, value string, losses int) error {
	return fmt.Errorf("-%s=%s survives fewer losses than -survive=%d: leave -%[1]s out", flag, value, losses)
}

// checkSurvive refuses a -survive that a machine with so many directories, or its cluster, can't keep.
func (p *serverPlan) checkSurvive(dirs int) error {
	losses := p.master.Survive
	if losses < 1 || losses > state.MaxLosses {
		return nil
	}
	files, err := blob.ParsePlacement(p.filer.Replication)
	switch need, machines := 2*losses+1, len(p.master.Peers); {
	case err == nil && p.filer.Replication != "" && files.Copies() <= losses:
		return errSurvivesLess("filer.defaultReplicaPlacement", p.filer.Replication, losses)
	case machines == 0 && p.flags.peers.isSet(): // that flag has an error of its own
	case machines > 0 && machines < need:
		return fmt.Errorf("-survive=%d counts machines in a cluster, and needs %d in -peers, because a majority must be left. The list has %d", losses, need, machines)
	case machines == 0 && !p.flags.disks.isSet():
		return errors.New("-survive needs -disks with several disks, or -peers with several machines")
	case machines == 0 && dirs < need:
		return fmt.Errorf("-survive=%d needs %d disks, and -disks has %d: the disks that are left must hold all %d copies of a new blob, and a majority of "+
			"the %[2]d copies of the metadata", losses, need, dirs, losses+1)
	}
	return nil
}
