package cmd

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/client"
	"weed/client/files"
	"weed/cmd/internal/cli"
	"weed/internal/blob"
)

// maxChunkMB is the largest -maxMB: a volume server takes no larger file, whatever its flags.
const maxChunkMB = 2047

func newUpload() *cobra.Command {
	var (
		cfg     files.UploadConfig
		masters clusterFlags
	)
	command := &cobra.Command{
		Use:   "upload [flags] [file...]",
		Short: "Upload files, or a directory.",
		Long: "Upload files, or all files below -dir, and print a JSON array of the results: fileName, fileUrl, fid, size and error. If one file fails, the " +
			"others are still uploaded, and the exit code is 1. Below -dir, links are followed only to files in the same directory tree. Any other link " +
			"counts as a failure.",
		Example: "weed upload -dir=./pictures -include='*.jpg' -collection=pictures",
		RunE: func(cmd *cobra.Command, args []string) error {
			if cfg.Files = args; len(args) == 0 && cfg.Dir == "" {
				return cli.UsageErrorf("name files, or a directory with -dir")
			}
			if err := checkUpload(cfg); err != nil {
				return err
			}
			return withClient(&masters, func(c *client.Client) error {
				results, err := files.Upload(cmd.Context(), c, cfg)
				return printResults(cmd.OutOrStdout(), results, err)
			})
		},
	}
	flags := command.Flags()
	masters.register(flags)
	flags.StringVar(&cfg.Dir, "dir", "", "Upload the files of this `directory` and its subdirectories.")
	flags.StringVar(&cfg.Include, "include", "", "Upload only the files of -dir whose names match this `pattern`, such as *.jpg. Quote it for the shell.")
	flags.StringVar(&cfg.Replication, "replication", "", "The replication, as three digits `xyz`. The default is the masters' default.")
	flags.StringVar(&cfg.Collection, "collection", "", "The `name` of the collection to write to.")
	flags.StringVar(&cfg.TTL, "ttl", "", "The `time` to live, such as 3m, 4h, 5d, 6w, 7M or 8y. By default files do not expire.")
	flags.StringVar(&cfg.DataCenter, "dataCenter", "", "The `name` of a data center that must have a copy.")
	flags.BoolVar(&masters.usePublicURLs, "usePublicUrl", false, "Upload to the -publicUrl of the volume servers, as from outside their network.")
	flags.IntVar(&cfg.MaxMB, "maxMB", 32, "Split a file that is larger than this size in `MB` into chunks. 0 never splits.")
	return command
}

// checkUpload refuses what no master would take, before the first file is opened.
func checkUpload(cfg files.UploadConfig) error {
	if _, err := blob.ParsePlacement(cfg.Replication); err != nil {
		return fmt.Errorf("-replication: %w", err)
	}
	if err := blob.CheckCollection(cfg.Collection); err != nil {
		return fmt.Errorf("-collection: %w", err)
	}
	if _, err := blob.ParseTTL(cfg.TTL); err != nil {
		return fmt.Errorf("-ttl: %w", err)
	}
	if _, err := filepath.Match(cfg.Include, ""); err != nil {
		return fmt.Errorf("-include: %q is not a pattern", cfg.Include)
	}
	if cfg.Include != "" && cfg.Dir == "" {
		return errors.New("-include: it filters the files of -dir: give -dir, too")
	}
	if cfg.MaxMB < 0 || cfg.MaxMB > maxChunkMB {
		return fmt.Errorf("-maxMB: %d is not a size in MB from 0 to %d", cfg.MaxMB, maxChunkMB)
	}
	return nil
}

// clusterFlags are how a tool gets into a cluster.
type clusterFlags struct {
	masters string
	login   loginFlags

	usePublicURLs bool
}

func (f *clusterFlags) register(flags *pflag.FlagSet) {
	cli.MastersFlag(flags, &f.masters, "server")
	f.login.register(flags)
}

func (f *clusterFlags) config() (client.Config, error) {
	addresses, err := cli.ParseMasters(f.masters)
	if err != nil {
		return client.Config{}, err
	}
	cfg, err := f.login.config(addresses)
	cfg.UsePublicURLs = f.usePublicURLs
	return cfg, err
}

// withClient calls do with a client of the cluster.
func withClient(of *clusterFlags, do func(*client.Client) error) error {
	cfg, err := of.config()
	if err != nil {
		return err
	}
	c, err := client.New(cfg)
	if err != nil {
		return err
	}
	return errors.Join(nameServer(do(c)), c.Close())
}

// printResults prints what became of each file, also when err says that some have failed. Without results
// nothing was tried, and there is nothing to print.
func printResults[T any](out io.Writer, results []T, err error) error {
	if err != nil && results == nil {
		return err
	}
	return errors.Join(err, files.Print(out, results))
}
