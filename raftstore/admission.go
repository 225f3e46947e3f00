package raftstore

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"weed/internal/task/pause"
)

// Requests on channelAdmit: one JSON line each way. Then the connection ends, unless it is for the roll call of a member.
const (
	opHello  = "hello"  // who are you, and what do you know?
	opForget = "forget" // to the leader: I lost my state, take me out of the members
	opJoin   = "join"   // to the leader: add me as a member
	opRetire = "retire" // from the leader: a seat has a new generation
	opProbe  = "probe"  // from a leader with a bad disk: can you write right now?
	opTurn   = "turn"   // to the leader: may I do work that slows me down?
)

// Servers tell each other a version. Servers of the first release tell none, which is 0.
const (
	// Version is the version of the second release.
	Version = 1
	// LatestVersion is the version of this program. From 2 on, masters know changes of a placement.
	LatestVersion = 2
)

type admitRequest struct {
	Op   string `json:"op"`
	From string `json:"from"` // id of the server that asks
	// Was is another id that the same directory had before.
	Was     string `json:"was,omitempty"`
	Version int    `json:"version,omitempty"`
	// Member says that the sender counts the receiver among the members of its own cluster, of that identity and Cluster.
	Member  bool   `json:"member,omitempty"`
	Cluster string `json:"cluster,omitempty"`
	// Seat asks for a new generation, with opForget. opRetire sends Generations.
	Seat        string            `json:"seat,omitempty"`
	Generations map[string]uint64 `json:"generations,omitempty"`
	identity
	traits
}

// messenger sends and serves the requests of channelAdmit.
type messenger struct {
	part

	mu   sync.Mutex
	idle map[string]net.Conn // for the next roll call, by member
}

func (ms *messenger) takeConn(id string) net.Conn {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	conn := ms.idle[id]
	delete(ms.idle, id)
	return conn
}

func (ms *messenger) keepConn(id string, conn net.Conn) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.idle[id] = conn
}

// closeIdle closes the connections to all servers but the members that have responded.
func (ms *messenger) closeIdle(responded map[string]admitReply) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	for id, conn := range ms.idle {
		if _, member := responded[id]; !member {
			_ = conn.Close()
			delete(ms.idle, id)
		}
	}
}

// traits are what a server says about itself in every request and reply.
type traits struct {
	NeverVotes bool   `json:"neverVotes,omitempty"`
	Place      string `json:"place,omitempty"`
	Machine    string `json:"machine,omitempty"`
	Fast       bool   `json:"fast,omitempty"`
	// Sick says that the server has a damaged state, or a disk that takes no changes.
	Sick bool `json:"sick,omitempty"`
	// Trouble is Member.Trouble, as far as the disk is concerned.
	Trouble string `json:"trouble,omitempty"`
	// Seed says that the server is part of no cluster, and has a state with which it is going to found one.
	Seed bool `json:"seed,omitempty"`
}

func (ms *messenger) traits() traits {
	trouble := ms.store.diskTrouble()
	return traits{NeverVotes: ms.cfg.NeverVotes, Place: ms.cfg.Place, Machine: ms.cfg.Seat.Machine, Fast: ms.cfg.Seat.Fast, Trouble: trouble,
		Sick: trouble != "" || ms.store.onDisk != nil && !ms.store.onDisk.isHealthy(),
		Seed: ms.store.onDisk != nil && ms.store.onDisk.Seed && ms.store.stream.origin.Load() == nil}
}

// Stages of a server's own state.
const (
	stageEmpty   = "empty"   // no configuration
	stageFormed  = "formed"  // a bootstrap configuration, and no leader was ever heard of
	stageRunning = "running" // part of a cluster that has had a leader
)

