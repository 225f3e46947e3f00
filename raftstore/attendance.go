package raftstore

import (
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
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
	due      chan struct{} // a send asks for a round now
	stuck    atomic.Bool   // this server makes no progress
	caughtUp atomic.Bool   // this server has the log that the leader had a moment ago

	mu       sync.Mutex
	absent   map[string]absence
	troubled map[string]absence  // members that respond, and are of no use; this server may be one
	leader   string              // the other member that has said that it leads
	conns    map[string]net.Conn // idle, for the next roll call
	traits   map[string]traits   // as members have last said

	// Owned by attend.
	heard    map[string]admitReply // by members in the last round
	progress map[string]progress   // of those members, and of this server
	refusals []string              // why members that were reached in the last round did not answer
	rounds   int                   // without a leader
	told     string                // members that the log names as missing, "" while there is a leader
	long     map[string]bool       // members that the log has named as missing for long
	unwell   map[string]string     // troubles that the log has named, by member
	evenness int                   // rounds in which the number of voters was even for no good reason
}

type absence struct {
	since  time.Time
	reason string
}

func newAttendance() *attendance {
	return &attendance{due: make(chan struct{}, 1), absent: map[string]absence{}, conns: map[string]net.Conn{}, traits: map[string]traits{}, long: map[string]bool{}}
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

func (a *attendance) takeConn(id string) net.Conn {
	a.mu.Lock()
	defer a.mu.Unlock()
	conn := a.conns[id]
	delete(a.conns, id)
	return conn
}

func (a *attendance) keepConn(id string, conn net.Conn) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.conns[id] = conn
}

func (a *attendance) traitsOf(id string) traits {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.traits[id]
}

// attend asks after the other members again and again until ctx ends, says who is missing, and has the right
// number of them vote.
func (s *Store) attend(ctx context.Context) {
	tick := time.NewTicker(s.cfg.Timeouts.Heartbeat)
	defer tick.Stop()
	for {
		s.callRoll(ctx)
		if ctx.Err() != nil {
			return
		}
		s.tellOfMajority()
		s.tellOfLongAbsence()
		s.tellOfTroubles()
		s.balance(ctx)
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-s.attendance.due:
		}
	}
}

// callRoll says hello to all other members at once.
func (s *Store) callRoll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*s.cfg.Timeouts.Heartbeat)
	defer cancel()
	own := s.about()
	voters, _ := s.voters()
	var mu sync.Mutex
	var calls sync.WaitGroup
	var refusals []string
	heard, absent := map[string]admitReply{}, map[string]string{}
	for _, id := range own.Members {
		// There may be many servers that never vote. They do not ask each other.
		if own.Stage == stageEmpty || id == s.cfg.ID || own.NeverVotes && !slices.Contains(voters, id) {
			continue
		}
		calls.Go(func() {
			reply, err := s.send(ctx, id, admitRequest{Op: opHello, Member: true, Origin: own.Origin, Cluster: own.Cluster})
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				if absent[id] = ReasonSilent; !isNetworkError(err) {
					refusals = append(refusals, err.Error())
				}
			case reply.Origin != "" && reply.Origin != own.Origin:
				absent[id] = ReasonStranger
				s.cfg.Meet(id, reply.Cluster)
				if s.onDisk != nil {
					s.onDisk.meetStranger(id, reply.Origin, own.Origin)
				}
			default:
				heard[id] = reply
			}
		})
	}
	calls.Wait()
	a := s.attendance
	a.heard, a.refusals = heard, refusals
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.traits, func(id string, _ traits) bool { return !slices.Contains(own.Members, id) })
	for id, conn := range a.conns {
		if _, member := heard[id]; !member {
			_ = conn.Close()
			delete(a.conns, id)
		}
	}
	leader := ""
	for id, reply := range heard {
		if a.traits[id] = reply.traits; reply.Leader == id && (leader == "" || reply.LastIndex > heard[leader].LastIndex) {
			leader = id
		}
	}
	if a.leader != leader {
		a.leader = leader
		s.announce() // Leader may go by it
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
func (s *Store) tellOfMajority() {
	a := s.attendance
	if leader, led := s.Leader(); led {
		if a.told != "" {
			s.logger.Info("raft: the "+s.words.server+"s have a leader again", "leader", leader)
		}
		a.rounds, a.told = 0, ""
		return
	}
	voters, _ := s.voters()
	missing := slices.DeleteFunc(slices.Sorted(slices.Values(voters)), func(id string) bool { return a.of(id).since.IsZero() })
	a.rounds++
	names := strings.Join(missing, " ")
	if a.rounds < leaderless || len(voters)-len(missing) > len(voters)/2 || names == a.told {
		return
	}
	a.told = names
	for _, refusal := range a.refusals {
		s.logger.Warn("raft: a "+s.words.server+" runs, but the connection fails", "reason", refusal)
	}
	s.logger.Warn("raft: there is no leader, because too many of the "+s.words.server+"s that vote are missing", "missing", names,
		"voters", len(voters), "needed", len(voters)/2+1, "do", "start them again; weed help "+s.words.recover+" says what to do if they are lost for good")
}

// tellOfLongAbsence has the leader's log name each voter once that is missing for long, and say when it is back.
func (s *Store) tellOfLongAbsence() {
	a := s.attendance
	if !s.IsLeader() {
		clear(a.long)
		return
	}
	voters, _ := s.voters()
	for _, id := range voters {
		switch gone := a.of(id); {
		case gone.since.IsZero() || time.Since(gone.since) < s.cfg.LongAbsence || a.long[id]:
		default:
			a.long[id] = true
			s.logger.Warn("raft: a "+s.words.server+" that votes has been missing for a long time: another failure may lose the quorum",
				s.words.server, id, "reason", gone.reason, "since", gone.since.Format(time.RFC3339), "do", "start it again, or "+s.words.remove)
		}
	}
	maps.DeleteFunc(a.long, func(id string, _ bool) bool {
		back := a.of(id).since.IsZero()
		if back && slices.Contains(voters, id) {
			s.logger.Info("raft: a "+s.words.server+" that was missing for long is back", s.words.server, id)
		}
		return back
	})
}
