package cmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/cmd/internal/node"
	"weed/internal/cluster/clusterid"
	"weed/internal/disk/ownership"
	"weed/internal/ops/detach"
)

type detachFlags struct {
	dirs, disks, masterDir, filerDir string
	store                            string
	database                         node.DatabaseFlags
	yes                              bool
}

func newDetach() *cobra.Command {
	var f detachFlags
	command := &cobra.Command{
		Use:   "detach [flags]",
		Short: "Turn a stopped copy of a store into an independent store.",
		Long: "Turn a stopped copy of a store, such as a cloned machine, into an independent store. The copy keeps its data, its keys and its secret. " +
			"It gets a new store id, and forgets the addresses of the original's servers, its links with other sites, and its targets of events. " +
			"Run the command on each machine of the copy before you start any of them. The first run prints the new id: give it to the other runs " +
			"with -store. If the metadata is in a database, copy the database too, and name the copy in one of the runs. Never run the command on the original.",
		Example: "weed detach -dir=/staging\nweed detach -disks='/mnt/d{1...4}'\nweed detach -dir=/data -store=5f0c2a9e41d7b3c8",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			dirs, err := f.directories(cmd)
			if err != nil {
				return err
			}
			var trees []ownership.Tree
			for _, dir := range dirs {
				trees = append(trees, ownership.Tree{Dir: dir})
			}
			return ownership.Preserve(func() error { return f.run(cmd, dirs) }, trees...)
		},
	}
	flags := command.Flags()
	flags.StringVar(&f.dirs, "dir", "", "A comma `list` of the copied directories: the -dir of weed server, volume, filer or s3, and the -mdir of weed master.")
	flags.StringVar(&f.disks, "disks", "", "Instead of -dir: the `list` of the copied disks of weed server -disks, and of its -disks.metadata.")
	flags.StringVar(&f.masterDir, "master.mdir", "", "The master's `directory`, if weed server is started with this flag.")
	flags.StringVar(&f.filerDir, "filer.dir", "", "The `directory` of the metadata, if weed server is started with this flag.")
	flags.StringVar(&f.store, "store", "", "The new store `id`, which has 16 hexadecimal digits. All machines of a copy need the same id. The default is a random id.")
	flags.BoolVar(&f.yes, "yes", false, "Do not ask for confirmation.")
	f.database.Register(flags)
	return command
}

// directories returns the directories that the flags name.
func (f *detachFlags) directories(cmd *cobra.Command) ([]string, error) {
	if f.disks == "" {
		return slices.DeleteFunc(append(cli.SplitList(f.dirs), f.masterDir, f.filerDir), func(dir string) bool { return dir == "" }), nil
	}
	if err := refuseFlags(cmd.Flags(), "does not go together with -disks: leave it out", "dir", "master.mdir", "filer.dir"); err != nil {
		return nil, err
	}
	paths, err := diskset.Expand(cli.SplitList(f.disks))
	if err != nil {
		return nil, cli.BadValue("disks", err)
	}
	return paths, nil
}

func (f *detachFlags) run(cmd *cobra.Command, dirs []string) (err error) {
	wanted, err := clusterid.ParseLine([]byte(f.store))
	if err != nil {
		return cli.BadValue("store", err)
	}
	ctx, log := cmd.Context(), cli.NewLogger()
	database, err := f.database.Open(ctx, log)
	if err != nil {
		return err
	}
	var copied detach.Copy
	defer func() {
		if err = errors.Join(err, copied.Close()); database != nil {
			err = errors.Join(err, database.Close())
		}
	}()
	if err := f.survey(&copied, dirs, database != nil); errors.Is(err, detach.ErrInUse) {
		return fmt.Errorf("%w, so it may be the original: check the path, and stop the server only if it is the copy", err)
	} else if err != nil {
		return err
	}
	if database != nil {
		if err := copied.AddDatabase(ctx, database); err != nil {
			return err
		}
	}
	record, err := copied.Plan(wanted)
	if err != nil {
		return err
	}
	if err := f.confirm(cmd, record, &copied); err != nil {
		return err
	}
	if err := copied.Detach(ctx, record, database, log); err != nil {
		return err
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "Done. The copy is now the store %s.\nIf it has other machines or servers, run weed detach there with -store=%[1]s.\n"+
		"Then start it with its own addresses, and without the original's -peers, database and -backup.to.\n", record.Store)
	return err
}

