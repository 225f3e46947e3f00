package node

import (
	"context"
	"fmt"
	"strings"

	"weed/internal/cluster/clusterid"
	"weed/internal/task/outage"
	"weed/master/state"
)

// Line returns the id of the store that this master serves, or 0 while the cluster has no id.
func (n *Node) Line() clusterid.Line {
	store, _ := n.Machine.Lines()
	return store
}

// Inherited returns the store that the cluster has taken over from other masters, or 0 if the cluster has begun its store.
func (l *Lineage) Inherited() clusterid.Line {
	if store, own := l.node.Machine.Lines(); store != own {
		return store
	}
	return 0
}

// IsBlank reports whether the cluster has never had a volume. Only then can no volume of another store collide with its own.
func (l *Lineage) IsBlank() bool { return l.node.Machine.LastVolumeID() == 0 }

// IsStranger reports whether a server with this store id belongs to another store.
// An heir also accepts its own line, because servers may have pinned that line before the cluster inherited.
func (l *Lineage) IsStranger(line clusterid.Line) bool {
	store, own := l.node.Machine.Lines()
	return line.Differs(store) && line != own
}

// Inherit takes over a store. See state.InheritStore.
func (l *Lineage) Inherit(ctx context.Context, line clusterid.Line, isFinal bool) error {
	if lacking := l.node.MastersLacking(state.InheritKind); len(lacking) > 0 {
		return fmt.Errorf("%w: these masters can take over the store %s only when all of them respond, and run this release: start or upgrade %s",
			ErrRefused, line, strings.Join(lacking, ", "))
	}
	if _, err := Propose(ctx, l.node.Store, state.InheritStore(line, isFinal)); err != nil {
		return err
	}
	l.node.Log.Warn("these masters had no records, and take over a store", "store", line.String())
	return nil
}

// InheritWanted takes over the store of -acceptStore. It comes before a term, in which the first volume would end that chance.
func (l *Lineage) InheritWanted(ctx context.Context) (err error) {
	switch wanted := l.node.Cfg.AcceptStore; {
	case !l.IsStranger(wanted):
	case l.IsBlank():
		err = l.Inherit(ctx, wanted, false)
		l.node.Troubles.Note(&notInherited, nil, err)
	default:
		l.node.Log.Error("the masters ignore -acceptStore, because they have volumes of another store: leave the flag out, or start them with empty directories",
			"store", l.node.Line().String(), "wanted", wanted.String())
	}
	return err
}

var notInherited = outage.Kind{Began: "this master does not lead yet, because it could not take over the store of -acceptStore"}
