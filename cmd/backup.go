package cmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"weed/client"
	"weed/cmd/internal/cli"
	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/storage"
	"weed/storage/offline"
)

// backupTries is how often a volume may be compacted while it is copied.
const backupTries = 3

func newBackup() *cobra.Command {
	var (
		at      offlineFlags
		masters clusterFlags
		whole   wholeBackupFlags
	)
	command := &cobra.Command{
		Use:   "backup [flags]",
		Short: "Back up a running store, and list or verify its backups.",
		Long: "With -all, add a point in time to the backup in -to. A point has all blobs, files, buckets, users and keys as of one moment. Later runs send only what " +
			"is new, and go on after an interrupted run. The cluster's secret is not in the backup. \"weed restore\" restores a point.\n\n" +
			"With -volumeId, copy one volume into -dir, or update that copy. \"weed volume\" can serve the directory, and \"weed export\" can read it.",
		Example: "weed backup -all -to=/mnt/backup -keep=7d,4w,12m\nweed backup -list -to=/mnt/backup\nweed backup -verify -to=/mnt/backup\n" +
			"weed backup -master=localhost:9333 -dir=./backup -collection=pictures -volumeId=3",
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if isWhole, err := whole.check(cmd.Flags()); err != nil {
				return err
			} else if isWhole {
				return whole.run(cmd, &masters)
			}
			id, err := at.id()
			if err != nil {
				return err
			}
			return withClient(&masters, func(c *client.Client) error {
				return at.keepingOwners(func() error { return backupVolume(cmd, c, &at, id) })
			})
		},
	}
	flags := command.Flags()
	masters.register(flags)
	whole.register(flags)
	at.register(flags, "With -volumeId: the `directory` of the copy. It is created if needed. No server may have it open.")
	return command
}

func backupVolume(cmd *cobra.Command, c *client.Client, at *offlineFlags, id blob.VolumeID) (err error) {
	mirror, err := offline.OpenMirror(storage.Files{FS: vfs.OS, Dir: at.dir, Collection: at.collection, ID: id}, storage.Config{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, mirror.Close()) }()
	p := cli.NewProgress(cmd.ErrOrStderr(), "copying")
	var done offline.Mirrored
	for try := 1; ; try++ {
		done, err = backupOnce(cmd.Context(), c, at, id, mirror, p)
		if err == nil || try == backupTries || !errors.Is(err, storage.ErrCompacted) {
			break
		}
	}
	p.End()
	if err != nil {
		return err
	}
	what := "what was new"
	if done.Full {
		what = "all of it: " + done.Reason
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "volume %d: %d bytes, of which %d were copied now (%s)\n", id, done.Length, done.Bytes, what)
	return err
}

// backupOnce copies from the log as it is now. Of a record that one server has damaged another one may have a good copy.
func backupOnce(ctx context.Context, c *client.Client, at *offlineFlags, id blob.VolumeID, mirror *offline.Mirror, p *cli.Progress) (offline.Mirrored, error) {
	log, err := c.OpenVolumeLog(ctx, uint32(id), at.collection)
	if err != nil {
		return offline.Mirrored{}, err
	}
	remote := offline.RemoteLog{Length: log.Length, Read: func(b []byte, offset int64) error {
		err := log.Read(ctx, b, offset)
		if errors.Is(err, client.ErrCompacted) {
			return storage.ErrCompacted
		}
		return err
	}}
	for tried := 1; ; tried++ {
		done, err := mirror.Update(&remote, func(offset int64) { p.At(offset, log.Length) })
		if err == nil || !errors.Is(err, storage.ErrCorrupt) {
			return done, err
		}
		if tried >= len(log.Servers()) {
			return done, fmt.Errorf("%w: the server's copy is damaged there; weed shell -c \"volume.check -scrub %d\" shows the damage; the data before it is kept",
				err, id)
		}
		log.Avoid()
	}
}
