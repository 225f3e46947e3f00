package cmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/filer"
	"weed/internal/disk/ownership"
	"weed/internal/disk/vfs"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kvstore"
)

func newFilerCheck() *cobra.Command {
	var dir, to string
	var downgrade bool
	command := &cobra.Command{
		Use:   "filer.check [flags]",
		Short: "Check the embedded store of a stopped filer, and save its intact rows.",
		Long: "Check every row of the embedded store of a stopped filer, and print the damage. The exit code is 1 if there is any. " +
			"With -to, also write all intact rows into a new, compact store. Files whose directory is lost go to /lost+found there, " +
			"and objects whose bucket is lost go to a new bucket. Only -downgrade changes the store in -dir.",
		Example: "weed filer.check -dir=./data/filer\n" +
			"weed filer.check -dir=./data/filer -to=./data/filer.new",
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if downgrade && to != "" {
				return cli.BadValue("to", errors.New("-downgrade works in place: give one of the two"))
			}
			if _, err := os.Stat(filepath.Join(dir, boltkv.FileName)); err != nil {
				return cli.BadValue("dir", fmt.Errorf("%w: give the filer's directory; weed server has it in the folder filer of its -dir", err))
			}
			trees := []ownership.Tree{{Dir: dir}}
			if to != "" { // the new file is to take the place of the old one
				trees = append(trees, ownership.Tree{Dir: to, Model: filepath.Join(dir, boltkv.FileName)})
			}
			return ownership.Preserve(func() error {
				if downgrade {
					return downgradeStore(cmd.Context(), cmd.OutOrStdout(), dir)
				}
				return checkStore(cmd.Context(), cmd.OutOrStdout(), dir, to)
			}, trees...)
		},
	}
	flags := command.Flags()
	flags.StringVar(&dir, "dir", "./filer", "The `directory` with filer.db.")
	flags.StringVar(&to, "to", "", "Save the intact rows as a new store in this `directory`, which must be new or empty.")
	flags.BoolVar(&downgrade, "downgrade", false, "Rewrite an intact store without checksums, so that older releases can open it.")
	return command
}

func downgradeStore(ctx context.Context, out io.Writer, dir string) error {
	if err := boltkv.Downgrade(ctx, dir, kvstore.ForOlderReleases(filer.StoreOptions())); err != nil {
		return err
	}
	_, err := fmt.Fprintln(out, "The store has the format of older releases now. A start of this release migrates it again.")
	return err
}

func checkStore(ctx context.Context, out io.Writer, dir, to string) error {
	// The new store gets its place only when it is repaired. Before that, a filer would take the chunks of some files for leaked.
	unfinished := ""
	if to != "" {
		if entries, _ := os.ReadDir(to); len(entries) > 0 {
			return cli.BadValue("to", fmt.Errorf("%s is not empty: give a new directory", to))
		}
		unfinished = filepath.Join(to, "unfinished")
		defer func() { _ = os.RemoveAll(unfinished) }() // it holds nothing of value
	}
	say := func(line string) { _, _ = fmt.Fprintln(out, line) } // the exit code tells the result, too
	found, err := boltkv.Salvage(ctx, dir, unfinished, say)
	if err != nil {
		return err
	}
	say(fmt.Sprintf("%d rows are intact.", found.Rows))
	if !found.Checksums {
		say("The file is from an older release and has no checksums. Damage inside its values can't be found.")
	}
	if to != "" {
		if err := repairStore(ctx, unfinished, say); err != nil {
			return err
		}
		if err := errors.Join(os.Rename(filepath.Join(unfinished, boltkv.FileName), filepath.Join(to, boltkv.FileName)), vfs.OS.SyncDir(to)); err != nil {
			return err
		}
		say(fmt.Sprintf("The new store is in %s. Keep a copy of %s, replace only filer.db there by the new one, and start the filer.", to, dir))
	}
	switch {
	case !found.Damaged:
		return nil
	case to == "":
		return errors.New("the store is damaged: restore it from a backup, or save the intact rows with -to=DIRECTORY")
	}
	return errors.New("the store was damaged: with the new store running, fs.verify of weed shell lists the chunks of lost files as leaks")
}

func repairStore(ctx context.Context, dir string, say func(string)) error {
	engine, err := boltkv.Open(dir, nil)
	if err != nil {
		return err
	}
	s := kvstore.New(engine, filer.StoreOptions())
	var values kvstore.Placeholders
	values.Directory, values.Bucket, values.Versioned = filer.Placeholders(time.Now())
	notes, err := s.Repair(ctx, values)
	for _, note := range notes {
		say(note)
	}
	return errors.Join(err, s.Close())
}
