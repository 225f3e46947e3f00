package sweep

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"weed/internal/http/httpx"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// documented matches the responses with the status 500 that the manual describes.
var documented = regexp.MustCompile(`Cannot grow volume group!|has run out of keys or of volume ids`)

// budgetBytes is the memory that a request may take. Most requests get less than a large body has.
func (t trial) budgetBytes() int64 {
	if t.isUpload() {
		return 256 << 20 // the default of -concurrentUploadLimitMB
	}
	return largeBytes * 5 / 8
}

// isUpload reports whether a server may rightly read a whole large body.
func (t trial) isUpload() bool {
	takesLarge := t.stores || t.path == wire.PathHeartbeat || t.path == wire.PathHeartbeatPacked || t.path == "/.weed/entries"
	return t.large != nil && takesLarge && t.hasBody() && t.caller.mayChange()
}

// mayChange reports whether a request may change the store if it is accepted.
func (t trial) mayChange() bool {
	return t.caller.mayChange() && (t.hasBody() || t.method == "DELETE" || t.method == "GET" && t.decides)
}

// isCommand reports whether a route is for operators or servers, which may rightly leave a store with a problem.
func (r *route) isCommand() bool { return !r.stores && r.door != gateway && r.door != website }

// isTurnedAway reports whether a response refuses the method or the caller.
func (t trial) isTurnedAway(got response) bool {
	return slices.Contains([]int{401, 403, 405, 501}, got.status) ||
		t.door == console && (t.method != "GET" && got.status == 404 || strings.Contains(got.header.Get("Location"), "/ui/login"))
}

// A sweep sends trials to a store, and judges what happens.
type sweep struct {
	*store
	sent      int
	reported  map[string]bool
	changed   bool    // the store has accepted a change
	commanded bool    // one of the changes was a command
	harmless  []trial // the trials since the last check that have reached a handler, except for accepted commands
	again     []trial // harmless trials whose effect a destructive command has hidden

	lastFailure time.Time // of a response that blames the server

	// A thin sweep leaves out most large uploads, and most variations of a request whose method or caller the route refuses.
	thin    bool
	refused map[attempt]bool
	draw    *rand.Rand
}

// report fails the test, once for each kind of fault of a route.
func (s *sweep) report(t trial, kind, details string) {
	if key := fmt.Sprint(t.route, kind, t.param); !s.reported[key] {
		s.reported[key] = true
		s.t.Errorf("%s: %s: %.2500s", t, kind, details)
	}
}

// runInOrder begins with the trials that must change nothing. They meet an empty store while it is still empty, and no command excuses their harm.
func (s *sweep) runInOrder(trials []trial) {
	s.run(slices.DeleteFunc(slices.Clone(trials), trial.mayChange))
	s.run(slices.DeleteFunc(trials, func(t trial) bool { return !t.mayChange() }))
}

// run sends trials, and wants a store that is well afterwards.
func (s *sweep) run(trials []trial) {
	for ; len(trials) > 0; trials, s.again = s.again, nil {
		for _, t := range trials {
			if !s.thin || t.isUsual() || !s.refused[t.attempt] && !t.isUpload() || s.draw.IntN(20) == 0 {
				s.try(t)
			}
		}
		s.check(trials[len(trials)-1])
	}
}

