package master

import (
	"errors"
	"log/slog"

	"weed/internal/cluster/clusterid"
	"weed/master/internal/async"
	"weed/master/internal/leadership"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/raftstore"
)

// Detach makes a copy of a stopped master's -mdir part of another store, whose id has 16 hexadecimal digits. The copies of all masters of the
// cluster must get the same id. The new cluster keeps the records, but forgets the addresses of all servers, and the state of the backups.
// Detach does nothing if the directory has that id already. Errors are those of raftstore.Detach.
func Detach(mdir, store string, logger *slog.Logger) error {
	line, err := clusterid.ParseLine([]byte(store))
	if err != nil || line == 0 {
		return clusterid.ErrMalformedLine
	}
	n := node.New(node.Config{MetaDir: mdir}, logger, async.RealTime{})
	leadership.New(n, nil, nil) // adds its tables to the node
	id, errDone := line.Cluster(), errors.New("the directory is detached already")
	err = raftstore.Detach(raftDir(mdir), logger, n.Machine, id, func() error {
		if n.Line() == line {
			return errDone
		}
		if err := n.Shared.Detach(id); err != nil {
			return err
		}
		n.Machine.Detach(state.ClusterID(id))
		for _, command := range node.ForgetAddresses(n.Machine) {
			if _, err := apply(n.Machine, command); err != nil {
				return err
			}
		}
		return nil
	})
	if errors.Is(err, errDone) {
		return nil
	}
	return err
}
