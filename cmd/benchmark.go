package cmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"weed/benchmark"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
	"weed/internal/blob"
)

func newBenchmark() *cobra.Command {
	var (
		cfg      benchmark.Config
		masters  string
		profiles node.ProfileFlags
		login    loginFlags
	)
	command := &cobra.Command{
		Use:   "benchmark [flags]",
		Short: "Measure how fast a cluster writes and reads files.",
		Long: "Write files, then read them at random, and print rates and latencies. Every byte that is read is compared. " +
			"The exit code is 1 when a request has failed.",
		Example: "weed benchmark -master=localhost:9333 -n=100000 -c=16 -size=1024",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if cfg.Masters, err = cli.ParseMasters(masters); err != nil {
				return err
			}
			if err := checkBenchmark(cfg); err != nil {
				return err
			}
			if cfg.Client, err = login.config(cfg.Masters); err != nil {
				return err
			}
			node.RaiseFileLimit(cli.NewLogger(), uint64(2*cfg.Concurrency)+64)
			return profiles.During(func() error {
				_, err := benchmark.Run(cmd.Context(), cfg, cmd.OutOrStdout())
				return nameServer(err)
			})
		},
	}
	flags := command.Flags()
	cli.MastersFlag(flags, &masters, "server")
	login.register(flags)
	flags.IntVar(&cfg.Concurrency, "c", 16, "The `number` of concurrent requests.")
	flags.IntVar(&cfg.Size, "size", 1024, "The size of a file in `bytes`. Each file gets 0 to 63 more bytes at random.")
	flags.IntVar(&cfg.N, "n", 1<<20, "The `number` of files to write, and of reads.")
	flags.StringVar(&cfg.ListFile, "list", "", "Write the file ids to this `file`. With -write=false, read them from it.")
	flags.BoolVar(&cfg.Write, "write", true, "Write files; with -write=false only those of -list are read.")
	flags.BoolVar(&cfg.Read, "read", true, "Read the files that were just written, or those of -list.")
	flags.BoolVar(&cfg.Sequential, "readSequentially", false, "Read each file once, in the order of writing, instead of at "+
		"random.")
	flags.IntVar(&cfg.DeletePercent, "deletePercent", 0, "Delete this `percent` of the files between writing and reading. Reading a deleted file must then "+
		"fail.")
	flags.StringVar(&cfg.Collection, "collection", "benchmark", "The `name` of the collection to write to. Delete it afterwards to free the space.")
	flags.StringVar(&cfg.Replication, "replication", "", "The replication, as three digits `xyz`. The default is the masters' default.")
	flags.BoolVar(&cfg.JSON, "json", false, "Print one JSON object at the end instead of text.")
	profiles.RegisterCPU(flags)
	return command
}

// checkBenchmark refuses numbers for which benchmark.Config would take its defaults.
func checkBenchmark(cfg benchmark.Config) error {
	for _, f := range []struct {
		name  string
		value int
	}{{"c", cfg.Concurrency}, {"size", cfg.Size}, {"n", cfg.N}} {
		if f.value < 1 {
			return fmt.Errorf("-%s: %d is too small: give 1 or more", f.name, f.value)
		}
	}
	if _, err := blob.ParsePlacement(cfg.Replication); err != nil {
		return fmt.Errorf("-replication: %w", err)
	}
	return nil
}