func (s *sweep) try(t trial) {
	began := time.Now()
	got := s.send(t.request(s.store))
	if s.sent++; httpx.IsFault(got.status, nil, nil) {
		s.lastFailure = time.Now()
	}
	alarms, grown := s.alarms(), int64(0)
	if time.Since(began) > time.Millisecond || s.sent%32 == 0 { // no server fills megabytes faster
		grown = s.growth()
	}
	if t.isUsual() {
		s.refused[t.attempt] = t.isTurnedAway(got)
	}
	switch {
	case alarms != "":
		s.report(t, "the log has an alarm", alarms)
	case got.status == 0:
		s.report(t, "no response", got.body)
	case got.status == http.StatusInternalServerError && !documented.MatchString(got.body):
		if s.commanded { // an earlier command may have destroyed what this request needs
			s.replace()
			s.try(t)
			return
		}
		s.report(t, "500", got.body)
	case grown > t.budgetBytes():
		s.report(t, "too much memory", fmt.Sprint(grown>>20, " MiB"))
	default:
		// A server delays each wrong login longer than the last one. And the next body could hide in memory that is free now.
		isBraked := (got.status == http.StatusUnauthorized || got.status == http.StatusForbidden) && time.Since(began) > 500*time.Millisecond
		if s.proceed(t, got); isBraked || grown > largeBytes/4 {
			s.check(t)
			s.renew()
		}
		return
	}
	s.renew()
}

// proceed prepares the store for the trial after t.
func (s *sweep) proceed(t trial, got response) {
	if t.door == console && (t.path == "/ui/logout" || t.path == "/ui/disown" || strings.Contains(got.header.Get("Location"), "/ui/login")) {
		delete(s.logins, t.caller)
	}
	changed := t.mayChange() && got.failure() == nil
	if changed && t.isCommand() {
		s.commanded = true
	} else if !t.isUpload() && !t.isTurnedAway(got) {
		s.harmless = append(s.harmless, t)
	}
	if !changed {
		return
	}
	s.changed = true
	if t.path == "/ui/actions" {
		s.finishJob(t, got.header.Get("Location"))
	}
	if err := s.findDestruction(t); err != nil {
		s.replace()
	}
}

// findDestruction looks where an accepted request can destroy something. It runs often, so it leaves the rest to check.
func (s *sweep) findDestruction(t trial) error {
	switch {
	case t.door == iam, t.door == mcAdmin:
		return s.checkAccounts()
	case t.path == "/ui/actions", t.path == "/delete":
		return cmp.Or(s.checkStatus(), s.checkIntact(), s.restoreItems())
	case t.isCommand() && (t.door == master || t.door == volume):
		return cmp.Or(s.checkStatus(), s.checkContent(volume, "/{kept}"))
	case t.door == filer && t.method == "DELETE":
		return cmp.Or(s.checkContent(gateway, "/photos/kept"), s.restoreItems())
	case t.method == "DELETE", t.method != "PUT" && t.stores, strings.HasPrefix(t.path, "/ui/object"):
		return s.restoreItems()
	}
	return nil
}

// finishJob confirms the question of an action in the console, and stops an action that takes long.
func (s *sweep) finishJob(t trial, page string) {
	if !strings.HasPrefix(page, "/ui/action?") {
		return
	}
	s.call(console, t.caller, "POST "+page, "answer=yes&token="+s.login(t.caller).token, "Content-Type", formType)
	s.call(console, t.caller, "POST "+page, "answer=no&token="+s.login(t.caller).token, "Content-Type", formType)
}

// check judges the store after the trials up to last.
func (s *sweep) check(last trial) {
	if !s.commanded { // servers report their failures to the master once a second
		pause.For(s.t.Context(), time.Until(s.lastFailure.Add(1500*time.Millisecond)))
	}
	err := s.checkWell()
	if err != nil && !s.commanded { // on a busy machine a heartbeat may be late
		err = poll(10*time.Second, s.checkWell)
	}
	if err != nil && s.commanded {
		s.replace()
	} else if err != nil {
		s.report(last, "the store is not well after this request, or an earlier one", err.Error())
		s.renew()
	}
	s.harmless = nil
}

// replace gives up a store that has accepted a destructive request.
func (s *sweep) replace() {
	if s.commanded {
		s.again = append(s.again, s.harmless...)
	}
	s.renew()
}

func (s *sweep) renew() {
	if alarms := s.alarms(); alarms != "" {
		s.t.Errorf("the log has an alarm: %.2500s", alarms)
	}
	s.store.renew()
	s.changed, s.commanded, s.harmless = false, false, nil
}
