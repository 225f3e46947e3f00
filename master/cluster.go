package master

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/address"
	"weed/internal/httpx"
	"weed/raftstore"
)

// memberReport is one master of the cluster.
type memberReport struct {
	Address string
	Voter   bool
	Leader  bool // as far as the master knows that answers
	// MissingSeconds is for how long the master that answers has missed this one, 0 if it is there; Reason says what is
	// wrong with it.
	MissingSeconds int64  `json:",omitempty"`
	Reason         string `json:",omitempty"`
}

// members lists the masters in the order in which they joined; it is empty before there is a cluster.
func (m *Master) members() []memberReport { return reportMembers(m.store) }

func reportMembers(store *raftstore.Store) []memberReport {
	reports := []memberReport{}
	for _, member := range store.Members() {
		r := memberReport{Address: member.ID, Voter: member.Voter, Leader: member.Leader, Reason: member.Reason}
		if !member.MissingSince.IsZero() {
			r.MissingSeconds = max(1, int64(time.Since(member.MissingSince).Seconds()))
		}
		reports = append(reports, r)
	}
	return reports
}

// advise says what to do about masters that are missing, nothing while all is well.
func advise(members []memberReport, led bool) (advice []string) {
	voters, missing, orElse := 0, 0, ""
	if led {
		orElse = ", or take it out with cluster.remove if it is gone for good"
	}
	for _, m := range members {
		if m.Voter {
			voters++
		}
		if m.MissingSeconds == 0 {
			continue
		}
		what := m.Address + " " + m.Reason + " for " + (time.Duration(m.MissingSeconds) * time.Second).String() + ": "
		if m.Reason == raftstore.ReasonStranger {
			what += "stop it, empty its -mdir, and start it with the -peers of the others"
		} else {
			what += "start it again" + orElse
		}
		advice = append(advice, what)
		if m.Voter {
			missing++
		}
	}
	if !led && voters-missing <= voters/2 {
		advice = append(advice, fmt.Sprintf("%d of the %d masters that vote must be up: if too many are lost for good, "+
			"weed master.recover makes a new cluster of one that is left", voters/2+1, voters))
	}
	return advice
}

// serveCluster answers /cluster/status, on every master and without a leader too.
func (m *Master) serveCluster(ctx *fasthttp.RequestCtx) {
	if !httpx.Allow(ctx, fasthttp.MethodGet) {
		return
	}
	leader, _ := m.store.Leader()
	members, peers := m.members(), []string{}
	advice := advise(members, leader != "")
	if err := m.objected(); err != nil {
		advice = []string{err.Error()}
	}
	for _, member := range members {
		if member.Address != m.cfg.Address {
			peers = append(peers, member.Address)
		}
	}
	httpx.JSON(ctx, fasthttp.StatusOK, struct {
		IsLeader bool
		Leader   string
		Peers    []string // the other members
		Members  []memberReport
		Advice   []string `json:",omitempty"`
	}{m.leading() != nil, leader, peers, members, advice})
}

// serveRemove answers POST /cluster/remove: it takes a master out of the cluster.
func (t *term) serveRemove(ctx *fasthttp.RequestCtx) {
	asked := param(ctx, "peer")
	if asked == "" {
		httpx.Error(ctx, fasthttp.StatusBadRequest, "the parameter peer is missing: give the host:port of the master to take out")
		return
	}
	// Not the context of the term, which ends when this master hands over to take itself out.
	within, cancel := context.WithTimeout(t.calls, raftTimeout)
	defer cancel()
	peer, err := t.findMember(within, asked)
	if err == nil && peer.Address == t.cfg.Address {
		t.removeSelf(within, ctx)
		return
	}
	if err == nil {
		err = t.store.RemoveServer(within, peer.Address)
	}
	if err != nil {
		t.fail(ctx, err)
		return
	}
	t.log.Info("master taken out of the cluster", "master", peer.Address)
	httpx.JSON(ctx, fasthttp.StatusOK, map[string]string{"removed": peer.Address})
}

