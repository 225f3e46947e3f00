package leadership

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"weed/internal/cluster/address"
	"weed/master/internal/node"
	"weed/raftstore"
)

// MemberReport is one master of the cluster.
type MemberReport struct {
	Address string
	Voter   bool
	Leader  bool   // as far as the responding master knows
	Machine string `json:",omitempty"` // of a master of weed server -disks
	// MissingSeconds is how long the responding master has had no contact with this member, or 0 if it has contact.
	// Reason says what is wrong with the member.
	MissingSeconds int64  `json:",omitempty"`
	Reason         string `json:",omitempty"`
	Foreign        bool   `json:",omitempty"` // its directory belongs to another cluster
	Store          string `json:",omitempty"` // of a foreign member, if that is another store
	WantedStore    string `json:",omitempty"` // of the responding master, in that case
	// Trouble says why the cluster can't count on a member that responds, and TroubleSeconds for how long.
	Trouble        string `json:",omitempty"`
	TroubleSeconds int64  `json:",omitempty"`
}

// Members lists the masters in the order in which they joined; it is empty before there is a cluster.
func (ls *Watcher) Members() []MemberReport {
	reports, own := ReportMembers(ls.node.Store), ls.node.Line()
	for i := range reports {
		if r := &reports[i]; r.Foreign && ls.node.Lineage.MetAt(r.Address).Differs(own) {
			r.Store, r.WantedStore = ls.node.Lineage.MetAt(r.Address).String(), own.String()
		}
	}
	return reports
}

// ReportMembers is Watcher.Members for a store.
func ReportMembers(store *raftstore.Store) []MemberReport {
	reports := []MemberReport{}
	for _, member := range store.Members() {
		r := MemberReport{Address: member.ID, Machine: member.Machine, Voter: member.Voter, Leader: member.Leader, Reason: member.Reason,
			Foreign: member.Reason == raftstore.ReasonStranger}
		if !member.MissingSince.IsZero() {
			r.MissingSeconds = max(1, int64(time.Since(member.MissingSince).Seconds()))
		}
		if r.Trouble = member.Trouble; r.Trouble != "" {
			r.TroubleSeconds = max(1, int64(time.Since(member.TroubleSince).Seconds()))
		}
		reports = append(reports, r)
	}
	return reports
}

// Advise says what to do about missing and troubled masters. It returns nothing while all is well.
func Advise(members []MemberReport, led bool) (advice []string) {
	voters, missing, orElse := 0, 0, ""
	if led {
		orElse = ", or remove it with cluster.remove if it is gone permanently"
	}
	for _, m := range members {
		if m.Voter {
			voters++
		}
		if m.Trouble != "" {
			advice = append(advice, "the master "+m.Address+" "+m.Trouble)
		}
		if m.MissingSeconds == 0 {
			continue
		}
		what := m.Address + " " + m.Reason + " for " + (time.Duration(m.MissingSeconds) * time.Second).String() + ": "
		if m.Foreign {
			what += "stop it, empty its -mdir, and start it with the -peers of the others"
		} else {
			what += "start it again" + orElse
		}
		advice = append(advice, what)
		if m.Voter {
			missing++
		}
	}
	if !led && voters-missing <= voters/2 && !slices.ContainsFunc(members, func(m MemberReport) bool { return m.Foreign }) {
		advice = append(advice, fmt.Sprintf("%d of the %d masters that vote must be up: if too many are lost permanently, weed master.recover creates a new cluster from a "+
			"remaining master (weed recover for a weed server)", voters/2+1, voters))
	}
	return advice
}

// HandOver transfers leadership to the master to, or to any other master if to is "". It returns the new leader. Once the other master may
// win, this master stops deciding. It resumes only if it still leads after the transfer has failed.
func (ls *Watcher) HandOver(ctx context.Context, t *Leader, to string) (heir string, err error) {
	if to != "" {
		peer, err := ls.FindMember(ctx, to)
		if err != nil {
			return "", err
		}
		if to = peer.Address; to == ls.node.Cfg.Address {
			return to, nil
		}
	}
	if !t.Term.Lease.Yield() {
		return "", node.ErrNoLeader // another request is already transferring leadership
	}
	if to, err = ls.heir(ctx, to); err == nil {
		err = ls.node.Store.TransferLeadership(ctx, to)
	}
	if t.Term.Lease.Lasts() {
		t.Term.Lease.Resume()
		return "", cmp.Or(err, node.ErrNoLeader)
	}
	// Raft may have given up on the transfer, which then took effect a moment later. What counts is which master leads.
	if heir, err = ls.awaitOther(ctx); err != nil {
		return "", err
	}
	ls.node.Log.Info("leadership handed over", "to", heir)
	return heir, nil
}

// heir returns a master that responds and can take over now: to, or any master if to is "". A paused master must not be chosen: it would act
// on the transfer when it resumes, however the cluster has changed by then. The error is ErrNoLeader if no eligible master responds. If no
// master is eligible, heir returns to, so that Raft reports the reason.
func (ls *Watcher) heir(ctx context.Context, to string) (string, error) {
	eligible := false
	for _, address := range ls.node.Store.Heirs() {
		if to != "" && address != to {
			continue
		}
		eligible = true
		ctx, cancel := context.WithTimeout(ctx, ls.node.Store.Lease())
		err := ls.node.Client.GetJSON(ctx, address, "/cluster/status", nil)
		cancel()
		if err == nil {
			return address, nil
		}
	}
	if eligible {
		return "", node.ErrNoLeader
	}
	return to, nil
}

// awaitOther waits until another master says that it leads and has caught up. The error is ErrNoLeader.
func (ls *Watcher) awaitOther(ctx context.Context) (leader string, err error) {
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	for {
		changes := ls.node.Store.LeaderChanges()
		if to, ok := ls.OtherLeader(); ok {
			var status struct{ IsLeader bool }
			if err := ls.node.Client.GetJSON(ctx, to.Leader, "/cluster/status", &status); err == nil && status.IsLeader {
				return to.Leader, nil
			}
		}
		select {
		case <-changes:
		case <-look.C:
		case <-ctx.Done():
			return "", node.ErrNoLeader
		}
	}
}

// FindMember returns the master that an address resolves to. The error is ErrNotFound.
func (ls *Watcher) FindMember(ctx context.Context, typed string) (MemberReport, error) {
	members := ls.Members()
	var known []string
	for _, r := range members {
		known = append(known, r.Address)
	}
	meant, ok := address.Find(ctx, net.DefaultResolver.LookupHost, typed, known)
	if !ok {
		return MemberReport{}, fmt.Errorf("master %s %w: /cluster/status lists the masters", typed, node.ErrNotFound)
	}
	return members[slices.Index(known, meant)], nil
}
