package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"time"

	"weed/client"
	"weed/internal/wire"
)

var backupCommands = []Spec{{
	Name: "cluster.backup", Short: "Back the cluster up now, to the masters' -backup.to.",
	Long:    "If the leader is running a backup already, the command waits for that one. If you interrupt the command, the backup continues.",
	Example: "cluster.backup", New: func() Command { return new(clusterBackup) },
}}

type clusterBackup struct {
	noArgs
	output
}

// leaderForAdmin returns the address of the leader, for a request that only administrators may send.
func leaderForAdmin(ctx context.Context, e *Env, request string) (string, error) {
	masters, err := e.Client.ClusterStatus(ctx)
	// The search for the leader needs less than the request, so its refusal would name the wrong action.
	if client.RefusalOf(err) == wire.RefusedNoAction {
		return "", errors.New(request + " needs a lasting key with the action Admin, or the secret of the cluster (-secretFile)")
	}
	if err == nil && masters.Leader == "" {
		err = errors.New("the masters have no leader: cluster.status shows which are down")
	}
	return masters.Leader, err
}

func (c *clusterBackup) Run(ctx context.Context, e *Env) error {
	leader, err := leaderForAdmin(ctx, e, "a backup")
	if err != nil {
		return err
	}
	var run wire.BackupRun
	if err := e.Client.PostJSON(ctx, leader, wire.PathBackupStart, struct{}{}, &run); err != nil {
		return oldMaster(err)
	}
	if run.Joined {
		fmt.Fprintln(e.Err, "A backup was running already, so no second one was started.")
	}
	path := wire.PathBackupRun + "?id=" + url.QueryEscape(run.ID)
	err = e.poll(ctx, func() (progress string, done bool, err error) {
		run = wire.BackupRun{}
		err = e.Client.GetJSON(ctx, leader, path, &run)
		return "", !run.Running, err
	})
	if err != nil {
		return err
	}
	if run.Warning != "" {
		fmt.Fprintln(e.Err, "Warning:", run.Warning)
	}
	if run.Time != 0 {
		err = c.print(e, run, func(w io.Writer) {
			fmt.Fprintf(w, "The backup of %s UTC is saved. It holds %s, of which %s were sent.\n",
				time.Unix(run.Time, 0).UTC().Format(time.DateTime), size(uint64(run.Bytes)), size(uint64(run.Added)))
		})
	}
	if run.Failure != "" {
		return errors.New(run.Failure)
	}
	return err
}
