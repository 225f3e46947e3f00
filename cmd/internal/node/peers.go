package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/internal/meta/group"
	"weed/master"
	"weed/raftstore"
)

const (
	serverPeersUsage = "A comma `list` of the machines that keep the cluster state and the metadata, usually three. Each is a host, or the host:port of its " +
		"master. Use the same list on all machines. Machines that are not in the list add disks and gateways. The flag needs a secret, and changes the " +
		"default replication to 001."
	gatewayPeersUsage = "A comma `list` of the servers that keep the metadata as a group, each as host:port: filers and gateways, or the masters' ports of " +
		"weed server -peers. If this server is among them, it keeps a copy in -dir. It needs a secret."

	usualMasterPort = 9333
)

// peersFlag names the machines that vote.
type peersFlag struct{ text string }

func (f *peersFlag) register(flags *pflag.FlagSet, usage string) {
	flags.StringVar(&f.text, "peers", "", usage)
}

func (f *peersFlag) isSet() bool { return f.text != "none" && len(cli.SplitList(f.text)) > 0 }

// parse returns each peer as host:port. A peer without a port gets the given port.
func (f *peersFlag) parse(n node, port int) (peers []string, err error) {
	for _, peer := range cli.SplitList(f.text) {
		if host := cli.PlainHost(peer); cli.CheckHost("peers", host, true) == nil {
			peer = net.JoinHostPort(host, strconv.Itoa(port))
		}
		if err := cli.CheckHostPort("peers", peer); err != nil {
			return nil, err
		}
		if slices.Contains(peers, peer) {
			return nil, cli.BadValue("peers", errors.New(peer+" is named twice"))
		}
		peers = append(peers, peer)
	}
	if _, err := n.secret.given(); err == nil && n.guard.Peers() == nil {
		return nil, errors.New(`-peers needs a secret: create one with "weed secret > cluster.secret", copy it to all machines, and give it to -secretFile`)
	}
	return peers, nil
}

// forMaster gives the master of `weed server` its peers. It returns the masters that the other servers of the process ask, its own first.
func (f *peersFlag) forMaster(ctx context.Context, n node, m *master.Config) (masters []string, err error) {
	masters = []string{m.Address}
	if !f.isSet() {
		return masters, nil
	}
	_, ownPort, _ := net.SplitHostPort(m.Address)
	port, _ := strconv.Atoi(ownPort)
	if m.Peers, err = f.parse(n, port); err != nil {
		return masters, err
	}
	m.WaitForPeers, m.NeverVotes = true, !raftstore.IsListed(ctx, m.Address, m.Peers)
	onLoopback := func(peer string) bool {
		host, _, _ := net.SplitHostPort(peer)
		return IsLoopback(host)
	}
	if m.NeverVotes && IsLoopback(n.ip) && !slices.ContainsFunc(m.Peers, onLoopback) {
		return masters, errors.New("-ip: the machines of -peers can't reach " + n.ip + ": give the address of this machine")
	}
	return append(masters, slices.DeleteFunc(slices.Clone(m.Peers), func(peer string) bool { return peer == m.Address })...), nil
}

// forGateway makes the group the store of a filer or a gateway that listens on bind.
func (f *peersFlag) forGateway(ctx context.Context, n node, port int, bind string, stores *storeFlags) error {
	if !f.isSet() {
		return nil
	}
	if stores.isExternal() {
		return errors.New("a filer has one store: give either -peers or a database")
	}
	// Bare hosts mean servers like this one if this host is among them, and otherwise machines that run weed server.
	peers, err := f.parse(n, port)
	if err != nil {
		return err
	}
	stores.group = &metadataGroup{trust: n.guard.Peers(), idle: n.idle,
		cfg: group.Config{Dir: stores.dir, Address: n.advertise(port), Peers: peers, Options: stores.options(), MoveTimeout: n.moveTimeout()}}
	if raftstore.IsListed(ctx, n.advertise(port), peers) {
		stores.group.bind = bind
		return nil
	}
	if group.IsMember(stores.dir) {
		return fmt.Errorf("%s has a copy of the metadata, but -peers does not name %s: correct -ip, -port or -peers. If another server has taken its place, "+
			"move the directory away", stores.dir, n.advertise(port))
	}
	stores.group.cfg.Peers, err = f.parse(n, usualMasterPort)
	return err
}
