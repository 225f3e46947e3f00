package cmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"weed/client"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/local"
	"weed/internal/cluster/live"
	"weed/internal/ops/follow"
	"weed/internal/text/termtext"
)

type traceFlags struct {
	masters, filer, gateway string
	login                   loginFlags
	filter                  live.Filter
	asJSON                  bool
	duration                time.Duration
}

func newTrace() *cobra.Command {
	var f traceFlags
	command := &cobra.Command{
		Use:   "trace [flags]",
		Short: "Show the live requests of all S3 gateways and filers.",
		Long: "Show each S3 and filer request when it ends: its user, operation and status, where the time went, and the reason for a failure. " +
			"The trace needs the secret of the cluster, or the key of a user with the action Admin. Servers that can't be traced, and the " +
			"number of dropped requests, are reported on stderr. Without -master, the trace finds its store as weed status does. Ctrl-C ends the trace.",
		Example: "weed trace -errors -bucket=photos",
		Args:    cli.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	flags := command.Flags()
	cli.MastersFlag(flags, &f.masters, "")
	flags.StringVar(&f.filer, "filer", "", "Trace the filer at this `host:port`, instead of the servers that the masters know.")
	flags.StringVar(&f.gateway, "s3", "", "Trace the S3 gateway at this `address`, as host:port or https://host:port, instead of the servers that the masters know.")
	f.login.register(flags)
	flags.BoolVar(&f.filter.Errors, "errors", false, "Show only requests that have failed.")
	flags.StringVar(&f.filter.Bucket, "bucket", "", "Show only requests for the bucket with this `name`.")
	flags.StringVar(&f.filter.User, "user", "", "Show only requests of the user with this `name` or access key.")
	flags.DurationVar(&f.filter.Slower, "slower", 0, "Show only requests that took at least this `duration`, such as 500ms.")
	flags.BoolVar(&f.asJSON, "json", false, "Print one line of JSON for each request.")
	flags.DurationVar(&f.duration, "for", 0, "End the trace after this `duration`.")
	return command
}

func (f *traceFlags) run(cmd *cobra.Command) (err error) {
	if f.filter.Slower < 0 || f.duration < 0 {
		return cli.UsageErrorf("-slower and -for can't be negative")
	}
	if err := f.findStore(cmd); err != nil {
		return err
	}
	addresses, err := cli.ParseMasters(f.masters)
	if err != nil {
		return err
	}
	known, err := f.login.config(addresses)
	if err != nil {
		return err
	}
	masters, err := client.New(known)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, masters.Close()) }()
	cfg := follow.Config{Overview: masters.Overview, Filter: f.filter, Trust: known.Trust, TLS: known.TLS}
	for _, named := range [][2]string{{"filer", f.filer}, {"s3", f.gateway}} {
		if named[1] == "" {
			continue
		}
		if err := cli.CheckHostPort(named[0], hostPortOf(named[1])); err != nil {
			return err
		}
		cfg.Named = append(cfg.Named, named[1])
	}
	guard := &keyGuard{masters: masters, known: known, secret: f.login.Find}
	cfg.Login = func(ctx context.Context, address string) (string, string, error) { // a server that proves the secret asks for no key
		return guard.keyFor(ctx, address, guard.standingOf(ctx, address, len(cfg.Named) > 0))
	}
	ctx, stop := context.WithCancel(cmd.Context())
	defer stop()
	if f.duration > 0 {
		defer time.AfterFunc(f.duration, stop).Stop()
	}
	out := &tracePrinter{out: cmd.OutOrStdout(), notes: cmd.ErrOrStderr(), asJSON: f.asJSON, stop: stop}
	err = follow.Run(ctx, cfg, out)
	return errors.Join(nameServer(err), out.failed)
}

// findStore chooses the store that weed status would show, which is safe because a trace changes nothing. Otherwise the default of -master stays.
func (f *traceFlags) findStore(cmd *cobra.Command) error {
	if namesServer(cmd) {
		return nil
	}
	if masters := os.Getenv(masterVariable); masters != "" {
		f.masters = masters
		return nil
	}
	if s, err := local.Find(cmd.Context()); err == nil {
		f.masters = s.Master
		return f.login.useSecretOf(&s)
	}
	return f.login.useSecretAtDefault(cmd)
}

// hostPortOf takes the scheme off an address that may be a URL.
func hostPortOf(address string) string {
	if _, rest, isURL := strings.Cut(address, "://"); isURL {
		return strings.TrimSuffix(rest, "/")
	}
	return address
}

// tracePrinter is the follow.Sink of the command.
type tracePrinter struct {
	out, notes io.Writer
	asJSON     bool
	stop       func()
	failed     error // of out
}

// Record implements follow.Sink.
func (p *tracePrinter) Record(r *live.Record) {
	var text []byte
	if p.asJSON {
		text, _ = json.Marshal(r) // it came as JSON
		text = append(termtext.EscapeLines(text), '\n')
	} else {
		text = traceLines(r)
	}
	if _, err := p.out.Write(text); err != nil {
		p.failed = err
		p.stop()
	}
}

// traceLines returns a request as people read it. Only the first line begins at the margin, so that no text can pass for a request.
func traceLines(r *live.Record) []byte {
	s := &r.Seconds
	line := fmt.Sprintf("%s %s %s %d %s %s %s  %.1fms (checking %.1f, metadata %.1f, blobs %.1f, client %.1f)  from %s",
		r.Time.Local().Format("15:04:05.000"), r.Server, r.API, r.Status, r.Who(), r.Operation, r.Path,
		s.Total*1e3, s.Checking*1e3, s.Metadata*1e3, s.Blobs*1e3, s.Client*1e3, r.From)
	text := fmt.Appendln(nil, termtext.Escape(strings.TrimSpace(line+"  "+r.Request)))
	if r.Reason != "" {
		text = fmt.Appendf(text, "    %s\n", termtext.Escape(r.Reason))
	}
	for line := range strings.Lines(r.Canonical) {
		text = fmt.Appendf(text, "    | %s\n", termtext.Escape(strings.TrimSuffix(line, "\n")))
	}
	return text
}

// Dropped implements follow.Sink.
func (p *tracePrinter) Dropped(server string, records uint64) {
	p.note("%s has dropped %d requests from the trace: use a filter to get fewer", server, records)
}

// State implements follow.Sink.
func (p *tracePrinter) State(server string, problem error) {
	switch {
	case server == follow.Masters && problem != nil:
		p.note("%s: %v", server, problem)
	case server == follow.Masters:
	case problem != nil:
		p.note("%s is NOT traced: %v", server, problem)
	default:
		p.note("tracing %s", server)
	}
}

func (p *tracePrinter) note(format string, args ...any) {
	fmt.Fprintln(p.notes, "weed trace:", termtext.Escape(fmt.Sprintf(format, args...)))
}