// removeSelf hands leadership over and has the next leader take this master out, so that the others are not
// left without a leader until they miss it.
func (t *term) removeSelf(within context.Context, ctx *fasthttp.RequestCtx) {
	leader, err := t.handOver(within, "")
	switch {
	case errors.Is(err, raftstore.ErrConfig):
		httpx.Error(ctx, fasthttp.StatusConflict, t.cfg.Address+" is the only master: the cluster can't be without one")
	case err != nil:
		t.fail(ctx, err)
	default:
		t.askLeader(within, ctx, &client.Request{Host: leader, Path: "/cluster/remove?peer=" + url.QueryEscape(t.cfg.Address)})
	}
}

// serveTransfer answers POST /cluster/transfer: it hands leadership to another master, and answers when
// that one leads.
func (t *term) serveTransfer(ctx *fasthttp.RequestCtx) {
	within, cancel := context.WithTimeout(t.calls, raftTimeout)
	defer cancel()
	leader, err := t.handOver(within, param(ctx, "peer"))
	switch {
	case errors.Is(err, raftstore.ErrConfig):
		httpx.Error(ctx, fasthttp.StatusConflict, "there is no other master that could lead")
	case err != nil:
		t.fail(ctx, err)
	default:
		httpx.JSON(ctx, fasthttp.StatusOK, map[string]string{"leader": leader})
	}
}

// handOver makes the master to lead, or any other one for "", and returns who leads then. From the moment on when
// the other one may win, this master decides nothing, unless it still leads when all is over.
func (t *term) handOver(ctx context.Context, to string) (leader string, err error) {
	if to != "" {
		peer, err := t.findMember(ctx, to)
		if err != nil {
			return "", err
		}
		if to = peer.Address; to == t.cfg.Address {
			return to, nil
		}
	}
	if !t.yielding.CompareAndSwap(false, true) {
		return "", errNoLeader // to whom another request hands over
	}
	if to, err = t.heir(ctx, to); err == nil {
		err = t.store.TransferLeadership(ctx, to)
	}
	if t.lasts() {
		t.leaseEnd.Store(0) // those who confirmed it may have been asked for a vote
		t.yielding.Store(false)
		return "", cmp.Or(err, errNoLeader)
	}
	// It may have been given up by Raft and have come about a moment later: what counts is who leads.
	if leader, err = t.awaitOther(ctx); err != nil {
		return "", err
	}
	t.log.Info("leadership handed over", "to", leader)
	return leader, nil
}

// heir returns a master that can take over now: to, or for "" any one that answers. One that stands still would
// read when it goes on that it is to lead, and do so, whatever has become of the cluster by then. It is errNoLeader
// when nobody answers, and to when nobody is eligible, which Raft has the words for.
func (m *Master) heir(ctx context.Context, to string) (string, error) {
	eligible := false
	for _, address := range m.store.Heirs() {
		if to != "" && address != to {
			continue
		}
		eligible = true
		ctx, cancel := context.WithTimeout(ctx, m.store.Lease())
		err := m.client.GetJSON(ctx, address, "/cluster/status", nil)
		cancel()
		if err == nil {
			return address, nil
		}
	}
	if eligible {
		return "", errNoLeader
	}
	return to, nil
}

// awaitOther waits until another master says that it leads and has caught up. The error is errNoLeader.
func (m *Master) awaitOther(ctx context.Context) (leader string, err error) {
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	for {
		changes := m.store.LeaderChanges()
		if to, ok := m.otherLeader(); ok {
			var status struct{ IsLeader bool }
			if err := m.client.GetJSON(ctx, to.leader, "/cluster/status", &status); err == nil && status.IsLeader {
				return to.leader, nil
			}
		}
		select {
		case <-changes:
		case <-look.C:
		case <-ctx.Done():
			return "", errNoLeader
		}
	}
}

// findMember returns the master that an address leads to. The error is errNotFound.
func (m *Master) findMember(ctx context.Context, typed string) (memberReport, error) {
	members := m.members()
	var known []string
	for _, r := range members {
		known = append(known, r.Address)
	}
	meant, ok := address.Find(ctx, net.DefaultResolver.LookupHost, typed, known)
	if !ok {
		return memberReport{}, fmt.Errorf("master %s %w: /cluster/status lists the masters", typed, errNotFound)
	}
	return members[slices.Index(known, meant)], nil
}
