package cmd

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
	"weed/filer/objects"
	"weed/internal/disk/ownership"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/ops/migrate"
)

// migrateFlags are the flags of `weed filer.migrate`.
type migrateFlags struct {
	from, to node.StoreURL
	secret   node.SecretFlag
	abort    bool
}

func newFilerMigrate() *cobra.Command {
	var f migrateFlags
	command := &cobra.Command{
		Use:   "filer.migrate [flags]",
		Short: "Move the metadata to another store, without copying chunks.",
		Long: "Move all metadata into an empty store. The command copies while the filers run. It then fences the old store, catches up, and compares both stores. " +
			"Writes pause from the fence until you start the filers and gateways with the new store. The same command goes on after an interruption. " +
			"A store is the directory of a stopped filer, group:// with the -peers of a running group, or the URL of a database. " +
			"The parameters of Redis and Cassandra are their flags in weed filer, such as keyPrefix, tls or createSchema.",
		Example: "weed filer.migrate -from=./data/filer -to=redis://10.0.0.1:6379/0\n" +
			"weed filer.migrate -from=group://a,b,c -to=postgres://weed@db/weed -secretFile=cluster.secret\n" +
			"weed filer.migrate -from=cassandra://a,b/seaweed -to=./data/filer",
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	flags := command.Flags()
	f.from.Register(flags, "from", "The `store` that has the metadata.")
	f.to.Register(flags, "to", "The empty `store` that gets the metadata.")
	f.secret.Register(flags)
	flags.BoolVar(&f.abort, "abort", false, "Give up a migration that has not finished: the old store takes writes again, and the new one is emptied. "+
		"Leave -to out if the new store is lost.")
	return command
}

func (f *migrateFlags) check() error {
	switch {
	case f.from.Text == "":
		return cli.UsageErrorf("-from: name the store that has the metadata")
	case f.to.Text == "" && f.abort:
		return f.from.Check(&f.secret)
	case f.to.Text == "":
		return cli.UsageErrorf("-to: name the empty store that gets the metadata")
	case f.to.Text == f.from.Text:
		return cli.UsageErrorf("-from and -to name the same store")
	}
	return errors.Join(f.from.Check(&f.secret), f.to.Check(&f.secret))
}

func (f *migrateFlags) run(cmd *cobra.Command) error {
	if err := f.check(); err != nil {
		return err
	}
	var trees []ownership.Tree
	model := ""
	if from := f.from.Dir(); from != "" {
		trees, model = append(trees, ownership.Tree{Dir: from}), filepath.Join(from, boltkv.FileName)
	}
	if to := f.to.Dir(); to != "" {
		trees = append(trees, ownership.Tree{Dir: to, Model: model})
	}
	return ownership.Preserve(func() error { return f.migrate(cmd) }, trees...)
}

func (f *migrateFlags) migrate(cmd *cobra.Command) (err error) {
	ctx, log := migrate.NewContext(cmd.Context()), cli.NewLogger()
	m := migrate.Migration{NewerFeature: objects.NewerFeature,
		Say: func(line string) { _, _ = fmt.Fprintln(cmd.OutOrStdout(), line) }} // the exit code tells the result, too
	if m.From, err = f.from.Open(ctx, false, log); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.From.Close()) }()
	if f.to.Text != "" {
		if m.To, err = f.to.Open(ctx, !f.abort, log); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, m.To.Close()) }()
	}
	if f.abort {
		return m.Abort(ctx)
	}
	return m.Run(ctx)
}
