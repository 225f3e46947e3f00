package cmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
	"weed/internal/disk/ownership"
	"weed/internal/ops/backup"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	s3request "weed/s3/request"
)

// restoreFlags are the flags of `weed restore`.
type restoreFlags struct {
	from    node.TargetFlags
	masters clusterFlags
	at, dir string
	part    backup.Part
	abandon bool
}

func newRestore() *cobra.Command {
	var f restoreFlags
	command := &cobra.Command{
		Use:   "restore [flags]",
		Short: "Restore a point of a backup, or one bucket or path of it.",
		Long: "Restore a point that \"weed backup -all\" has saved. -dir restores it into an empty directory for one \"weed server\". -master restores it into a " +
			"running cluster that is empty, with the copies, the erasure coding and the -survive of the saved store. File ids, versions, locks, users and keys are what they were.\n\n" +
			"-bucket or -path copies a part into a running store, and replaces nothing without -overwrite. The same command goes on after an interruption.",
		Example: "weed restore -from=/mnt/backup -dir=/data -secretFile=cluster.secret\nweed restore -from=/mnt/backup -at=2026-03-01 -bucket=photos -as=photos-march",
		Args:    cli.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	flags := command.Flags()
	f.from.Register(flags, "", "from", "The `place` of the backup.")
	f.masters.register(flags)
	flags.StringVar(&f.at, "at", "", "Restore the last point that is not after this `time`, such as 2026-03-01T14:30:00Z, or 2026-03-01 for the end of that day. "+
		"A time without a zone is in UTC. The default is the latest point.")
	flags.StringVar(&f.dir, "dir", "", "Restore everything into this empty `directory`.")
	flags.StringVar(&f.part.Bucket, "bucket", "", "Restore only the bucket of this `name`, with its versions.")
	flags.StringVar(&f.part.Object, "object", "", "With -bucket: restore only the object with this `key`, with its versions.")
	flags.StringVar(&f.part.Path, "path", "", "Restore only the file or directory at this `path` of the filer.")
	flags.StringVar(&f.part.As, "as", "", "Restore the bucket or the path under this `name`. A new bucket is private then.")
	flags.BoolVar(&f.part.Overwrite, "overwrite", false, "Replace the files and objects that differ from the backup.")
	flags.BoolVar(&f.abandon, "abandon", false, "Give up an unfinished restore into the cluster of -master. The cluster serves clients again, with what was restored so far.")
	return command
}

// parseAt returns the last instant that a text names.
func parseAt(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	for _, form := range []struct {
		layout string
		lasts  time.Duration
	}{{time.RFC3339, time.Second}, {"2006-01-02T15:04:05", time.Second}, {time.DateTime, time.Second}, {"2006-01-02T15:04", time.Minute},
		{"2006-01-02 15:04", time.Minute}, {time.DateOnly, 24 * time.Hour}} {
		if at, err := time.Parse(form.layout, text); err == nil && strings.Contains(text, ".") {
			return at, nil
		} else if err == nil {
			return at.Add(form.lasts - 1), nil
		}
	}
	return time.Time{}, cli.UsageErrorf("-at: %q is not a time: give one like 2026-03-01T14:30:00Z or 2026-03-01. weed backup -list shows the points", text)
}

func (f *restoreFlags) check(flags *pflag.FlagSet) error {
	switch part := &f.part; {
	case flags.Changed("object") && (part.Bucket == "" || part.Object == ""):
		return cli.UsageErrorf("-object needs a key, and its bucket in -bucket")
	case f.from.Place == "":
		return cli.UsageErrorf("-from: name the place of the backup, a directory or s3://bucket/prefix")
	case f.dir != "":
		return refuseFlags(flags, "is for a running cluster, and -dir for an empty directory: give only one", "master", "bucket", "path", "as", "overwrite")
	case part.Bucket != "" && part.Path != "":
		return cli.UsageErrorf("give only one of -bucket and -path")
	case part.Bucket != "":
		if err := s3request.CheckBucketName(cmp.Or(part.As, part.Bucket)); err != nil {
			return cli.UsageErrorf("%q: %v", cmp.Or(part.As, part.Bucket), err)
		}
	case part.Path != "":
		if part.Path[0] != '/' || part.As != "" && part.As[0] != '/' {
			return cli.UsageErrorf("-path and -as: a path begins with a slash")
		}
	case !flags.Changed("master") || flags.Changed("bucket") || flags.Changed("path"):
		return cli.UsageErrorf("say what to restore: -dir for an empty directory, -master for an empty cluster, or a -bucket or a -path")
	default:
		return refuseFlags(flags, "needs -bucket or -path", "as", "overwrite")
	}
	return nil
}

func (f *restoreFlags) runAbandon(cmd *cobra.Command) error {
	err := refuseFlags(cmd.Flags(), "does not go with -abandon, which gives up a restore with -master", "dir", "bucket", "object", "path", "as", "overwrite")
	if err == nil {
		err = f.masters.login.useSecretAtDefault(cmd)
	}
	if err == nil {
		err = withCluster(&f.masters, func(c *backup.Cluster) error { return c.AbandonRestore(cmd.Context()) })
	}
	if err == nil {
		fmt.Fprint(cmd.OutOrStdout(), "The restore is abandoned, and the store serves clients again. It lacks all that was not restored yet.\n"+
			"In weed shell, fs.verify -fix frees the chunks without a name, and s3.resume resumes events and lifecycle rules.\n")
	}
	return err
}

func (f *restoreFlags) run(cmd *cobra.Command) error {
	if f.abandon {
		return f.runAbandon(cmd)
	}
	at, err := parseAt(f.at)
	if err = cmp.Or(f.check(cmd.Flags()), err); err != nil {
		return err
	}
	r, opts, err := f.from.Open()
	if err != nil {
		return err
	}
	defer func() { warnOfTarget(cmd, target.TakeWarnings(r.Target)) }()
	steps := &cli.Steps{W: cmd.ErrOrStderr()}
	opts.Progress = steps.At
	s := &backup.Source{Repo: r, Pace: opts.Pace, Warn: func(text string) {
		steps.End()
		warnOfBackup(cmd, text)
	}}
	if s.Point, err = r.Find(cmd.Context(), at); err != nil {
		return err
	}
	var text string
	switch {
	case f.dir != "":
		text, err = f.intoDir(cmd, s)
	case f.part.Bucket+f.part.Path != "":
		if err := f.masters.login.useSecretAtDefault(cmd); err != nil {
			return err
		}
		err = withCluster(&f.masters, func(c *backup.Cluster) error {
			tally, err := s.RestorePart(cmd.Context(), c, f.part)
			if err == nil || tally.Restored > 0 {
				text = describePart(s.Point, &tally, &f.part)
			}
			if err == nil && tally.Lost > 0 {
				err = fmt.Errorf("%d could not be restored, because the point lacks their data. The first is %w. "+
					"Delete what weed check lists as lost, and restore it from an earlier point with -at", tally.Lost, tally.FirstLost)
			}
			return err
		})
	default:
		if err = withCluster(&f.masters, func(c *backup.Cluster) error { return s.RestoreCluster(cmd.Context(), c) }); err == nil || backup.IsLoss(err) {
			text = describeRestore(s.Point)
		}
	}
	steps.End()
	fmt.Fprint(cmd.OutOrStdout(), text)
	return err
}

func (f *restoreFlags) intoDir(cmd *cobra.Command, s *backup.Source) (string, error) {
	given, err := f.masters.login.Find()
	if err == nil {
		err = ownership.Preserve(func() error { return s.RestoreDir(cmd.Context(), f.dir, given) }, ownership.Tree{Dir: f.dir})
	}
	if err != nil && !backup.IsLoss(err) {
		return "", err
	}
	start := "weed server -dir=" + cli.ForShell(f.dir)
	if len(s.Point.Stores) > 0 {
		start += " -filer -s3"
	}
	if file := cmd.Flags().Lookup("secretFile").Value.String(); len(s.Point.Secrets) > 0 {
		start += " -secretFile=" + cli.ForShell(cmp.Or(file, "FILE"))
	}
	text := describeRestore(s.Point) + "Every volume has one copy now. Start the store with:\n  " + start + "\n"
	if losses := s.Point.Masters.Survive; losses > 0 {
		text += fmt.Sprintf("Warning: the saved store had -survive=%d, and this directory survives no lost disk. To keep the promise, "+
			"start an empty store with -disks, and restore into it with -master.\n", losses)
	}
	for i := 1; i < len(s.Point.Stores); i++ {
		text += "The point has another metadata store. Start it with: weed filer -dir=" + cli.ForShell(s.StoreDir(f.dir, i)) + "\n"
	}
	return text, err
}

func describeRestore(p *repo.Point) string {
	text := fmt.Sprintf("The point %s is restored: %s, %s.\n", p.Time.Format(repo.TimeLayout), english.Plural(len(p.Volumes), "volume", ""), sizeText(p.Bytes()))
	if len(p.Keys) > 0 {
		text += "Warning: keys and users that were revoked or deleted since then are back. Check them with weed user list and weed key list.\n"
	}
	if len(p.Stores) > 0 {
		text += "Events and lifecycle rules are paused. s3.resume in weed shell resumes them.\n"
	}
	if len(p.Skipped) > 0 {
		text += fmt.Sprintf("Warning: the point lacks the files and objects of the store %s.\n", strings.Join(p.Skipped, ", "))
	}
	return text
}

func describePart(p *repo.Point, t *backup.Tally, part *backup.Part) string {
	text := fmt.Sprintf("From the point %s: %d restored (%s), %d unchanged.\n", p.Time.Format(repo.TimeLayout), t.Restored, sizeText(t.Bytes), t.Same)
	if t.Same > 0 && t.Restored == 0 {
		text += "Only their metadata was compared. To restore what weed check lists as lost, delete it first.\n"
	}
	if t.Kept > 0 && part.Overwrite {
		text += fmt.Sprintf("%d were left out, because a directory has the place of a file, or a file has the place of a directory. -as restores them elsewhere.\n", t.Kept)
	} else if t.Kept > 0 {
		text += fmt.Sprintf("%d differ from the backup, and were kept. -overwrite replaces them.\n", t.Kept)
	}
	if t.Outdated > 0 {
		text += fmt.Sprintf("%d now have an earlier version as their current version. If another point has the lost version, -at with -overwrite restores it.\n", t.Outdated)
	}
	switch {
	case t.NewBucket && part.As != "" && part.As != part.Bucket:
		text += "The new bucket is private, and has no locks, quota, lifecycle rules or notifications.\n"
	case t.NewBucket:
		text += "The bucket has its saved settings, but no lifecycle rules or notifications.\n"
	}
	return text
}
