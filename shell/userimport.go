package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"weed/internal/minio"
)

type userImport struct {
	output
	file, source string
	minio        minio.Options
}

func (c *userImport) Flags(f *Flags) {
	c.output.Flags(f)
	f.Switch(&c.minio.DryRun, "dryRun", "For MinIO's zip: report what would come, and change nothing.")
	f.Switch(&c.minio.RootServiceAccounts, "rootServiceAccounts", "For MinIO's zip: also import the service accounts of the root user, as keys of an administrator.")
	f.Switch(&c.minio.Overwrite, "overwrite", "Also bring back the users, keys and rights that were changed, disabled or deleted here.")
	f.String(&c.source, "source", "name", "For MinIO's zip: a name for that MinIO, if you import from several.", nil)
}

func (c *userImport) Check(args []string) (err error) {
	if err := minio.CheckSource(c.source); err != nil && c.source != "" {
		return usageErrorf("-source: %v", err)
	}
	c.file, err = oneArg(args, "a file is")
	return err
}

func (c *userImport) Run(ctx context.Context, e *Env) error {
	file, err := os.Open(c.file)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(file, minio.MaxExportBytes+1))
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	if len(text) > minio.MaxExportBytes {
		return fmt.Errorf("%s has more than %d MiB, and the masters have no space for so many users", c.file, minio.MaxExportBytes>>20)
	}
	if minio.IsExport(text) {
		return c.importMinIO(ctx, e, text)
	}
	if c.minio.DryRun || c.minio.RootServiceAccounts || c.source != "" {
		return errors.New("-dryRun, -rootServiceAccounts and -source are for the zip of mc admin cluster iam export, and this file is no zip")
	}
	report, err := importUsers(ctx, e, map[string][]byte{c.file: text}, c.minio.Overwrite)
	return errors.Join(err, c.print(e, report, report.write))
}
