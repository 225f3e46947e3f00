package repo

import "context"

// Cluster returns the id of the cluster whose backups are in the repository, or "" if it has none.
func (r *Repo) Cluster(ctx context.Context) (string, error) {
	all, err := r.entries(ctx)
	if err != nil {
		return "", err
	}
	_, latest, err := r.latest(ctx, all)
	if err != nil {
		return "", err
	}
	return latest.Masters.Cluster, nil
}
