package problems

import (
	"fmt"
	"slices"
	"time"

	"weed/internal/text/amount"
	"weed/internal/wire"
)

func ofUnreached(o *wire.Overview) []Problem {
	if len(o.Unreached) == 0 {
		return nil
	}
	var servers []string
	for _, u := range o.Unreached {
		servers = append(servers, u.Server)
	}
	return []Problem{New(ServerUnreachable, Fields{"server": servers[0], "names": some(servers, ", "), "reason": o.Unreached[0].Reason})}
}

// ofFailures returns one problem for all failed requests, because one cause fails them at many servers.
func ofFailures(o *wire.Overview) []Problem {
	ongoing := slices.DeleteFunc(slices.Clone(o.Failures), func(f wire.Failure) bool { return !f.Ongoing })
	if len(ongoing) == 0 {
		return nil
	}
	var places []string
	for _, f := range ongoing {
		places = append(places, fmt.Sprintf("%d (%s) at the %s %s", f.Count, f.Operation, f.Role, f.Server))
	}
	most := ongoing[0]
	return []Problem{New(RequestsFail, Fields{"requests": amount.Of(most.Count, "request"), "operation": most.Operation, "role": most.Role,
		"address": most.Server, "reason": most.Cause, "places": some(places, "; ")})}
}

// failureNotes names failures that have ended. They are no problem any more, or a repaired store would look broken.
func failureNotes(o *wire.Overview) []string {
	if len(o.Failures) == 0 || ofFailures(o) != nil {
		return nil
	}
	f := o.Failures[0]
	return []string{fmt.Sprintf("The %s %s failed %s (%s) until %s ago. %s", f.Role, f.Server, amount.Of(f.Count, "request"), f.Operation,
		amount.Age(time.Duration(f.AgeSeconds)*time.Second), Sentence(f.Cause))}
}
