package filer

import (
	"context"
	"errors"
	"sync"

	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
)

// appeal follows a report that no master of the own store has taken. It reports whether the masters accept this server now.
func (r *storeReporter) appeal(ctx context.Context) bool {
	a := wire.Appeal{Store: r.pin.Line(), Server: r.Server, Metadata: true, Empty: r.report.Empty, Beside: r.pin.Beside}
	var to *clusterid.StrangerError
	ctx, cancel := context.WithTimeout(ctx, watchTime)
	defer cancel()
	for i, err := range r.probeMasters(ctx) {
		if err == nil {
			return false // a master of the own store runs
		} else if stranger, ok := errors.AsType[*clusterid.StrangerError](err); ok {
			to = stranger
		} else {
			a.Missed = append(a.Missed, r.addresses[i])
		}
	}
	if to == nil {
		return false
	}
	if to.Theirs == r.pin.Wanted {
		r.pin.Set(to.Theirs)
		return true
	}
	var verdict wire.AppealVerdict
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

// probeMasters asks all masters at once, and leaves half of the time to the appeal.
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
func (r *storeReporter) follows(verdict *wire.StoreVerdict) bool {
	own, theirs := r.pin.Line(), clusterid.LineOf(verdict.Cluster)
	if own.Differs(theirs) && own != verdict.OwnLine && theirs != r.pin.Wanted && !r.report.Empty {
		r.noteStranger((&clusterid.StrangerError{Server: "the leading master", Theirs: theirs, Own: own}).Error() +
			": correct -master. If the metadata is meant for those masters, start once with -acceptStore=" + theirs.String())
		return false
	}
	if r.stranger = ""; theirs != 0 && theirs != own {
		r.pin.Set(theirs)
	}
	r.pin.SetRefusal("")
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