type admitReply struct {
	ID    string `json:"id"`
	Stage string `json:"stage"`
	// Members are the configuration's ids, sorted; for an empty server those that it is willing to
	// bootstrap with.
	Members []string `json:"members"`
	Voters  []string `json:"voters,omitempty"`
	BadDisk bool     `json:"badDisk,omitempty"` // Trouble is also set for a damaged log, with which a server still votes
	Leader  string   `json:"leader,omitempty"`
	Cluster string   `json:"cluster,omitempty"` // of Config
	// Incarnation tells this server's directory from one that it had before.
	Incarnation string            `json:"incarnation"`
	LastIndex   uint64            `json:"lastIndex,omitempty"` // of its log
	Received    uint64            `json:"received,omitempty"`  // bytes of state that a DiskMachine has received
	Version     int               `json:"version,omitempty"`
	Error       string            `json:"error,omitempty"`
	Generations map[string]uint64 `json:"generations,omitempty"` // by seat
	identity
	standing
	traits
}

const maxAdmitBytes = 64 << 10

// about describes this server.
func (ms *messenger) about() admitReply {
	reply := admitReply{ID: ms.cfg.ID, Stage: stageRunning, Incarnation: ms.store.joiner.incarnation, LastIndex: ms.store.raft.LastIndex(),
		Cluster: ms.cfg.Cluster(), Version: LatestVersion, Generations: ms.store.seats.known(), traits: ms.traits()}
	for _, server := range ms.store.configuration() {
		if reply.Members = append(reply.Members, string(server.ID)); server.Suffrage == raft.Voter {
			reply.Voters = append(reply.Voters, string(server.ID))
		}
	}
	reply.BadDisk = ms.store.health.trouble() != ""
	slices.Sort(reply.Members)
	if reply.Leader, _ = ms.store.Leader(); reply.Leader == "" {
		reply.standing = ms.store.joiner.standing()
	}
	if ms.store.onDisk != nil {
		reply.Received = ms.store.onDisk.received.Load()
	}
	reply.identity = ms.store.identity.own()
	switch {
	case len(reply.Members) == 0 && len(ms.store.salvage.aside) > 0: // it is no founder
		reply.Stage = stageEmpty
	case len(reply.Members) == 0:
		reply.Stage, reply.Members = stageEmpty, ms.peers
	case ms.store.raft.LastIndex() <= 1: // the bootstrap entry is the first, a leader's first entry the second
		reply.Stage = stageFormed
	}
	return reply
}

// serveAdmission answers one request of another server. It reports whether a member of this cluster may ask again.
func (ms *messenger) serveAdmission(conn net.Conn) (again bool) {
	_ = conn.SetDeadline(time.Now().Add(ms.cfg.Timeouts.Request))
	var request admitRequest
	line, err := bufio.NewReader(io.LimitReader(conn, maxAdmitBytes)).ReadBytes('\n')
	if err != nil || json.Unmarshal(line, &request) != nil {
		return false
	}
	switch own := ms.store.identity.own(); {
	case request.Op == opHello:
		if request.Seed && request.From != ms.cfg.ID && ms.traits().Seed {
			defer func() { _ = ms.store.onDisk.meetState(request.From) }() // after the reply, from which the other seed learns the same
		}
		// A founder of an earlier release calls the roll before it has its origin.
		if request.Member && own.Origin != "" && request.Origin != "" && own.Origin != request.Origin {
			ms.cfg.Claimed(request.From, request.Cluster)
		}
	case own.hasOtherFounders(request.identity):
		err = otherCluster(request.From)
	default:
		err = ms.perform(&request)
	}
	reply := ms.about()
	if err != nil {
		reply.Error = err.Error()
	}
	if request.Op != opHello && request.Op != opProbe && request.Op != opTurn {
		ms.logger.Info("raft: "+request.Op+" asked for", "server", request.From, "error", reply.Error)
	}
	return json.NewEncoder(conn).Encode(reply) == nil && request.Member && request.Origin != "" && request.sameCluster(reply.identity)
}

// perform does what any request but opHello asks for.
func (ms *messenger) perform(request *admitRequest) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), ms.cfg.Timeouts.Request)
	defer cancel()
	switch request.Op {
	case opForget:
		if err = ms.cfg.Admit(request.Version); err == nil && request.Seat != "" {
			err = ms.store.seats.renew(ctx, request.Seat, request.From)
		}
		if err == nil {
			err = ms.store.RemoveServer(ctx, request.From)
		}
	case opRetire:
		err = ms.store.seats.record(request.Generations)
	case opJoin:
		if err = ms.cfg.Admit(request.Version); err == nil {
			err = ms.admit(ctx, request)
		}
	case opTurn:
		err = ms.store.turns.grant(request.From)
	case opProbe:
		within, cancel := context.WithTimeout(ctx, ms.cfg.Timeouts.Heartbeat*3/4)
		defer cancel()
		err = ms.store.health.test(within)
	default:
		err = fmt.Errorf("unknown request %q", request.Op)
	}
	return err
}

