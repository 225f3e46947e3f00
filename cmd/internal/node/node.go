package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/settings"
	"weed/internal/http/httpx"
)

// nodeFlags are the flags that every server has; `weed server` has them once for all its servers.
type nodeFlags struct {
	ip, bind     string
	whiteList    string
	origins      string
	acceptStore  string
	seaweed      bool
	readTokens   bool
	pulseSeconds int
	idleSeconds  int
	profiles     ProfileFlags
	consul       consulFlag
	secret       SecretFlag
	guard        guardFlags
	exposure     exposureFlags
	wholeStore   bool // they are those of `weed server`

	onlyFronts bool // a lone store with a filer or a gateway, whose blobs only a holder of tokens can read
	start      startup

	version  string   // of the program
	skipDirs []string // directories on bad disks, without which the server starts
	// memoryShare is the part of MemoryLimit that this process may use; 0 for all.
	memoryShare int64
	leastMemory int64 // that all processes of the server need; 0 if that is not known

	protected *protection // from parse on
}

func (f *nodeFlags) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.ip, "ip", "127.0.0.1", "The `address` of this machine that other servers and clients connect to.")
	flags.StringVar(&f.bind, "ip.bind", "", "The `address` to listen on. The default is -ip. 0.0.0.0 listens on all interfaces.")
	flags.IntVar(&f.pulseSeconds, "pulseSeconds", 5, "The heartbeat interval in `seconds`. Use the same value on all servers.")
	flags.IntVar(&f.idleSeconds, "idleTimeout", 30, "Close a connection when its client has sent nothing for this many `seconds`. Slow downloads are not cut "+
		"off.")
	flags.StringVar(&f.origins, "allowedOrigins", "", "A comma `list` of origins (https://app.example.com) whose pages may use this server from a browser, or "+
		"* for all. By default, pages of other origins may not change anything. On the S3 port it applies to buckets without CORS rules.")
	f.consul.register(flags)
	f.profiles.register(flags)
	f.secret.Register(flags)
	f.guard.register(flags)
	settings.Register(flags)
}

// registerHTTP makes the flags of servers that speak this family's HTTP API: S3 has keys and answers of its own.
func (f *nodeFlags) registerHTTP(flags *pflag.FlagSet) {
	flags.StringVar(&f.whiteList, "whiteList", "", "A comma `list` of IP addresses and ranges (10.0.0.0/8) that may write and administer. Include all masters "+
		"and volume servers. By default everybody may. With a secret, these addresses only get tokens, status and metrics without a key.")
	flags.BoolVar(&f.readTokens, "readTokens", false, "Also require a token to read a blob. This needs a secret. Use the same value on all servers.")
	f.exposure.register(flags, f.wholeStore)
	flags.BoolVar(&f.seaweed, "seaweedAnswers", false, "Send the responses of SeaweedFS 4 where they differ, for programs that depend on them.")
}

// node is what nodeFlags mean.
type node struct {
	ip, bind string
	version  string
	*protection
	pulse, idle time.Duration
	seaweed     bool
	secret      *SecretFlag
	leastMemory int64
	memoryShare int64 // of this process; 0 without a limit
	start       *startup
	// console is the address to which visitors are sent; "" for the leading master's address.
	console string
}

// parse checks the flags of a process with servers of these roles.
func (f *nodeFlags) parse(roles ...string) (node, error) {
	n := node{ip: cli.PlainHost(f.ip), bind: cli.PlainHost(f.bind), version: f.version, seaweed: f.seaweed, secret: &f.secret, leastMemory: f.leastMemory, start: &f.start}
	n.memoryShare = cmp.Or(f.memoryShare, MemoryLimit())
	var errs [6]error
	errs[0] = cli.CheckHost("ip", n.ip, false)
	if n.bind != "" {
		if errs[1] = cli.CheckHost("ip.bind", n.bind, true); errs[1] == nil {
			errs[1] = checkOwn("ip.bind", n.bind)
		}
	} else if n.bind = n.ip; errs[0] == nil {
		errs[0] = checkOwn("ip", n.ip)
	}
	n.protection, errs[2] = f.protection(roles)
	f.protected = n.protection
	n.pulse, errs[3] = cli.Seconds("pulseSeconds", f.pulseSeconds)
	n.idle, errs[4] = cli.Seconds("idleTimeout", f.idleSeconds)
	errs[5] = n.pins.accept(f.acceptStore)
	return n, errors.Join(errs[:]...)
}

// checkOwn refuses an address that this machine can't listen on, before anything is started. Only trying tells: a
// machine can have addresses that no interface lists, such as all of 127.0.0.0/8.
func checkOwn(name, host string) error {
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		return nil
	}
	ln, err := httpx.Listen(net.JoinHostPort(host, "0"))
	switch {
	case err == nil:
		return ln.Close()
	case name == "ip" && errors.Is(err, syscall.EADDRNOTAVAIL): // such as one that a router forwards
		return fmt.Errorf("-ip: %w; if others reach it by that one, add -ip.bind=0.0.0.0", err)
	}
	return fmt.Errorf("-%s: %w", name, err)
}

