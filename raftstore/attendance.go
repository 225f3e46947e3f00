package raftstore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"weed/internal/task/pause"
)

// Raft itself only knows who is missing while this server leads. So every server asks the other members itself,
// once per Timeouts.Heartbeat.

// Why a member is missing.
const (
	ReasonSilent   = "has not answered"
	ReasonStranger = "has belonged to another cluster"
)

// leaderless is the number of rounds without a leader after which the log names those that are missing: less is an
// ordinary election.
const leaderless = 3

// attendance knows which members are missing.
type attendance struct {
	part
	due      chan struct{} // a send asks for a round now
	stuck    atomic.Bool   // this server makes no progress
	caughtUp atomic.Bool   // this server has the log that the leader had a moment ago
	brake    brake
	// majorityIsDown says that too many voters for an election have refused their connections in the last round.
	majorityIsDown atomic.Bool

	mu       sync.Mutex
	absent   map[string]absence
	troubled map[string]absence // members that respond, and are of no use; this server may be one
	level    map[string]bool    // members whose log has kept up with the leader's log
	leader   string             // the other member that has said that it leads
	traits   map[string]traits  // as members have last said

	// Owned by attend.
	heard    map[string]admitReply // by members in the last round
	progress map[string]progress   // of those members, and of this server
	refusals []string              // why members that were reached in the last round did not answer
	rounds   int                   // without a leader
	told     string                // members that the log names as missing, "" while there is a leader
	long     map[string]bool       // members that the log has named as missing for long
	unwell   map[string]string     // troubles that the log has named, by member
}

type absence struct {
	since  time.Time
	reason string
}

func newAttendance(p part) *attendance {
	return &attendance{part: p, due: make(chan struct{}, 1), absent: map[string]absence{}, traits: map[string]traits{}, long: map[string]bool{}}
}

// of returns since when a member is missing and why, the zero value if it is not.
func (a *attendance) of(id string) absence {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.absent[id]
}

func (a *attendance) otherLeader() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.leader
}

func (a *attendance) traitsOf(id string) traits {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.traits[id]
}

// attend asks after the other members again and again until ctx ends, says who is missing, and has the right
// number of them vote.
func (a *attendance) attend(ctx context.Context) {
	for {
		next := pause.Tick(a.cfg.Timeouts.Heartbeat) // a slow round is followed at once
		a.callRoll(ctx)
		if ctx.Err() != nil {
			return
		}
		a.tellOfMajority()
		a.tellOfLongAbsence()
		a.tellOfTroubles()
		a.adjustBrake()
		a.store.balancer.balance(ctx)
		select {
		case <-ctx.Done():
			return
		case <-next:
		case <-a.due:
		}
	}
}

// callRoll says hello to all other members at once.
func (a *attendance) callRoll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*a.cfg.Timeouts.Heartbeat)
	defer cancel()
	own := a.store.messenger.about()
	if own.Stage != stageEmpty && own.Origin == "" {
		// A founder has its members one sync before its origin. Until then it would take the others for another cluster, and they it.
		return
	}
	voters, _ := a.store.voters()
	var mu sync.Mutex
	var calls sync.WaitGroup
	var refusals []string
	down := 0
	heard, absent := map[string]admitReply{}, map[string]string{}
	for _, id := range own.Members {
		// There may be many servers that never vote. They do not ask each other.
		if own.Stage == stageEmpty || id == a.cfg.ID || own.NeverVotes && !slices.Contains(voters, id) {
			continue
		}
		calls.Go(func() {
			reply, err := a.store.messenger.send(ctx, id, admitRequest{Op: opHello, Member: true, identity: own.identity, Cluster: own.Cluster})
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				if errors.Is(err, syscall.ECONNREFUSED) && slices.Contains(voters, id) {
					down++
				}
				if absent[id] = ReasonSilent; !isNetworkError(err) {
					refusals = append(refusals, err.Error())
				}
			case reply.Origin != "" && !own.sameCluster(reply.identity):
				absent[id] = ReasonStranger
				a.cfg.Meet(id, reply.Cluster)
				if a.store.onDisk != nil {
					a.store.onDisk.meetStranger(id, reply.Origin, own.Origin)
				}
			default:
				if heard[id] = reply; reply.Origin != "" {
					a.store.seats.hear(&reply)
				}
				if id == own.Leader { // this server's log is the leader's log
					a.store.identity.learnFounders(reply.Founders)
				}
			}
		})
	}
	calls.Wait()
	a.majorityIsDown.Store(len(voters)-down <= len(voters)/2)
	a.store.messenger.closeIdle(heard)
	a.heard, a.refusals = heard, refusals
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.traits, func(id string, _ traits) bool { return !slices.Contains(own.Members, id) })
	leader := ""
	for id, reply := range heard {
		if a.traits[id] = reply.traits; reply.Leader == id && (leader == "" || reply.LastIndex > heard[leader].LastIndex) {
			leader = id
		}
	}
	if a.leader != leader {
		a.leader = leader
		a.store.announce() // Leader may go by it
	}
	a.noteProgress(heard, own)
	before := a.absent
	a.absent = map[string]absence{}
	for id, reason := range absent {
		since := time.Now()
		if was, missing := before[id]; missing {
			since = was.since
		}
		a.absent[id] = absence{since, reason}
	}
}

// tellOfMajority tells the log once which voters are missing when there is no leader for want of them, again when
// others are, and when it is over.
func (a *attendance) tellOfMajority() {
	if leader, led := a.store.Leader(); led {
		if a.told != "" {
			a.logger.Info("raft: the "+a.words.server+"s have a leader again", "leader", leader)
		}
		a.rounds, a.told = 0, ""
		return
	}
	voters, _ := a.store.voters()
	missing := slices.DeleteFunc(slices.Sorted(slices.Values(voters)), func(id string) bool { return a.of(id).since.IsZero() })
	a.rounds++
	names := strings.Join(missing, " ")
	if a.rounds < leaderless || len(voters)-len(missing) > len(voters)/2 || names == a.told {
		return
	}
	a.told = names
	for _, refusal := range a.refusals {
		a.logger.Warn("raft: a "+a.words.server+" runs, but the connection fails", "reason", refusal)
	}
	a.logger.Warn("raft: there is no leader, because too many of the "+a.words.server+"s that vote are missing", "missing", names,
		"voters", len(voters), "needed", len(voters)/2+1, "do", "start them again; weed help "+a.words.recover+" says what to do if they are lost permanently")
}

// tellOfLongAbsence has the leader's log name each voter once that is missing for long, and say when it is back.
func (a *attendance) tellOfLongAbsence() {
	if !a.store.IsLeader() {
		clear(a.long)
		return
	}
	voters, _ := a.store.voters()
	for _, id := range voters {
		switch gone := a.of(id); {
		case gone.since.IsZero() || time.Since(gone.since) < a.cfg.LongAbsence || a.long[id]:
		default:
			a.long[id] = true
			a.logger.Warn("raft: a "+a.words.server+" that votes has been missing for a long time: another failure may lose the quorum",
				a.words.server, id, "reason", gone.reason, "since", gone.since.Format(time.RFC3339), "do", "start it again, or "+a.words.remove)
		}
	}
	maps.DeleteFunc(a.long, func(id string, _ bool) bool {
		back := a.of(id).since.IsZero()
		if back && slices.Contains(voters, id) {
			a.logger.Info("raft: a "+a.words.server+" that was missing for long is back", a.words.server, id)
		}
		return back
	})
}

// callAgain asks for a round of attendance now.
func (a *attendance) callAgain() {
	select {
	case a.due <- struct{}{}:
	default:
	}
}
