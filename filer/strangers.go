package filer

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"weed/filer/internal/identity"
	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
)

// appeal follows a report that no master of the own store has taken. It reports whether the masters accept this server now.
func (r *storeReporter) appeal(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, watchTime)
	defer cancel()
	to, missed := r.findStranger(ctx)
	if to == nil {
		return false
	}
	a := wire.Appeal{Store: r.pin.Line(), Server: r.Server, Metadata: true, Empty: r.report.Empty, Beside: r.pin.Beside, Missed: missed}
	var verdict wire.AppealVerdict
	if to.Theirs == r.pin.Wanted {
		err := r.takeMetadata(ctx)
		if errors.Is(err, identity.ErrInUse) {
			_ = r.masters.PostJSON(ctx, to.Server, wire.PathAppeal, &a, &verdict) // only so that status shows this server
		}
		return err == nil
	}
	if r.masters.PostJSON(ctx, to.Server, wire.PathAppeal, &a, &verdict) != nil {
		verdict = wire.AppealVerdict{Refusal: to.Error()} // masters without a leader are strangers all the same
	}
	if verdict.Store == 0 {
		r.noteStranger(verdict.Refusal)
		return false
	}
	r.pin.Set(verdict.Store)
	return true
}

// beginInDoubt lets a server change nothing until its masters have responded. They may be down, or not know their store yet, and turn
// out to be those of a trial. A server with -acceptStore serves no reads either, because it would seem ready before its handover.
func (r *storeReporter) beginInDoubt() {
	r.pin.Doubt()
	if r.pin.Wanted != 0 {
		r.pin.SetRefusal("-acceptStore has not taken effect yet: this server waits for its metadata and its masters")
	}
}

// endDoubt follows a verdict of the store's own masters. It waits for the keys too, because a change may come with a key of the
// configuration that was revoked. The error is a *clusterid.CopyError.
func (r *storeReporter) endDoubt(ctx context.Context) error {
	if !r.pin.InDoubt() {
		return nil
	}
	if alone, err := r.isAlone(ctx); !alone {
		return err
	}
	within, cancel := context.WithTimeout(ctx, keysWait)
	defer cancel()
	if r.Keys == nil || r.Keys.Settled(within) {
		r.pin.Confirm()
	} else {
		r.pin.NoteMissingKeys()
	}
	return nil
}

// pinStore follows the first look at the metadata. If there is nothing to hand over, the server serves reads without its masters, as any other does.
func (r *storeReporter) pinStore(s identity.Status) {
	r.pin.Set(s.Line)
	if s.Empty || !s.Line.Differs(r.pin.Wanted) {
		r.pin.SetRefusal("")
	}
}

// takeMetadata is a step of -acceptStore. The server is closed until it succeeds.
func (r *storeReporter) takeMetadata(ctx context.Context) (err error) {
	if !r.report.Empty {
		err = r.identity.Take(ctx, r.pin.Wanted, r.alone)
	}
	switch {
	case errors.Is(err, identity.ErrInUse):
		r.noteStranger("-acceptStore is refused: " + err.Error() + ". A trial needs its own database. " +
			"If that store is lost permanently, stop its filers and gateways, and restart this server")
	case err != nil:
		r.noteStranger("-acceptStore has not taken effect yet: " + err.Error())
	default:
		r.pin.Set(r.pin.Wanted)
		r.report.Unchecked = !r.report.Empty // the first report follows without another look
	}
	return err
}

// errGivenAway ends a server. Closing it would not do, because its background work would delete chunks by the other store's metadata.
var errGivenAway = errors.New("this server stops, because its metadata now belongs to another store")

// defendMetadata objects to a handover, or returns errGivenAway if it is too late for that. A server that is refused does neither.
func (r *storeReporter) defendMetadata(ctx context.Context) error {
	if r.stranger != "" {
		return nil
	}
	if owner := r.identity.NewOwner(r.pin.Line()); owner != 0 {
		r.pin.SetRefusal(errGivenAway.Error())
		return fmt.Errorf("%w, %s, after a start with -acceptStore. Start this server with the masters of that store. "+
			"If that was a mistake, stop that store, and start this server once with -acceptStore=%s", errGivenAway, owner, r.pin.Line())
	}
	taker := r.identity.Taker(r.pin.Line())
	if taker == 0 || r.contact == unasked {
		return nil
	}
	// This may be a server of the new store that has started before its masters. Its next report closes it.
	if r.contact == unconfirmed {
		if master, _ := r.findStranger(ctx); master != nil && master.Theirs == taker {
			return nil
		}
	}
	_ = r.identity.Object(ctx, r.Server) // the next look tries again
	return nil
}

// contact is how far a server has got with its masters since its start.
type contact int

const (
	unasked     contact = iota
	unconfirmed         // a report was sent
	confirmed           // masters of the own store have taken a report
)

// findStranger returns a master of another store, and the masters that do not respond. It returns nil if a master of the own store runs.
func (r *storeReporter) findStranger(ctx context.Context) (found *clusterid.StrangerError, missed []string) {
	for i, err := range r.probeMasters(ctx) {
		if err == nil {
			return nil, nil
		} else if stranger, ok := errors.AsType[*clusterid.StrangerError](err); ok {
			found = stranger
		} else {
			missed = append(missed, r.addresses[i])
		}
	}
	return found, missed
}

// probeMasters asks all masters at once, and leaves half of the time to the appeal or the objection.
func (r *storeReporter) probeMasters(ctx context.Context) []error {
	ctx, cancel := context.WithTimeout(ctx, watchTime/2)
	defer cancel()
	results := make([]error, len(r.addresses))
	var probes sync.WaitGroup
	for i, master := range r.addresses {
		probes.Go(func() { results[i] = r.masters.GetJSON(ctx, master, wire.PathCommands, nil) })
	}
	probes.Wait()
	return results
}

// follows reports whether a verdict is of this server's store, and pins that store. Masters of releases up to 0.7.0 refuse no stranger themselves.
func (r *storeReporter) follows(ctx context.Context, verdict *wire.StoreVerdict) bool {
	own, theirs := r.pin.Line(), clusterid.LineOf(verdict.Cluster)
	if own.Differs(theirs) && own != verdict.OwnLine && !r.report.Empty {
		if theirs != r.pin.Wanted {
			r.noteStranger((&clusterid.StrangerError{Server: "the leading master", Theirs: theirs, Own: own}).Error() +
				": correct -master. If the metadata is meant for those masters, start once with -acceptStore=" + theirs.String())
			return false
		}
		if r.takeMetadata(ctx) != nil {
			return false
		}
	}
	if r.stranger = ""; theirs != 0 && theirs != own {
		r.pin.Set(theirs)
	}
	return true
}

// noteStranger closes the server. Deletions and small objects need no master, so the clients of a trial would otherwise change the real metadata.
func (r *storeReporter) noteStranger(reason string) {
	r.pin.SetRefusal("the metadata of this server belongs to another store than its masters: see weed status")
	if reason != r.stranger {
		r.stranger = reason
		r.log.Error("the masters belong to another store", "reason", reason)
	}
}
