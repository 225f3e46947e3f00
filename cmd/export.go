package cmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
	"weed/internal/blob"
	"weed/internal/ops/export"
	"weed/storage"
	"weed/storage/offline"
)

// exporting is one call of weed export.
type exporting struct {
	at      offlineFlags
	output  string
	format  string
	newer   string
	deleted bool

	names *export.Names
	since int64 // unix seconds; 0 for all
	lost  int
}

func newExport() *cobra.Command {
	var e exporting
	command := &cobra.Command{
		Use:   "export [flags]",
		Short: "List the files of a volume, or write them to a tar archive.",
		Long: "List the files of a volume, or write them to a tar archive with -o. The volume is not changed. The list has these columns, separated by tabs: " +
			"key, name, size (as stored), gzip, mime, modified (local time), ttl, deleted, start and stop (offsets in the .dat file). In the archive, a " +
			"compressed file stays compressed and gets the suffix .gz. A chunked file is archived as the JSON list of its chunks. No name in the archive leads " +
			"outside the directory where it is unpacked. Damaged files are skipped and reported, and then the exit code is 1.",
		Example: "weed export -dir=./data -volumeId=3 -o=3.tar -fileNameFormat='{{.Key}}{{.Ext}}' -newer=2026-01-31T00:00:00",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := e.check(); err != nil {
				return err
			}
			return e.at.with(func(locked *offline.Volume) error { return e.run(cmd, locked) })
		},
	}
	flags := command.Flags()
	e.at.register(flags, offlineDirUsage)
	flags.StringVar(&e.output, "o", "", "Write an archive to this `file`, whose name ends in .tar; - is stdout. The file appears only when it is complete.")
	flags.StringVar(&e.format, "fileNameFormat", export.DefaultFormat, "The `template` of names in the archive: {{.Name}} is the "+
		"name as stored, {{.Ext}} its extension with the dot, {{.Mime}} the media type, {{.Id}} the key in decimal, {{.Key}} the fid.")
	flags.StringVar(&e.newer, "newer", "", "Skip files that were last modified before this `time`, such as 2026-01-31T00:00:00. Files without a time are "+
		"included.")
	flags.BoolVar(&e.deleted, "deleted", false, "Also list deleted, replaced and expired files.")
	return command
}

// check reads the flags.
func (e *exporting) check() (err error) {
	if _, err = e.at.id(); err != nil {
		return err
	}
	if e.output != "" {
		if err := export.CheckOutput(e.output); err != nil {
			return fmt.Errorf("-o: %w", err)
		}
	}
	switch {
	case e.output != "" && e.deleted:
		return errors.New("-deleted: deleted files can be listed, not archived: leave -o out")
	case e.output == "" && e.format != export.DefaultFormat:
		return errors.New("-fileNameFormat: it names files in an archive: say which with -o")
	}
	if e.names, err = export.ParseNames(e.format); err != nil {
		return fmt.Errorf("-fileNameFormat: %w", err)
	}
	if e.newer != "" {
		if e.since, err = export.ParseTime(e.newer); err != nil {
			return fmt.Errorf("-newer: %w", err)
		}
	}
	return nil
}

func (e *exporting) run(cmd *cobra.Command, locked *offline.Volume) (err error) {
	v, err := locked.Open()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, v.Close()) }()
	if v.ColumnState() != nil {
		export.WarnOfFragments(cmd.ErrOrStderr(), v.ID())
	}
	if e.output == "" {
		list, err := export.NewList(cmd.OutOrStdout())
		if err != nil {
			return err
		}
		return e.walk(cmd, v, func(r *offline.Record, b *export.Blob) error { return list.Add(b) }, list.Close)
	}
	return export.Write(cmd.OutOrStdout(), e.output, func(w io.Writer) error {
		archive := export.NewTar(w, e.names)
		return e.walk(cmd, v, func(r *offline.Record, b *export.Blob) error {
			if int64(len(r.Data)) == r.DataSize {
				return archive.Add(b, bytes.NewReader(r.Data))
			}
			content, err := v.Stat(r.Key, r.Cookie)
			if err != nil {
				return fmt.Errorf("read %s: %w", b.FID, err)
			}
			return archive.Add(b, io.NewSectionReader(content, 0, content.DataSize()))
		}, archive.Close)
	})
}

// walk hands what is to be exported to add.
func (e *exporting) walk(cmd *cobra.Command, v *storage.Volume, add func(*offline.Record, *export.Blob) error, finish func() error) error {
	p := cli.NewProgress(cmd.ErrOrStderr(), "exporting")
	err := offline.List(v, func(r offline.Record) error {
		if err := cmd.Context().Err(); err != nil {
			return err
		}
		if r.Deleted && !e.deleted || e.since > 0 && r.LastModified > 0 && r.LastModified < e.since {
			return nil
		}
		b := exportBlob(v.ID(), &r)
		return add(&r, &b)
	}, func(d storage.Damage) error {
		e.lost++
		p.End()
		_, err := fmt.Fprintf(cmd.ErrOrStderr(), "left out: %s\n", damageText(d))
		return err
	}, func(offset int64) error {
		p.At(offset, v.SizeBytes())
		return cmd.Context().Err()
	})
	p.End()
	if err = errors.Join(err, finish()); err == nil && e.lost > 0 {
		err = fmt.Errorf("%w: the volume is damaged in %d places", export.ErrIncomplete, e.lost)
	}
	return err
}

func exportBlob(id blob.VolumeID, r *offline.Record) export.Blob {
	ttl := r.TTL
	return export.Blob{FID: blob.FileID{Volume: id, Key: r.Key, Cookie: r.Cookie}, Name: string(r.Name), Mime: string(r.Mime),
		SizeBytes: r.DataSize, Gzipped: r.Gzipped, Modified: r.LastModified, TTL: ttl, Deleted: r.Deleted, Tombstone: r.Tombstone,
		Start: r.Offset, Stop: r.Offset + r.Length}
}
