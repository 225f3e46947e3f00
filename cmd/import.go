package cmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/cmd/internal/node"
	"weed/internal/cluster/capacity"
	"weed/internal/minio"
	"weed/internal/ops/backup"
	"weed/internal/ops/backup/target"
	"weed/internal/ops/importer"
	"weed/internal/ops/remote"
	"weed/internal/text/amount"
	"weed/internal/text/plaintext"
)

// importFlags are the flags of `weed import`.
type importFlags struct {
	masters                        clusterFlags
	from, credentials, rate        string
	buckets, keys, drives, accept  string
	dryRun, finish, abandon        bool
	skipUsers, rootKeys, skipETags bool
	workers                        int
}

func newImport() *cobra.Command {
	var f importFlags
	command := &cobra.Command{
		Use:   "import -from=URL [flags]",
		Short: "Copy buckets, versions and users from MinIO or another S3 server.",
		Long: "Copy the buckets of another S3 server into the cluster. Every version keeps its id, time, ETag, parts, metadata, tags and lock. " +
			"From MinIO the users, groups, policies and service accounts come too. The source is only read, and may go on serving.\n\n" +
			"Repeat the command as often as you like: later runs copy only changes. Clients can read the imported buckets, but not write them, until -finish. " +
			"The report on standard output lists what differs.",
		Example: "weed import -from=http://old:9000 -secretFile=cluster.secret -dryRun\nweed import -from=http://old:9000 -secretFile=cluster.secret\n" +
			"weed import -from=http://old:9000 -secretFile=cluster.secret -finish",
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	flags := command.Flags()
	f.masters.register(flags)
	flags.StringVar(&f.from, "from", "", "The `URL` of the source. Use the same host and port in every run.")
	flags.StringVar(&f.credentials, "credentials", "", "A `file` with the key for the source, as the aws CLI's file or as lines such as AWS_ACCESS_KEY_ID=KEY. "+
		"By default the key comes from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or from the aws CLI's own file.")
	flags.StringVar(&f.buckets, "bucket", "", "A comma `list` of the buckets to import, also if they were imported and deleted before. The default is all whose import has not finished.")
	flags.BoolVar(&f.dryRun, "dryRun", false, "Change nothing. Report what would be copied, what can't be, and the space that it needs.")
	flags.BoolVar(&f.finish, "finish", false, "Copy the rest, compare both sides, and let clients write. Stop the source's writers first.")
	flags.StringVar(&f.accept, "accept", "", "Let -finish succeed in spite of the differences in this `file`, which is the report of an earlier run.")
	flags.BoolVar(&f.abandon, "abandon", false, "Let clients write or delete the unfinished buckets as they are. The source is not asked, and no later run continues.")
	flags.StringVar(&f.drives, "drives", "", "A comma `list` with one directory of each of MinIO's erasure sets, which is only read. "+
		"The import finds the keys there that MinIO does not list.")
	flags.StringVar(&f.keys, "keys", "", "Also import the keys in this `file`, which the source does not list. Each line is BUCKET/KEY.")
	flags.StringVar(&f.rate, "rate", "", "Read at most so many `bytes` in a second, such as 50MB.")
	flags.IntVar(&f.workers, "transfers", 16, "The `number` of keys that are copied at once.")
	flags.BoolVar(&f.skipUsers, "skipUsers", false, "Leave out MinIO's users, groups, policies and service accounts.")
	flags.BoolVar(&f.rootKeys, "rootServiceAccounts", false, "Also import the service accounts of MinIO's root user, as keys of an administrator.")
	flags.BoolVar(&f.skipETags, "skipETagCheck", false, "Accept contents that do not match their ETags. This is for a source whose ETags are no MD5 sums.")
	return command
}

func (f *importFlags) check(flags *pflag.FlagSet) error {
	switch {
	case f.abandon:
		return refuseFlags(flags, "has no effect with -abandon: leave it out", "dryRun", "finish", "accept", "keys", "drives", "rate", "transfers", "credentials",
			"skipUsers", "rootServiceAccounts", "skipETagCheck")
	case f.dryRun && f.finish:
		return cli.UsageErrorf("give only one of -dryRun and -finish")
	case f.skipUsers && f.rootKeys:
		return cli.UsageErrorf("give only one of -skipUsers and -rootServiceAccounts")
	case f.workers < 1 || f.workers > importer.MaxWorkers:
		return cli.UsageErrorf("-transfers: give a number from 1 to %d", importer.MaxWorkers)
	case !f.finish:
		return refuseFlags(flags, "needs -finish", "accept")
	}
	return nil
}

func (f *importFlags) run(cmd *cobra.Command) error {
	endpoint, err := importer.ParseEndpoint(f.from)
	if err != nil {
		return cli.BadValue("from", err)
	}
	if err := f.check(cmd.Flags()); err != nil {
		return err
	}
	if f.abandon {
		return f.withStore(cmd, func(_ *remote.Cluster, store *remote.Store) error {
			opened, err := importer.Abandon(cmd.Context(), importer.TargetIn(store), importer.IDOf(endpoint), cli.SplitList(f.buckets))
			for _, name := range opened {
				fmt.Fprintf(cmd.OutOrStdout(), "The bucket %s is open. It may lack objects, and has no quota, default retention, lifecycle or event rules.\n", name)
			}
			return err
		})
	}
	im, key, err := f.prepare()
	if err != nil {
		return err
	}
	im.Source = importer.NewSource(endpoint, key, cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")))
	defer im.Source.Close()
	if err := im.Source.Connect(cmd.Context()); err != nil {
		return err
	}
	return f.withStore(cmd, func(c *remote.Cluster, store *remote.Store) error { return f.runIn(cmd, im, c, store) })
}

// prepare reads the flags and their files. It makes no connection.
func (f *importFlags) prepare() (im *importer.Import, key importer.Key, err error) {
	im = &importer.Import{Report: &importer.Report{}, Buckets: cli.SplitList(f.buckets), Workers: f.workers, SkipETagCheck: f.skipETags}
	dirs, err := diskset.Expand(cli.SplitList(f.drives))
	if err != nil {
		return nil, key, cli.BadValue("drives", err)
	}
	for _, dir := range dirs {
		im.Drives = append(im.Drives, minio.Drive(dir))
	}
	if f.dryRun {
		im.Mode = importer.DryRun
	} else if f.finish {
		im.Mode = importer.Finish
	}
	if im.Pace.BytesPerSecond, err = node.ParseRate(f.rate); err != nil {
		return nil, key, cli.BadValue("rate", err)
	}
	if err := readFile(f.keys, func(r io.Reader) (err error) { im.Unlisted, err = readKeyList(r); return err }); err != nil {
		return nil, key, cli.BadValue("keys", err)
	}
	if isStdout(f.accept) {
		return nil, key, cli.UsageErrorf("-accept: the new report goes to the same file, which the shell has emptied: give it another name")
	}
	if err := readFile(f.accept, im.Report.Accept); err != nil {
		return nil, key, cli.BadValue("accept", err)
	}
	found, _, err := target.FindKey(f.credentials)
	if err != nil {
		return nil, key, fmt.Errorf("the source %w", err)
	}
	return im, importer.Key{AccessKey: found.AccessKeyID, Secret: found.SecretAccessKey, Token: found.SessionToken}, nil
}

// isStdout reports whether the standard output goes to the file at a path.
func isStdout(path string) bool {
	named, err := os.Stat(path)
	stdout, stdoutErr := os.Stdout.Stat()
	return err == nil && stdoutErr == nil && named.Mode().IsRegular() && os.SameFile(named, stdout)
}

// readFile calls read with a file, unless path is "".
func readFile(path string, read func(io.Reader) error) error {
	if path == "" {
		return nil
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(read(file), file.Close())
}

// maxKeyListBytes bounds the file of -keys, which is held in memory.
const maxKeyListBytes = 32 << 20

// readKeyList returns the keys of each bucket. Spaces belong to a key.
func readKeyList(r io.Reader) (map[string][]string, error) {
	keys, size := map[string][]string{}, 0
	lines := bufio.NewScanner(plaintext.NewReader(r))
	for n := 1; lines.Scan(); n++ {
		bucket, key, _ := strings.Cut(strings.TrimPrefix(lines.Text(), "s3://"), "/")
		switch size += len(lines.Bytes()); {
		case strings.TrimSpace(lines.Text()) == "":
		case bucket == "" || key == "":
			return nil, fmt.Errorf("line %d is not BUCKET/KEY", n)
		case size > maxKeyListBytes:
			return nil, errors.New("the file has more than 32 MiB: split it, and run the import for each piece")
		default:
			keys[bucket] = append(keys[bucket], key)
		}
	}
	return keys, lines.Err()
}

func (f *importFlags) withStore(cmd *cobra.Command, do func(*remote.Cluster, *remote.Store) error) error {
	return withCluster(&f.masters, func(c *backup.Cluster) error {
		stores, err := c.StoresToFill(cmd.Context())
		if err != nil {
			return err
		}
		if len(stores) > 1 {
			return fmt.Errorf("the cluster has %d metadata stores, and the import needs a cluster with one: store.list in weed shell lists them", len(stores))
		}
		return do(c.Cluster, stores[0])
	})
}

func (f *importFlags) runIn(cmd *cobra.Command, im *importer.Import, c *remote.Cluster, store *remote.Store) error {
	ctx, began := cmd.Context(), time.Now()
	obstacle, err := importer.Obstacle(ctx, store)
	if err != nil || obstacle != "" && !f.dryRun {
		return cmp.Or(err, errors.New(obstacle))
	}
	steps := &cli.Steps{W: cmd.ErrOrStderr()}
	im.Target, im.Pace.Progress, im.Report.Out = importer.TargetIn(store), steps.At, cmd.OutOrStdout()
	im.Usable = func(ctx context.Context) (bytes uint64, err error) {
		err = remote.Persist(ctx, remote.Patience, func() error {
			o, err := c.Client.Overview(ctx)
			bytes = capacity.Usable(&o)
			return err
		})
		return bytes, err
	}
	if obstacle != "" {
		im.Report.Note("the cluster", obstacle)
	}
	var users importer.Users
	if im.Source.IsMinIO() && !f.skipUsers {
		users = importer.Users{Cluster: c, RootServiceAccounts: f.rootKeys}
		im.Users = func(ctx context.Context, dryRun bool) (int, error) { return users.Bring(ctx, im, dryRun) }
	} else if !f.skipUsers {
		im.Report.Note("users", "the source does not show MinIO's admin API, so no users or keys come: create them with weed key create")
	}
	err = im.Run(ctx)
	if steps.End(); err != nil && im.Tally.Buckets.Load() == 0 {
		return err
	}
	summary := describeImport(im, time.Since(began)) + users.Summary
	if f.dryRun {
		summary += describeSpace(ctx, im)
	}
	if summary += describeOutcome(im, err); f.finish && err == nil {
		if names, _ := im.Unfinished(ctx); len(names) > 0 {
			summary += fmt.Sprintf("These imported buckets are still read-only: %s.\n", strings.Join(names, ", "))
		}
	}
	fmt.Fprint(cmd.ErrOrStderr(), summary)
	return err
}

func plural(n int64, word string) string { return english.Plural(int(n), word, "") }

func describeImport(im *importer.Import, took time.Duration) string {
	t, verbs := &im.Tally, "Copied %s with %s, changed %d and removed %d in %s."
	if im.Mode == importer.DryRun {
		verbs = "The import would copy %s with %s, change %d and remove %d in %s."
	}
	text := fmt.Sprintf(verbs+" %d are the same on both sides. This took %v.\n", plural(t.Copied.Load(), "version"), sizeText(t.Bytes.Load()), t.Changed.Load(),
		t.Removed.Load(), plural(t.Buckets.Load(), "bucket"), t.Same.Load(), took.Round(100*time.Millisecond))
	if n := t.LengthOnly.Load(); n > 0 {
		text += fmt.Sprintf("For %s the source has no digest, so only the length was checked.\n", plural(n, "version"))
	}
	if n := t.Outrun.Load(); n > 0 {
		text += fmt.Sprintf("The source has replaced or deleted %s during the run. The next run takes that over.\n", plural(n, "version"))
	}
	if n := t.Compliance.Load(); n > 0 && im.Mode == importer.DryRun {
		text += fmt.Sprintf("A lock in compliance mode comes with %s. Nobody can delete such a version before its retention ends, not even after a trial.\n", plural(n, "version"))
	}
	return text
}

// describeSpace returns "" if the masters do not say how much is free.
func describeSpace(ctx context.Context, im *importer.Import) string {
	usable, err := im.Usable(ctx)
	switch d := (capacity.Demand{NeedBytes: uint64(im.Tally.Bytes.Load()), UsableBytes: usable}); {
	case err != nil:
		return ""
	case d.IsDoubtful():
		return fmt.Sprintf("The contents do not fit into the cluster: %s.\n", d)
	}
	return fmt.Sprintf("The contents fit: the cluster takes about %s more.\n", amount.Bytes(usable))
}

func describeOutcome(im *importer.Import, err error) string {
	open, accepted := im.Report.Differences()
	switch opened := plural(im.Tally.Opened.Load(), "bucket"); {
	case err != nil:
		return ""
	case im.Tally.Buckets.Load() == 0 && im.Tally.Skipped.Load() > 0:
		return fmt.Sprintf("Nothing is imported, because the import of %s has finished before.\n", plural(im.Tally.Skipped.Load(), "bucket"))
	case im.Mode == importer.Finish && accepted > 0:
		return fmt.Sprintf("The import has finished, with %s that you have accepted. Clients can write %s now.\n", plural(int64(accepted), "difference"), opened)
	case im.Mode == importer.Finish:
		return fmt.Sprintf("The import has finished, and weed has all that the source lists. Clients can write %s now.\n", opened)
	case open > 0:
		return fmt.Sprintf("The report has %s. -finish succeeds only if they are gone, or accepted with -accept.\n", plural(int64(open), "difference"))
	case im.Mode == importer.Copy:
		return "The buckets are read-only. Stop the source's writers, and run the same command with -finish.\n"
	}
	return ""
}
