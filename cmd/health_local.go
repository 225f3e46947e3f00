package cmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"weed/cmd/internal/child"
	"weed/cmd/internal/diskset"
	"weed/cmd/internal/node"
	"weed/cmd/internal/settings"
)

// localServers returns the ports of the weed servers among the processes in proc. It goes by their settings and not by
// their sockets, so that a port which is not open yet counts, too.
func localServers(proc string) (targets []healthTarget, err error) {
	processes, _ := filepath.Glob(filepath.Join(proc, "[0-9]*")) // the pattern is valid
	ownNetwork, _ := os.Readlink(filepath.Join(proc, "self/ns/net"))
	for _, process := range processes {
		line, _ := os.ReadFile(filepath.Join(process, "cmdline")) // empty if the process has ended
		args := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
		if program := filepath.Base(args[0]); program != "weed" && program != filepath.Base(os.Args[0]) {
			continue
		}
		if network, err := os.Readlink(filepath.Join(process, "ns/net")); err == nil && ownNetwork != "" && network != ownNetwork {
			continue // a container, seen from its host
		}
		environment, _ := os.ReadFile(filepath.Join(process, "environ")) // empty for a process of another user
		// The children of release 0.5.0 have no title.
		if _, isChild := child.WithoutTitle(args[1:]); isChild || bytes.Contains(environment, []byte("\x00"+child.Variable+"=")) {
			continue // its parent has the same flags
		}
		ports, err := portsOf(proc, args[1:], settings.Process{Environment: strings.Split(string(environment), "\x00"), Dir: filepath.Join(process, "cwd"), Foreign: true})
		if err != nil {
			return nil, fmt.Errorf("can't read the settings of process %s, so give its host:port: %w", filepath.Base(process), err)
		}
		for _, port := range ports { // another user's children can't be told from their parent
			if !slices.ContainsFunc(targets, func(had healthTarget) bool { return had.name == port.name }) {
				targets = append(targets, port)
			}
		}
	}
	if len(targets) == 0 {
		return nil, errors.New("no weed server runs here: to check another machine, give its host:port or URL")
	}
	return targets, nil
}

// portsOf returns the ports that weed opens when it is started with args.
func portsOf(proc string, args []string, p settings.Process) (targets []healthTarget, err error) {
	if line, err := translateMinIO(newRoot(), args, p); err != nil {
		return nil, err
	} else if line != nil {
		args = line.Args
	}
	command, err := readServerLine(args, p)
	if err != nil || command == nil {
		return nil, err
	}
	flags := command.Flags()
	if err := node.FollowMoves(proc, flags); err != nil {
		return nil, err
	}
	disks, _ := flags.GetString("disks") // only weed server has it
	peers, _ := flags.GetString("peers") // the same
	flags.VisitAll(func(f *pflag.Flag) {
		// With -disks that port belongs to one disk, and the store works without it.
		// Every path of the port for websites belongs to a site, and the gateway ends if that port fails.
		if port := node.PortOf(flags, f); port != 0 && (disks == "" || f.Name != "volume.port") && !strings.HasSuffix(f.Name, "website.port") {
			role := cmp.Or(strings.TrimSuffix(strings.TrimSuffix(f.Name, "port"), "."), command.Name())
			at := net.JoinHostPort(node.HostOf(flags, f), strconv.Itoa(port)) // to dial 0.0.0.0 reaches this machine
			target := healthTarget{name: role + " at " + at, url: url.URL{Host: at, Path: "/readyz"}}
			if f.Name == "master.port" && disks != "" && peers == "" {
				for seat := range diskset.ManySeats {
					target.seats = append(target.seats, net.JoinHostPort(node.HostOf(flags, f), strconv.Itoa(node.FirstSeatPort(flags)+seat)))
				}
			}
			targets = append(targets, target)
		}
	})
	return targets, nil
}
