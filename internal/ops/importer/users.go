package importer

import (
	"context"
	"errors"
	"fmt"

	"weed/internal/minio"
	"weed/internal/ops/remote"
	"weed/s3/keyring"
)

// Users brings the users of a MinIO into a cluster.
type Users struct {
	Cluster             *remote.Cluster
	RootServiceAccounts bool
	// Summary says what the cluster has after Bring, or would have.
	Summary string
}

// Bring is Import.Users. Prepare has checked the format of the store.
func (u *Users) Bring(ctx context.Context, im *Import, dryRun bool) (changes int, _ error) {
	var ids *minio.Identities
	err := im.Source.persist(ctx, func() (err error) {
		if ids, err = im.Source.Admin().Identities(ctx); err != nil && !errors.Is(err, minio.ErrForbidden) && !errors.Is(err, minio.ErrNoAdminAPI) {
			return sourceError{err}
		}
		return err
	})
	if errors.Is(err, minio.ErrForbidden) || errors.Is(err, minio.ErrNoAdminAPI) {
		im.Report.Differs("users", fmt.Sprintf("they are left out: %v. Use the key of an administrator, or give -skipUsers", err))
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	report, err := minio.Import(ctx, keyring.Records{Masters: u.Cluster.Client, Secret: u.Cluster.Secret}, ids,
		minio.Options{DryRun: dryRun, RootServiceAccounts: u.RootServiceAccounts, Upgraded: im.Mode != DryRun})
	if err != nil {
		return 0, fmt.Errorf("the users: %w", err)
	}
	for _, f := range report.Findings {
		if f.Differs {
			im.Report.Differs(f.Subject, f.Text)
		} else {
			im.Report.Note(f.Subject, f.Text)
		}
	}
	u.Summary = fmt.Sprintf("Users from the source: %d, with %d keys, %d groups and %d policies.\n", report.Users, report.Keys, report.Groups, report.Policies)
	return report.Written + report.Removed, nil
}
