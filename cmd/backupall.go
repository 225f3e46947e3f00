package cmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
	"weed/internal/disk/ownership"
	"weed/internal/ops/backup"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
)

// wholeBackupFlags are the flags of `weed backup` that concern a whole cluster.
type wholeBackupFlags struct {
	all, list, verify, full bool
	target                  node.TargetFlags
}

func (f *wholeBackupFlags) register(flags *pflag.FlagSet) {
	flags.BoolVar(&f.all, "all", false, "Back up the whole cluster.")
	flags.BoolVar(&f.list, "list", false, "List the points of the backup.")
	flags.BoolVar(&f.verify, "verify", false, "Read the whole backup, and check that every point can be restored.")
	flags.BoolVar(&f.full, "full", false, "Copy everything again, so that the new point shares no file with earlier points.")
	f.target.Register(flags, "", "to", "The `place` of the backup.")
	f.target.RegisterWriting(flags)
}

// refuseFlags returns an error if one of some flags is given.
func refuseFlags(flags *pflag.FlagSet, why string, names ...string) error {
	if i := slices.IndexFunc(names, flags.Changed); i >= 0 {
		return cli.UsageErrorf("-%s %s", names[i], why)
	}
	return nil
}

// check reports whether the flags concern a whole cluster.
func (f *wholeBackupFlags) check(flags *pflag.FlagSet) (bool, error) {
	switch {
	case !f.all && !f.list && !f.verify && flags.NFlag() == 0:
		return false, cli.UsageErrorf("give -all and -to to back up the whole cluster, or -volumeId for one volume")
	case !f.all && !f.list && !f.verify:
		return false, refuseFlags(flags, "needs -all, -list or -verify", "to", "endpoint", "credentials", "keyFile", "rate", "keep", "skipStores", "full")
	case f.all && (f.list || f.verify) || f.list && f.verify:
		return true, cli.UsageErrorf("give only one of -all, -list and -verify")
	case f.target.Place == "":
		return true, cli.UsageErrorf("-to: name the place of the backup, a directory or s3://bucket/prefix")
	case !f.all:
		if err := refuseFlags(flags, "needs -all", "keep", "skipStores", "full"); err != nil {
			return true, err
		}
	}
	return true, refuseFlags(flags, "is for the copy of one volume: leave it out", "dir", "collection", "volumeId")
}

func (f *wholeBackupFlags) run(cmd *cobra.Command, masters *clusterFlags) error {
	var changed []ownership.Tree
	if !f.list && !f.verify && !strings.Contains(f.target.Place, "://") { // the masters' schedule may write to the same directory
		changed = append(changed, ownership.Tree{Dir: f.target.Place})
	}
	return ownership.Preserve(func() error { return f.runOnTarget(cmd, masters) }, changed...)
}

func (f *wholeBackupFlags) runOnTarget(cmd *cobra.Command, masters *clusterFlags) error {
	r, opts, err := f.target.Open()
	if err != nil {
		return err
	}
	defer func() { warnOfTarget(cmd, target.TakeWarnings(r.Target)) }()
	steps := &cli.Steps{W: cmd.ErrOrStderr()}
	defer steps.End()
	opts.Progress, opts.Full = steps.At, f.full
	opts.Warn = func(text string) {
		steps.End()
		warnOfBackup(cmd, text)
	}
	switch {
	case f.list:
		return listPoints(cmd, r)
	case f.verify:
		return backup.Verify(cmd.Context(), r, opts.Pace, func(e repo.Entry, err error) {
			verdict := "can be restored"
			if steps.End(); backup.IsLoss(err) {
				verdict = "is incomplete: " + err.Error()
			} else if err != nil {
				verdict = "can't be restored: " + err.Error()
			}
			fmt.Fprintln(cmd.OutOrStdout(), e.Time.Format(repo.TimeLayout), verdict)
		})
	}
	if err := masters.login.useSecretAtDefault(cmd); err != nil {
		return err
	}
	return withCluster(masters, func(c *backup.Cluster) error {
		began := time.Now()
		result, err := c.Backup(cmd.Context(), r, opts)
		if steps.End(); result.Point != nil {
			fmt.Fprint(cmd.OutOrStdout(), describeBackup(&result, time.Since(began)))
		}
		warnOfBackup(cmd, result.Tampered, result.Unreadable, result.Unprotected)
		return err
	})
}

func warnOfTarget(cmd *cobra.Command, w target.Warnings) {
	warnOfBackup(cmd, w.Tampered, w.Unprotected)
}

func warnOfBackup(cmd *cobra.Command, texts ...string) {
	for _, text := range texts {
		if text != "" {
			fmt.Fprintf(cmd.ErrOrStderr(), "%s: warning: %s\n", cmd.CommandPath(), text)
		}
	}
}

func withCluster(of *clusterFlags, do func(*backup.Cluster) error) error {
	cfg, err := of.config()
	if err != nil {
		return err
	}
	c, err := backup.Connect(cfg)
	if err != nil {
		return err
	}
	return errors.Join(nameServer(do(c)), c.Close())
}

func sizeText(bytes int64) string { return humanize.IBytes(uint64(bytes)) }

func describeBackup(result *backup.Result, took time.Duration) string {
	p, thinned := result.Point, result.Thinned
	text := fmt.Sprintf("The point %s is saved. It has %s, and %s were sent in %v.\n", p.Time.Format(repo.TimeLayout), sizeText(p.Bytes()), sizeText(p.Added),
		took.Round(100*time.Millisecond))
	if thinned.Points > 0 || thinned.Bytes > 0 {
		text += fmt.Sprintf("This run has deleted %s, and freed %s.\n", english.Plural(thinned.Points, "point", ""), sizeText(thinned.Bytes))
	}
	if thinned.Locked > 0 {
		text += fmt.Sprintf("A lock keeps %s for now. A later run tries again.\n", english.Plural(thinned.Locked, "old file", ""))
	}
	if len(p.Skipped) > 0 {
		text += fmt.Sprintf("The point lacks the files and objects of the store %s, and has only their chunks.\n", strings.Join(p.Skipped, ", "))
	}
	if result.First && len(p.Secrets) > 0 {
		text += fmt.Sprintf("The cluster's secret is not in the backup, and a restore needs it. Keep a copy of the secret (cluster.secret, or the file of -secretFile) in another place. Its id is %s.\n", p.Secrets[0])
	}
	return text
}

func listPoints(cmd *cobra.Command, r *repo.Repo) error {
	points, err := r.Points(cmd.Context())
	if err == nil && len(points) == 0 {
		err = fmt.Errorf("%s has no backup: check the place", r.Target)
	}
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "time\tsize\tadded\tvolumes\tsecret")
	for _, e := range points {
		switch p, failure := r.Load(cmd.Context(), e); {
		case errors.Is(failure, fs.ErrNotExist): // thinning has removed it
		case errors.Is(failure, repo.ErrDamaged):
			fmt.Fprintf(table, "%s\tdamaged\t\t\t\n", e.Time.Format(repo.TimeLayout))
			err = failure
		case failure != nil:
			return failure
		default:
			fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%s", e.Time.Format(repo.TimeLayout), sizeText(p.Bytes()), sizeText(p.Added), len(p.Volumes),
				cmp.Or(strings.Join(p.Secrets, ","), "none"))
			if len(p.Skipped) > 0 {
				fmt.Fprint(table, "  without the store ", strings.Join(p.Skipped, ","))
			}
			if p.HasLoss() {
				fmt.Fprint(table, "  incomplete")
			}
			fmt.Fprintln(table)
		}
	}
	return errors.Join(table.Flush(), err)
}