// survey reads the directories, and changes nothing.
func (f *detachFlags) survey(copied *detach.Copy, dirs []string, hasDatabase bool) error {
	if err := detach.CheckUnshared(dirs); err != nil {
		return err
	}
	if f.disks != "" {
		return surveyCopiedDisks(copied, dirs)
	}
	if disk := diskset.HasLayout(dirs); disk != "" {
		return fmt.Errorf("-dir: %s is one disk of a store that was started with -disks: give -disks with all its disks", disk)
	}
	if len(dirs) == 0 && !hasDatabase {
		return cli.UsageErrorf("name the copy with -dir or -disks")
	}
	for _, dir := range dirs {
		err := copied.Add(dir)
		if errors.Is(err, detach.ErrNoData) && hasDatabase { // the directory of a filer
			err = copied.AddRecordOnly(dir)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func surveyCopiedDisks(copied *detach.Copy, paths []string) error {
	// The layout's own paths of the fast directories are not used, because they may lead to the original.
	set, err := diskset.Survey(diskset.Config{Paths: paths, Log: cli.NewLogger()})
	if err != nil {
		return cli.BadValue("disks", err)
	}
	defer set.Close()
	if set.IsNew() {
		return errors.New("-disks: no directory has a store of weed server -disks: mount the disks, or correct the list")
	}
	if err := checkAllCopied(set, paths); err != nil {
		return cli.BadValue("disks", err)
	}
	for _, path := range paths {
		if err := copied.Add(path); err != nil && !errors.Is(err, detach.ErrNoData) { // a fast directory has only a master
			return err
		}
	}
	for _, seat := range set.Seats {
		dir := set.SeatDir(seat)
		if dir == "" { // it has not got a disk yet
			continue
		}
		if err := copied.Add(dir); err != nil && !errors.Is(err, detach.ErrNoData) { // a master that has just moved is empty
			return err
		}
	}
	return nil
}

// checkAllCopied refuses a list that lacks a disk, or that seems to include a disk of the original.
func checkAllCopied(set *diskset.Set, paths []string) error {
	var stayed, moved string
	for i, path := range paths {
		switch {
		case set.At(i) == "":
			return fmt.Errorf("%s can't be used: %s", path, set.Status(i).Reason)
		case set.IsRelocated(i):
			moved = path
		default:
			stayed = path
		}
	}
	if missing := set.Removed(); len(missing) > 0 {
		return fmt.Errorf("the list lacks a disk, which was at %s: name the copies of all disks, and of the directories of -disks.metadata. "+
			"If that disk is lost, replace or forget it in the original, and copy the store again", missing[0].Path)
	}
	if stayed != "" && moved != "" {
		return fmt.Errorf("%s has a new path, but %s is where the store last used it, and may be a disk of the original: name only copies, and "+
			"give either all or none of them new paths", moved, stayed)
	}
	return nil
}

func (f *detachFlags) confirm(cmd *cobra.Command, record *detach.Record, copied *detach.Copy) error {
	var text strings.Builder
	if dirs := copied.Directories(); len(dirs) > 0 {
		fmt.Fprintf(&text, "The copy is in %s.\n", strings.Join(dirs, ", "))
	}
	before := copied.DetachedAs()
	if before != 0 && before != record.Store {
		fmt.Fprintf(&text, "These directories were already detached, as the store %s. They get another id.\n", before)
	}
	if before == record.Store {
		fmt.Fprintf(&text, "It is already the store %s, and keeps its id. If it is a copy of that store, run weed detach without -store to separate them. ", before)
	} else {
		text.WriteString("It becomes an independent store, without mirrors and targets of events. ")
	}
	text.WriteString("This can't be undone, so never do it to the original.\n")
	if _, err := io.WriteString(cmd.OutOrStdout(), text.String()); err != nil || f.yes {
		return err
	}
	return askYes(cmd.InOrStdin(), cmd.ErrOrStderr())
}
