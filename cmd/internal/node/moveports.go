package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/cmd/internal/moveport"
	"weed/internal/security/secret"
)

const (
	movePortsFlag = "movePorts"
	// movedVariable passes the moves to the children of -disks.
	movedVariable = "_WEED_MOVED_PORTS"
)

// portMover is the flag -movePorts, and what it has done.
type portMover struct {
	on      bool
	chooser moveport.Chooser
	moves   moveport.Moves
	own     *secret.Secret // nil for a new store, which has no former addresses
}

// A portRow is the ports that begin at the value of a flag.
type portRow struct {
	flag         string
	usual, count int
	pinned       error // why the row can't move now
}

// movePortsOfDisks is movePorts for -disks.
func (f *serverFlags) movePortsOfDisks(cmd *cobra.Command, set *diskset.Set, paths []string) error {
	flags := cmd.Flags()
	if f.ports.on && !set.IsNew() {
		f.ports.own = f.secretOr(set.Secret())
	}
	seats := portRow{flag: seatPortFlag, usual: FirstSeatPort(flags), count: max(len(set.Seats), LoneSeats)}
	if f.masters.survive > 1 {
		seats.count = diskset.ManySeats
	}
	if !set.IsNew() && slices.ContainsFunc(set.Seats, func(seat diskset.Seat) bool { return set.SeatDir(seat) == "" }) {
		seats.pinned = errors.New("the masters can take other ports only while all their disks work: stop the other process, or mount the disk")
	}
	if err := f.movePorts(cmd, paths, len(paths), seats); err != nil || len(f.ports.moves) == 0 {
		return err
	}
	return os.Setenv(movedVariable, f.ports.moves.String())
}

// movePortsOfDir is movePorts for -dir.
func (f *serverFlags) movePortsOfDir(cmd *cobra.Command, state *stateDir) error {
	if f.ports.on && state.isUsed() {
		kept, _ := secret.Read(filepath.Join(state.path, secretName)) // the start reports a bad secret
		f.ports.own = f.secretOr(kept)
	}
	return f.movePorts(cmd, []string{state.path}, 1)
}

func (f *serverFlags) secretOr(kept *secret.Secret) *secret.Secret {
	given, _ := f.common.secret.given() // the start reports a bad secret
	return cmp.Or(given, kept)
}

// movePorts gives free ports to the flags that the operator has not set.
func (f *serverFlags) movePorts(cmd *cobra.Command, dirs []string, volumeServers int, seats ...portRow) error {
	m, flags := &f.ports, cmd.Flags()
	switch {
	case !m.on:
		return nil
	case !f.s3.on, f.peers.isSet():
		return errors.New("-" + movePortsFlag + " needs -s3, and no -peers: other machines must know the ports")
	}
	rows := append(slices.Clone(seats), portRow{flag: "master.port", usual: f.masters.port, count: 1},
		portRow{flag: "volume.port", usual: f.volumes.port, count: volumeServers})
	if f.isFiler {
		rows = append(rows, portRow{flag: "filer.port", usual: f.filers.port, count: 1})
	}
	m.chooser.Avoid(f.s3.port, 1)
	m.chooser.Avoid(PortOf(flags, flags.Lookup("s3.website.port")), 1)
	var unnamed []portRow
	for _, row := range rows {
		if flags.Changed(row.flag) || row.flag == "volume.port" && flags.Changed("volume.publicUrl") { // a proxy knows that port
			m.chooser.Avoid(row.usual, row.count)
		} else {
			unnamed = append(unnamed, row)
		}
	}
	if err := m.choose(cmd.Context(), HostOf(flags, flags.Lookup("master.port")), unnamed, moveport.Load(dirs)); err != nil {
		return err
	}
	if len(seats) > 0 && m.moves["master.port"] != 0 { // the seats would follow that port without need
		m.moves[seatPortFlag] = cmp.Or(m.moves[seatPortFlag], seats[0].usual)
	}
	if len(m.moves) > 0 {
		cli.NewLogger().Warn("default ports are in use, or were at an earlier start: this store takes other ports", "ports", m.moves.String())
	}
	m.chooser.Publish(gatewayOf(flags), m.moves)
	return m.moves.Apply(flags)
}

// choose first serves the rows that can stay, so that a row which moves displaces no other.
func (m *portMover) choose(ctx context.Context, host string, rows []portRow, before moveport.Moves) (err error) {
	m.moves = moveport.Moves{}
	var busy []portRow
	for _, row := range rows {
		first := cmp.Or(before[row.flag], row.usual)
		if m.own != nil {
			if port := m.chooser.TwinAt(ctx, m.own, host, first, row.count); port != 0 {
				return fmt.Errorf("port %d is in use by a store with the same secret, such as this store or a copy of it. The two could mix their data: "+
					"stop that store, or run this store in a container or on a machine of its own", port)
			}
		}
		switch free := m.chooser.Take(host, first, row.count); {
		case !free && row.pinned != nil:
			return fmt.Errorf("one of the ports %d to %d is in use, and %w", first, first+row.count-1, row.pinned)
		case !free:
			busy = append(busy, row)
		case first != row.usual:
			m.moves[row.flag] = first
		}
	}
	for _, row := range busy {
		if m.moves[row.flag], err = m.chooser.TakeSpare(host, row.count); err != nil {
			return cli.BadValue(row.flag, err)
		}
	}
	return nil
}

// record keeps the moves for the next start.
func (m *portMover) record(dirs []string, logger *slog.Logger) {
	if len(m.moves) == 0 {
		return
	}
	if err := m.moves.Save(dirs); err != nil {
		logger.Warn("the ports were not recorded, so the next start may take others", "error", err)
	}
}

// FollowMoves gives the flags of another process the ports that -movePorts has chosen there.
func FollowMoves(proc string, flags *pflag.FlagSet) error {
	if on, _ := flags.GetBool(movePortsFlag); !on { // only weed server has it
		return nil
	}
	return moveport.Published(proc, gatewayOf(flags)).Apply(flags)
}

func gatewayOf(flags *pflag.FlagSet) string {
	port := flags.Lookup("s3.port")
	return net.JoinHostPort(HostOf(flags, port), port.Value.String())
}
