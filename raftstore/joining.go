package raftstore

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// joiner makes this server a member: it founds a cluster, joins one, or has its new address recorded.
type joiner struct {
	part
	// Both are set before Raft starts.
	incarnation string // of the directory
	was         string // the address under which the directory was last used, if it is another one and still a member
}

// startTogether is how long the masters of a cluster may take to start one after the other. Until then a waitingError is
// no trouble.
const startTogether = 10 * time.Second

// waitingError says that other masters are needed first.
type waitingError string

func (e waitingError) Error() string { return string(e) }

// seekAdmission asks around until this server is a member of a cluster with a leader.
func (j *joiner) seekAdmission(ctx context.Context) {
	tick := time.NewTicker(j.cfg.Timeouts.Heartbeat / 2)
	defer tick.Stop()
	began := time.Now()
	for complaint := ""; ; {
		changed := j.store.LeaderChanges()
		added, err := j.admission(ctx)
		// After a request to join that failed, being listed proves nothing: the entry may be taken back.
		if added || err == nil && j.settled() {
			if err := errors.Join(j.ownDirectory(), j.store.forgotten.clear()); err != nil {
				j.logger.Warn("raft: the next start may not know this server's last address", "error", err)
			}
			return
		}
		var early waitingError
		if errors.As(err, &early) && time.Since(began) < startTogether {
			err = nil
		}
		if err != nil && err.Error() != complaint && ctx.Err() == nil {
			complaint = err.Error()
			j.logger.Warn("raft: "+j.words.server+"s disagree or are missing", "reason", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-tick.C:
		}
	}
}

// settled says whether this server is a member of a cluster that has a leader.
func (j *joiner) settled() bool {
	own := j.store.messenger.about()
	return own.Stage != stageEmpty && own.Leader != "" && slices.Contains(own.Members, j.cfg.ID)
}

// admission takes one step of the table in the package comment. It says whether the leader has added this
// server to the members, which is the last step: all that is left is to wait for its log. An error says
// what is in the way.
func (j *joiner) admission(ctx context.Context) (added bool, err error) {
	own := j.store.messenger.about()
	replies, silent, odd := j.survey(ctx, own)
	if own.Seed {
		return false, j.seed(replies, cmp.Or(odd, j.waitingFor(silent)))
	}
	peers := j.founding(ctx, replies)
	var running []admitReply // of one cluster; this server's, if it is part of one
	leader, member := "", false
	founders := []string{j.incarnation} // servers that would form a cluster of just these peers
	for _, r := range replies {
		switch {
		case r.Stage != stageRunning && (own.Stage != stageEmpty || own.NeverVotes):
		case r.Seed:
			odd = waitingError(r.ID + " has the data, and founds the cluster when all peers have responded")
		case r.Stage != stageRunning && !slices.Equal(r.Members, peers) && (r.Stage == stageFormed || slices.Equal(peers, j.peers)):
			// Lists with names and addresses differ until all masters have said what they call themselves.
			odd = waitingError(fmt.Sprintf("%s has peers %v, this %s has %v", r.ID, r.Members, j.words.server, j.peers))
		case r.Stage == stageFormed && !slices.Contains(r.Founders, j.incarnation):
			// It may have been bypassed by a cluster that this server was part of, and has forgotten. Mostly this server
			// has only been started last, and the others elect a leader within a moment.
			odd = waitingError(r.ID + " has founded the cluster without this " + j.words.server + ", which waits for a leader")
		case r.Stage != stageRunning:
			founders = append(founders, r.Incarnation)
		case own.Stage != stageEmpty && !own.sameCluster(r.identity):
			return false, j.strangerAt(&r)
		case len(running) > 0 && !r.sameCluster(running[0].identity):
			return false, fmt.Errorf("%s and %s belong to different clusters", running[0].ID, r.ID)
		default:
			running = append(running, r)
			if r.Leader != "" && r.Leader != j.cfg.ID {
				leader, member = r.Leader, slices.Contains(r.Members, j.cfg.ID)
			}
		}
	}
	switch {
	case own.Stage != stageEmpty && leader != "" && !member:
		return j.join(ctx, leader)
	case own.Stage != stageEmpty && leader == "" && own.Leader == "":
		done, err := j.regroup(ctx, own, running)
		return done && err == nil, err
	case own.Stage != stageEmpty:
		return false, nil
	case leader != "":
		return j.comeBack(ctx, leader)
	case len(running) > 0:
		return false, waitingError(fmt.Sprintf("the cluster of %v has no leader; this %s has no state and waits. If most of them have "+
			"lost their state, see weed help %s", running[0].Members, j.words.server, j.words.recover))
	case len(j.store.salvage.aside) > 0:
		return false, waitingError(j.store.salvage.awaitsLeader().Error())
	case own.NeverVotes:
		return false, cmp.Or(odd, j.waitingFor(silent), error(waitingError("the peers have not founded the cluster yet")))
	case j.cfg.WaitForAll && len(founders) < len(peers):
		return false, cmp.Or(j.waitingFor(silent), odd, error(waitingError(fmt.Sprintf("%v names a server twice", j.peers))))
	case len(founders) <= len(j.peers)/2 && odd != nil:
		return false, odd
	case len(founders) <= len(j.peers)/2:
		return false, waitingError(fmt.Sprintf("%d of %d masters of %v are up", len(founders), len(j.peers), j.peers))
	}
	return false, j.form(peers, founders)
}

// strangerAt says what to do about a server of another cluster. A stranger at a former address is in the way, too: the other servers of this
// store still know their former addresses, and must not be led there.
func (j *joiner) strangerAt(r *admitReply) error {
	if j.store.forgotten.addresses.Load() != nil {
		return fmt.Errorf("%w: this %s is a detached copy, and all machines of a copy need the same store id: stop them, and run weed detach on "+
			"each of them with one -store", otherCluster(r.ID), j.words.server)
	}
	if j.was != "" && !slices.Contains(j.peers, r.ID) {
		return fmt.Errorf("another cluster runs at the former addresses of this one, %v: stop that cluster until this one has started and "+
			"recorded its new addresses", r.Members)
	}
	return fmt.Errorf("%w, of %v: stop one of them, and empty its directory if it shall join the other", otherCluster(r.ID), r.Members)
}

// waitingFor names the peers that have not answered. It returns nil if all have.
func (j *joiner) waitingFor(silent []string) error {
	if len(silent) == 0 {
		return nil
	}
	return waitingError("the cluster is founded when all peers have responded: " + strings.Join(silent, "; "))
}

// seed founds a cluster with this server's state, alone, when all peers have said that they have none. They join afterwards.
func (j *joiner) seed(replies []admitReply, missing error) error {
	for _, r := range replies {
		if r.Seed || r.Stage != stageEmpty {
			return j.store.onDisk.meetState(r.ID)
		}
	}
	if missing != nil {
		return missing
	}
	return j.form([]string{j.cfg.ID}, []string{j.incarnation})
}

// founding returns the ids with which this server would bootstrap: its own list, unless masters that advertise names
// and addresses in a mixture make different lists of the same peers, so that no majority has one in common. Then it is
// what they advertise, which all know once all are up. Lists don't change while a server runs, so all decide alike.
func (j *joiner) founding(ctx context.Context, replies []admitReply) []string {
	ids := []string{j.cfg.ID}
	for _, r := range replies {
		ids = append(ids, r.ID)
	}
	if slices.Sort(ids); len(ids) != len(j.peers) {
		return j.peers
	}
	alike := map[string]int{strings.Join(j.peers, ","): 1}
	for _, r := range replies {
		if r.Stage == stageFormed && slices.Equal(r.Members, ids) {
			continue
		}
		list := strings.Join(r.Members, ",")
		alike[list]++
		if r.Stage != stageEmpty || alike[list] > len(ids)/2 || !j.resolver.sameList(ctx, r.Members, j.peers) {
			return j.peers
		}
	}
	return ids
}

// form bootstraps the cluster of peers. The other founders do the same.
func (j *joiner) form(peers, founders []string) error {
	o := newOrigin(peers)
	if err := errors.Join(j.prepareMachine(), j.store.disk.setOrigin(o), j.store.identity.setFounders(founders)); err != nil {
		return fmt.Errorf("prepare bootstrap in %s: %w", j.cfg.Dir, err)
	}
	if err := j.store.raft.BootstrapCluster(configurationOf(peers)).Error(); err != nil {
		return fmt.Errorf("bootstrap: %w", err)
	}
	j.logger.Debug("raft: cluster formed", "members", peers)
	err := j.enter(o)
	if err == nil && len(peers) == 1 {
		j.store.timer.look()
	}
	return err
}

// prepareMachine is called before a server without Raft's state takes part in a cluster.
func (j *joiner) prepareMachine() error {
	if j.store.onDisk == nil || j.store.stream.origin.Load() != nil {
		return nil
	}
	return j.store.onDisk.begin()
}

// comeBack makes a server without state a member, be it a new one or one that lost its directory.
func (j *joiner) comeBack(ctx context.Context, leader string) (added bool, err error) {
	reply, err := j.store.messenger.send(ctx, leader, admitRequest{Op: opForget, Seat: j.cfg.Seat.Name})
	if err != nil {
		return false, err
	}
	// From here on nobody counts on a vote of this server that it does not remember.
	o, err := hex.DecodeString(reply.Origin)
	if err != nil || len(o) != len(origin{}) {
		return false, fmt.Errorf("%s reported a malformed origin %q", leader, reply.Origin)
	}
	if err := errors.Join(j.store.seats.take(reply.Generations), j.prepareMachine(), j.store.identity.setFounders(reply.Founders)); err != nil {
		return false, err
	}
	if err := j.enter(origin(o)); err != nil {
		return false, err
	}
	return j.join(ctx, leader)
}

func (j *joiner) join(ctx context.Context, leader string) (added bool, err error) {
	_, err = j.store.messenger.ask(ctx, leader, opJoin)
	return err == nil, err
}

// survey says hello to all peers at once, and to the members that this server knows of. A peer may be listed under
// another name than it advertises, if both are the same place. The error tells of one where they are not, which is left
// out of the replies. silent has a line for each server that has not answered.
func (j *joiner) survey(ctx context.Context, own admitReply) (replies []admitReply, silent []string, odd error) {
	addresses := slices.Concat(j.peers, own.Members, j.cfg.Seat.Contacts)
	slices.Sort(addresses)
	addresses = slices.Compact(addresses)
	type answer struct {
		address string
		reply   admitReply
		err     error
	}
	answers := make(chan answer, len(addresses))
	asked := 0
	for _, address := range addresses {
		if address == j.cfg.ID {
			continue
		}
		asked++
		go func() {
			reply, err := j.store.messenger.ask(ctx, address, opHello)
			answers <- answer{address, reply, err}
		}()
	}
	var copied error
	for range asked {
		a := <-answers
		known := func(r admitReply) bool { return r.ID == a.reply.ID }
		if a.err == nil { // the original may have been silent at the start
			copied = cmp.Or(copied, j.store.mover.checkResponder(ctx, a.address, &a.reply))
		}
		switch {
		case a.err != nil:
			silent = append(silent, whySilent(a.address, a.err))
		case a.reply.Incarnation == own.Incarnation, slices.ContainsFunc(replies, known):
		case a.reply.ID == j.cfg.ID || !j.resolver.same(ctx, a.reply.ID, a.address):
			odd = fmt.Errorf("the %s at %s advertises %s: list peers by the addresses that they advertise",
				j.words.server, a.address, a.reply.ID)
		default:
			replies = append(replies, a.reply)
		}
	}
	if copied != nil {
		j.store.mover.refuse(copied)
		return nil, nil, copied
	}
	slices.Sort(silent)
	return replies, silent, odd
}

// whySilent leaves out errors of the network. They differ from try to try, and the log would repeat the complaint.
func whySilent(address string, err error) string {
	if isNetworkError(err) {
		return address + " does not respond"
	}
	return err.Error()
}