// admit makes a server a member. It takes the place of one that is the same server under another address.
func (ms *messenger) admit(ctx context.Context, request *admitRequest) error {
	if err := checkAddress(request.From); err != nil {
		return err
	}
	for _, m := range ms.store.Members() {
		if m.ID == request.From || m.ID == ms.cfg.ID {
			continue
		}
		moved := false
		if m.ID == request.Was { // unless somebody is still there, say because the directory was copied
			_, err := ms.ask(ctx, m.ID, opHello)
			moved = err != nil
		}
		if !moved && !ms.resolver.same(ctx, m.ID, request.From) {
			continue
		}
		ms.logger.Info("raft: a "+ms.words.server+" has a new address", "old", m.ID, "new", request.From)
		if err := ms.store.RemoveServer(ctx, m.ID); err != nil {
			return err
		}
	}
	if err := ms.store.balancer.add(ctx, request.From, false); err != nil || request.NeverVotes || ms.store.onDisk != nil {
		return err
	}
	// The server votes when it has caught up. A master does so within moments, and need not wait for the next roll call.
	defer ms.store.attendance.callAgain()
	ctx, cancel := context.WithTimeout(ctx, ms.cfg.Timeouts.Heartbeat)
	defer cancel()
	for goal := ms.store.raft.LastIndex(); pause.For(ctx, ms.cfg.Timeouts.Heartbeat/50); {
		if reply, err := ms.ask(ctx, request.From, opHello); err != nil || reply.LastIndex >= goal {
			break
		}
	}
	return nil
}

// ask sends a request to another server.
func (ms *messenger) ask(ctx context.Context, address, op string) (admitReply, error) {
	return ms.send(ctx, address, admitRequest{Op: op})
}

// send keeps the connection of a roll call for the next one, because a TLS handshake for each would be most of what an idle server does.
func (ms *messenger) send(ctx context.Context, address string, request admitRequest) (reply admitReply, err error) {
	request.From, request.Was, request.Version, request.traits = ms.cfg.ID, ms.store.joiner.was, LatestVersion, ms.traits()
	request.Founders = ms.store.identity.own().Founders
	var conn net.Conn
	if request.Member {
		conn = ms.takeConn(address)
	}
	if conn != nil {
		// The other server may have restarted, or be of a release that takes one request.
		if reply, err = ms.exchange(ctx, conn, &request); err != nil && ctx.Err() == nil {
			conn = nil
		}
	}
	if conn == nil {
		if conn, err = ms.store.stream.dialChannel(address, channelAdmit, min(ms.cfg.Timeouts.Request, 2*ms.cfg.Timeouts.Heartbeat)); err != nil {
			return reply, err
		}
		reply, err = ms.exchange(ctx, conn, &request)
	}
	if err != nil {
		return reply, fmt.Errorf("%s to %s: %w", request.Op, address, err)
	}
	if request.Member {
		ms.keepConn(address, conn)
	} else {
		_ = conn.Close()
	}
	if reply.Error != "" {
		return reply, fmt.Errorf("%s to %s: %s", request.Op, address, reply.Error)
	}
	return reply, nil
}

// exchange closes the connection if it fails.
func (ms *messenger) exchange(ctx context.Context, conn net.Conn, request *admitRequest) (reply admitReply, err error) {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	_ = conn.SetDeadline(time.Now().Add(ms.cfg.Timeouts.Request))
	if reply, err = roundTrip(conn, request); err != nil {
		_ = conn.Close()
	}
	return reply, err
}

func roundTrip(conn net.Conn, request *admitRequest) (reply admitReply, err error) {
	if err = json.NewEncoder(conn).Encode(request); err == nil {
		err = json.NewDecoder(io.LimitReader(conn, maxAdmitBytes)).Decode(&reply)
	}
	return reply, err
}
