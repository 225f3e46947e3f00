package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"weed/client"
	"weed/internal/meta/format"
	"weed/internal/minio"
)

// importMinIO imports the zip of "mc admin cluster iam export".
func (c *userImport) importMinIO(ctx context.Context, e *Env, file []byte) error {
	ids, err := minio.ReadExport(file)
	if err != nil {
		return err
	}
	ids.Source = cmp.Or(c.source, ids.Source)
	records, err := e.s3Keys(true)
	if err != nil {
		return err
	}
	if !c.minio.DryRun {
		if c.minio.Upgraded, err = e.isUpgraded(ctx); err != nil {
			return fmt.Errorf("asking a filer or a gateway whether all servers are upgraded: %w", err)
		}
	}
	report, err := minio.Import(ctx, records, ids, c.minio)
	if err != nil {
		return err
	}
	return c.print(e, report, func(w io.Writer) {
		for _, f := range report.Findings {
			fmt.Fprintf(w, "%s %s.\n", f.Subject, f.Text)
		}
		fmt.Fprintf(w, "Users: %d. Groups: %d. Policies: %d. Keys: %d.\n", report.Users, report.Groups, report.Policies, report.Keys)
		if c.minio.DryRun {
			fmt.Fprintf(w, "Nothing was changed. The import would write %s, and remove %d.\n", count(report.Written, "record"), report.Removed)
		} else {
			fmt.Fprintf(w, "The import has written %s, and removed %d.\n", count(report.Written, "record"), report.Removed)
		}
	})
}

// isUpgraded reports whether store.upgrade has raised the format.
func (e *Env) isUpgraded(ctx context.Context) (bool, error) {
	if err := e.shell.findServer(ctx, "store.upgrade"); err != nil || e.Filer == nil {
		return false, err
	}
	now, err := e.Filer.StoreFormat(ctx)
	if errors.Is(err, client.ErrNotFound) { // an older release
		return false, nil
	}
	return format.Number(now.Format) >= format.Fields, err
}
