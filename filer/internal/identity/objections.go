package identity

import (
	"context"
	"fmt"

	"weed/internal/cluster/clusterid"
)

// AwaitObjections is the first half of Take: it announces a handover, and does not carry it out. It returns nil when no server has objected
// in time, and must be repeated until then. Errors: ErrWaiting, ErrInUse, and the store's.
func (i *Identity) AwaitObjections(ctx context.Context, to clusterid.Line) error {
	s, err := i.Look(ctx)
	if err != nil || s.Line == to {
		return err
	}
	switch t, h := &i.taking, i.handover; {
	case t.announced == 0:
		t.since = i.now()
		if t.announced, err = i.writeHandover(ctx, handover{From: s.Line, To: to}); err != nil {
			return err
		}
	case h.Objector != "":
		return fmt.Errorf("%w by %s, of the store %s", ErrInUse, h.Objector, s.Line)
	case h.version != t.announced:
		return fmt.Errorf("%w by a server that gives it to the store %s", ErrInUse, h.To)
	case i.now().Sub(t.since) >= objectionTime:
		return nil
	}
	return ErrWaiting
}
