package shell

import (
	"context"
	"fmt"
	"slices"

	"weed/client"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// isLeftoverColumn reports whether a column has no holder only because it is a leftover. The masters give a reason for a lost column.
func isLeftoverColumn(v *client.Volume, o *wire.Overview) bool {
	return isColumn(v) && copiesOf(v) == 0 && v.Reason == "" &&
		slices.ContainsFunc(o.Leftovers, func(l wire.Leftover) bool { return l.Set == v.Column.Set })
}

// giveUpLeftovers asks its own question, so that nobody deletes leftovers while giving up something else. Only the metadata knows whether
// they are garbage.
func (c *giveUp) giveUpLeftovers(ctx context.Context, e *Env, s *survey) error {
	names, partial, err := c.printLost(ctx, e, s)
	if err != nil {
		return err
	}
	leftovers := s.overview.Leftovers
	for _, l := range leftovers {
		if l.Set != 0 {
			fmt.Fprintf(e.Out, "leftover: pieces of large objects from volume %d on, %s\n", l.Volume, amount.Bytes(l.Bytes))
		} else {
			fmt.Fprintf(e.Out, "leftover: another volume %d on %s, %s\n", l.Volume, l.Server, amount.Bytes(l.Bytes))
		}
	}
	plan := fmt.Sprintf("This deletes the %s listed. ", count(len(leftovers), "leftover"))
	switch {
	case names > 0:
		plan += fmt.Sprintf("That may be the only data of the %s listed", count(names, "file or object", "files and objects"))
	case partial:
		plan += "That may be the only data of files or objects that could not be checked"
	default:
		plan += "No file or object of this store lacks data, but blobs without a name can't be checked"
	}
	if err := c.obtain(ctx, e, plan); err != nil {
		return err
	}
	// This follows the question, because versions may be locked while it is open.
	for i := 0; i < len(leftovers) && (names > 0 || partial); i++ {
		if locks := e.locksIn(ctx, leftovers[i].Volume); locks.mayExist() {
			return fmt.Errorf("nothing was given up, because the leftover of volume %d may be the only data of locked versions: "+
				"start the masters on their latest directories, or repair what weed check names", leftovers[i].Volume)
		}
	}
	for _, l := range leftovers {
		if err := e.Client.PostJSON(ctx, s.masters.Leader, wire.PathLeftoverGiveUp+l.Query(), struct{}{}, nil); err != nil {
			return explain(err)
		}
	}
	_, err = fmt.Fprintln(e.Out, "The masters delete the leftovers in the background. To see whether others remain:", e.advice.Command("weed status"))
	return err
}
