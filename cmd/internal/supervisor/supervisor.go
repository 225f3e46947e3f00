// Package supervisor is the first process of `weed server -disks`. It keeps a volume server running on each disk, and each seat on one of
// the disks. It reports the disks on which no volume server runs, and is the only part that accepts a new disk.
//
// It knows no flags, and wires no server: a child learns from its Part what to run.
//
// Each round looks at the disks, asks the seats what it needs to know, and gives that view to decide. decide is a pure function, and has all
// rules about seats. A round takes at most one step that changes a seat.
package supervisor

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"weed/client"
	"weed/cmd/internal/diskset"
	"weed/internal/cluster/clusterid"
	"weed/internal/http/httpx"
	"weed/internal/security/trust"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	roundTime = 500 * time.Millisecond
	// askTime bounds each question to a master or a member of the metadata group.
	askTime = 2 * time.Second
)

// A Port is where a server listens, and the address under which others know it.
type Port struct{ Bind, Address string }

func addresses(ports []Port) (all []string) {
	for _, port := range ports {
		all = append(all, port.Address)
	}
	return all
}

// Config describes a machine.
type Config struct {
	// Pin gets the store of the machine's own masters.
	Pin     *clusterid.Pin
	Disks   *diskset.Set // open; only the supervisor may use it while Run runs
	Volumes []Port       // of the volume server at each path of Disks, without the fast directories
	Seats   []Port       // one for each seat that the machine has, or may get
	// Master is the port of -master.port. Without Peers the supervisor opens it, and passes its connections to the seats.
	Master Port
	Peers  []string // the masters of the other machines of -peers
	// DialMetadata connects to a member of the metadata group. It is nil if the seats of this machine keep no metadata.
	DialMetadata func(ctx context.Context, address string) (net.Conn, error)
	// MoveAfter is how long a disk is broken before its seat moves.
	MoveAfter time.Duration
	Secret    string // for the children; "" if their flags give it
	Trust     *trust.Trust
	Log       *slog.Logger
}

// machine is what the parts of the supervisor share. They all run in the goroutine of Run.
type machine struct {
	Config
	client *client.Client
}

// Run supervises a machine, and passes SIGHUP on to the children. It returns when ctx has ended and the children have finished their requests.
func Run(ctx context.Context, cfg Config) (err error) {
	m := &machine{Config: cfg}
	if m.client, err = client.New(client.Config{Masters: m.masters(), Trust: cfg.Trust, RetryWait: -1, Store: cfg.Pin.Send}); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.client.Close()) }()
	all := newChildren(m)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var entrance net.Listener
	if len(cfg.Peers) == 0 {
		if entrance, err = httpx.Listen(cfg.Master.Bind); err != nil {
			return err
		}
	}
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	var passing sync.WaitGroup
	if all.start(); entrance != nil {
		passing.Go(func() { all.door.serve(ctx, entrance) })
		passing.Go(func() { all.door.follow(ctx, m.client) })
	}
	seats, reports := &seating{machine: m, children: all}, &reporter{machine: m, children: all}
	orders, masters, drained := make(chan wire.DiskOrder), m.masters(), new(drains)
	passing.Go(func() { fetchOrders(ctx, m.client, masters, addresses(cfg.Volumes), drained, orders) })
	for all.refusal == nil && pause.For(ctx, roundTime) {
		select {
		case <-hangups:
			all.reload()
		default:
		}
		var order wire.DiskOrder
		select {
		case order = <-orders:
			cfg.Disks.Look(ctx) // the disk's watch may not have noticed a swap yet
		default:
		}
		cfg.Disks.Refresh(ctx)
		seats.take(ctx, decide(seats.look(ctx)))
		reports.reportBeforeStop(ctx)
		if all.start(); order.Command != nil {
			reports.obey(ctx, order)
		}
		reports.report(ctx)
		drained.update(ctx, m)
	}
	cancel()
	if entrance != nil {
		err = entrance.Close()
	}
	passing.Wait()
	all.stop()
	return errors.Join(all.refusal, err)
}

// ownMasters returns the addresses of the seats that the machine has now.
func (m *machine) ownMasters() []string { return addresses(m.Seats[:len(m.Disks.Seats)]) }

// masters returns the addresses of the machine's seats, and then of its peers.
func (m *machine) masters() []string { return append(m.ownMasters(), m.Peers...) }