// listSelf adds this machine to a -whiteList, for servers of one process that talk to each other over -ip. Those with a
// secret know each other by that.
func (f *nodeFlags) listSelf() {
	if s, _ := f.secret.given(); f.whiteList == "" || s != nil {
		return
	}
	own := []string{cli.PlainHost(f.ip)}
	if _, err := netip.ParseAddr(own[0]); err != nil {
		own, _ = net.LookupHost(own[0]) // parse refuses a name that nobody knows
	}
	f.whiteList += "," + strings.Join(own, ",")
}

// advertise returns the host:port that others are told.
func (n node) advertise(port int) string { return net.JoinHostPort(n.ip, strconv.Itoa(port)) }

// listen returns the host:port to listen on.
func (n node) listen(port int) string { return net.JoinHostPort(n.bind, strconv.Itoa(port)) }

// serve runs a server with what belongs to the whole process around it: the limit of open files, reloads and the
// profiles. run must return once its context has ended and requests have been answered.
func serve(cmd *cobra.Command, common *nodeFlags, run func(context.Context, *slog.Logger) error) error {
	if err := errors.Join(checkDirs(cmd.Flags(), common.skipDirs...), checkPorts(cmd.Flags())); err != nil {
		return err
	}
	if cmd.Flags().Changed("secretFile") && common.protected.guard.Trust == nil { // as from a variable that is not set
		return errors.New("-secretFile is empty: name the file, or leave the flag out for an open server")
	}
	logger := cli.NewLogger()
	defer common.protected.files.watch(cli.Hangups(), logger)()
	RaiseFileLimit(logger, enoughFiles)
	respectMemoryLimit(cmp.Or(common.memoryShare, MemoryLimit()), logger)
	// No client is told where a filer is, and the clients of a whole store's gateway or filer need no other address.
	if cmd.Name() != "filer" && !common.onlyFronts {
		ip, _ := cmd.Flags().GetString("ip") // every server has both
		bind, _ := cmd.Flags().GetString("ip.bind")
		warnUnreachable(logger, cli.PlainHost(ip), cli.PlainHost(bind), httpx.OwnAddresses())
	}
	hostNamesOf(cmd.Flags()).warnOfLoopback(cmd.Context(), net.DefaultResolver.LookupHost, logger)
	if common.wholeStore {
		warnOfContainer(cmd.Flags(), logger)
	}
	if cmd.Name() != "s3" {
		hasS3, _ := cmd.Flags().GetBool("s3") // false for a server without that flag
		common.warnOpen(hasS3, logger)
	}
	if err := checkDetached(cmd.Context(), cmd.Flags(), common.protected.guard.Peers()); err != nil {
		return err
	}
	return common.profiles.During(func() error {
		logger.Info("weed "+cmd.Name()+" starts", "version", common.version)
		defer common.start.report(cmd.Context(), logger)()
		if err := errors.Join(run(cmd.Context(), logger), common.protected.close()); err != nil {
			return withDirFlag(cmd.Flags(), explainCopy(err))
		}
		logger.Info("weed " + cmd.Name() + " has ended")
		return nil
	})
}

// warnUnreachable warns of a server that listens for other machines, but tells them an address that leads each to
// itself. One that listens on loopback only is meant to be alone.
func warnUnreachable(logger *slog.Logger, ip, bind string, own []netip.Addr) {
	if bind == "" || !IsLoopback(ip) || IsLoopback(bind) {
		return
	}
	var others []string
	for _, a := range own {
		if !a.IsLoopback() {
			others = append(others, a.String())
		}
	}
	if len(others) > 0 {
		logger.Warn("other machines can't reach this server at its advertised address: set -ip to an address that they can reach",
			"advertised", ip, "addresses", strings.Join(others, ","))
	}
}

// IsLoopback reports whether only this machine can reach a host.
func IsLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.Unmap().IsLoopback()
}

// enoughFiles is the number of open files below which a busy server may run out: connections plus a few
// files for every volume.
const enoughFiles = 8192

// RaiseFileLimit raises the limit of open files as far as it goes, and warns when that is less than enough.
func RaiseFileLimit(logger *slog.Logger, enough uint64) {
	limit, err := httpx.RaiseFileLimit()
	if err != nil {
		logger.Warn("the limit of open files stays as it is", "limit", limit, "err", err)
	}
	if limit < enough {
		logger.Warn("the limit of open files is low: raise the hard limit (ulimit -Hn) before the start",
			"limit", limit, "advised", enough)
	}
}
