package node

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/internal/http/httpx"
)

// checkPorts tries the ports of a server before it touches anything. Its error names flags with which the server would
// start.
func checkPorts(flags *pflag.FlagSet) error {
	var held []net.Listener // until all are tried: no port is advised twice
	defer func() {
		for _, ln := range held {
			_ = ln.Close()
		}
	}()
	listen := func(f *pflag.Flag, port int) error {
		ln, err := httpx.Listen(net.JoinHostPort(HostOf(flags, f), strconv.Itoa(port)))
		if err == nil {
			held = append(held, ln)
		}
		return err
	}
	var errs []error
	var taken []*pflag.Flag
	users := make(map[int]string) // of each port, the flag
	flags.VisitAll(func(f *pflag.Flag) {
		port := PortOf(flags, f)
		if port == 0 {
			return
		}
		if other := users[port]; other != "" {
			errs = append(errs, fmt.Errorf("-%s and -%s are both %d: each needs a port of its own", other, f.Name, port))
			return
		}
		users[port] = f.Name
		if err := listen(f, port); errors.Is(err, syscall.EADDRINUSE) {
			taken = append(taken, f)
		} else {
			errs = append(errs, withPortFlag(err, f.Name))
		}
	})
	var ports, advice []string
	for _, f := range taken {
		port := PortOf(flags, f)
		free := port + 1
		for free < port+100 && listen(f, free) != nil {
			free++
		}
		ports = append(ports, strconv.Itoa(port))
		advice = append(advice, fmt.Sprintf("-%s=%d", f.Name, free))
	}
	return errors.Join(append(errs, portsInUse(ports, advice))...)
}

// PortOf returns the port that a flag chooses, 0 if it is about something else or about a server that is switched off, as
// -filer.port is without -filer.
func PortOf(flags *pflag.FlagSet, f *pflag.Flag) int {
	server, isPort := strings.CutSuffix("."+f.Name, ".port")
	if !isPort {
		return 0
	}
	if server != "" {
		name, _, _ := strings.Cut(server[1:], ".") // -s3 also switches -s3.website.port
		if on, err := flags.GetBool(name); err == nil && !on {
			return 0
		}
	}
	port, err := strconv.Atoi(f.Value.String())
	if err != nil {
		return 0
	}
	return port
}

// HostOf returns the address on which the port of a flag is opened: -s3.port on that of -s3.ip.bind, if there is one.
func HostOf(flags *pflag.FlagSet, f *pflag.Flag) string {
	own := strings.TrimSuffix(f.Name, "port")
	for _, name := range []string{own + "ip.bind", strings.TrimSuffix(own, websitePrefix) + "ip.bind", "ip.bind", "ip"} {
		if host, err := flags.GetString(name); err == nil && host != "" {
			return cli.PlainHost(host)
		}
	}
	return ""
}

// portsInUse says which ports are taken, and with which flags the server finds free ones. The Makefile says in WEED_MAKE by which target
// and with which ARGS the server was started.
func portsInUse(taken, flags []string) error {
	if len(taken) == 0 {
		return nil
	}
	advice := strings.Join(flags, " ")
	if target, args, _ := strings.Cut(os.Getenv("WEED_MAKE"), " "); target != "" {
		words := slices.DeleteFunc(strings.Fields(args), func(word string) bool { // what the advice replaces
			name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
			return strings.Contains(" "+advice, " -"+name+"=")
		})
		if args = strings.Join(append(words, flags...), " "); strings.Contains(args, " ") {
			args = "'" + args + "'"
		}
		advice = "make " + target + " ARGS=" + args
	}
	if len(taken) == 1 {
		return fmt.Errorf("port %s is in use: stop the other process or choose another port: %s", taken[0], advice)
	}
	return fmt.Errorf("ports %s are in use: stop the other processes or choose other ports: %s", strings.Join(taken, " and "), advice)
}

// withPortFlag makes an error that is about a port name the flag which chose it.
func withPortFlag(err error, flag string) error {
	var listen *httpx.ListenError
	if !errors.As(err, &listen) {
		return err
	}
	named := *listen
	named.PortFlag = flag
	return &named
}
