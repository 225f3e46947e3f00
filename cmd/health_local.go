package cmd

import (
	"cmp"
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
)

// localServers returns the ports of the weed servers among the processes in proc. It goes by their command lines and not by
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
		targets = append(targets, portsOf(args[1:])...)
	}
	if len(targets) == 0 {
		return nil, errors.New("no weed server runs here: to check another machine, give its host:port or URL")
	}
	return targets, nil
}

// portsOf returns the ports that weed opens when it is started with args.
func portsOf(args []string) (targets []healthTarget) {
	root := newRoot()
	root.SetErr(io.Discard)
	command, args, err := cli.Normalise(root, args)
	if err != nil || !slices.Contains(cli.ServerCommands, command.Name()) {
		return nil
	}
	flags := command.Flags()
	flags.ParseErrorsAllowlist.UnknownFlags = true // the flags of the log: to parse them would change this process
	if flags.Parse(args) != nil {
		return nil
	}
	flags.VisitAll(func(f *pflag.Flag) {
		if port := node.PortOf(flags, f); port != 0 {
			role := cmp.Or(strings.TrimSuffix(strings.TrimSuffix(f.Name, "port"), "."), command.Name())
			at := net.JoinHostPort(node.HostOf(flags, f), strconv.Itoa(port)) // to dial 0.0.0.0 reaches this machine
			targets = append(targets, healthTarget{role + " at " + at, url.URL{Host: at, Path: "/readyz"}})
		}
	})
	return targets
}
