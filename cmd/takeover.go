package cmd

import (
	"cmp"
	"errors"
	"net/url"
	"os"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
	"weed/internal/disk/ownership"
	"weed/s3/signature"
	"weed/takeover"
)

func newTakeover() *cobra.Command {
	var cfg takeover.Config
	var dirs string
	var undo, finish bool
	command := &cobra.Command{
		Use:   "takeover [flags]",
		Short: "Take over the directories of a stopped SeaweedFS server.",
		Long: "Take over the directories of a stopped SeaweedFS server. The command reports what it can migrate, and changes nothing without -yes. " +
			"SeaweedFS's files stay until -finish, and until then -undo restores them. You can interrupt the command and run it again. The exit code is 1 if " +
			"something can't be migrated.",
		Example: "weed takeover -dir=/data/v1,/data/v2 -filer=/data/filer",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			do := takeover.Take
			switch {
			case dirs == "" && (cfg.Filer == "" || undo || finish):
				return cli.UsageErrorf("name the directories of the volume server with -dir")
			case undo && finish:
				return cli.UsageErrorf("give -undo or -finish, not both")
			case undo:
				do = takeover.Undo
			case finish:
				do = takeover.Finish
			}
			if dirs != "" {
				list, err := node.ParseDirs(dirs, "max", "0")
				if err = errors.Join(err, node.CheckIdxDir("dir.idx", cfg.IdxDir)); err != nil {
					return err
				}
				for _, d := range list {
					cfg.Dirs = append(cfg.Dirs, d.Path)
				}
			}
			if err := readTierKey(&cfg); err != nil {
				return cli.BadValue("tier", err)
			}
			cfg.Out, cfg.Command = cmd.OutOrStdout(), "weed takeover"
			for _, name := range []string{"dir", "dir.idx", "filer", "tier"} {
				if flag := cmd.Flags().Lookup(name); flag.Changed {
					cfg.Command += " -" + name + "=" + cli.ForShell(flag.Value.String())
				}
			}
			return ownership.Preserve(func() error { return do(cmd.Context(), cfg) }, takeoverTrees(&cfg)...)
		},
	}
	flags := command.Flags()
	flags.StringVar(&dirs, "dir", "", "A comma `list` of the directories of the volume server.")
	flags.StringVar(&cfg.IdxDir, "dir.idx", "", node.IdxDirUsage)
	flags.StringVar(&cfg.Filer, "filer", "", "The `path` of the filer's directory with filerldb2 in it, or of a file of fs.meta.save.")
	flags.StringVar(&cfg.Tier, "tier", "", "Fetch volumes that were moved to S3 from the bucket at this `URL`, with AWS_ACCESS_KEY_ID, "+
		"AWS_SECRET_ACCESS_KEY and AWS_REGION.")
	flags.BoolVar(&cfg.Yes, "yes", false, "Do what the report says.")
	flags.BoolVar(&undo, "undo", false, "Put SeaweedFS's files back as they were. Newer writes are lost.")
	flags.BoolVar(&finish, "finish", false, "Remove the files that only SeaweedFS needs. There is no way back afterwards.")
	return command
}

// takeoverTrees returns the directories that a takeover changes.
func takeoverTrees(cfg *takeover.Config) (trees []ownership.Tree) {
	for _, dir := range append([]string{cfg.IdxDir, cfg.Filer}, cfg.Dirs...) {
		if dir != "" {
			trees = append(trees, ownership.Tree{Dir: dir})
		}
	}
	return trees
}

func readTierKey(cfg *takeover.Config) error {
	cfg.TierKey = signature.Signer{AccessKey: os.Getenv(node.KeyVariables[0][0]), Secret: os.Getenv(node.KeyVariables[0][1]), Region: cmp.Or(os.Getenv("AWS_REGION"), "us-east-1")}
	switch u, err := url.Parse(cfg.Tier); {
	case cfg.Tier == "":
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil:
		return errors.New("give the URL of the bucket, such as https://s3.example.com/volumes")
	case cfg.TierKey.AccessKey == "" || cfg.TierKey.Secret == "":
		return errors.New("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	return nil
}
