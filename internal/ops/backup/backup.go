package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weed/internal/cluster/trustedtime"
	"weed/internal/meta/fence"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kv/raw"
	"weed/internal/meta/kvstore"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	"weed/internal/ops/remote"
	"weed/internal/security/secret"
	"weed/internal/task/pace"
	"weed/internal/wire"
)

// Options are those of one backup.
type Options struct {
	pace.Pace
	Keep       repo.Keep
	Full       bool              // relies on no earlier point
	SkipStores []string          // ids of metadata stores that are left out
	Warn       func(text string) // may be nil

	patience time.Duration // with a volume that fails; 0 for remote.Patience
}

// Result describes a published point.
type Result struct {
	Point   *repo.Point
	First   bool // the target has no other point
	Thinned repo.Thinned
	target.Warnings
	Unreadable string // a warning of a point that can't be read, or ""
}

// joinProblems returns one text for some texts and an error. Each may be missing.
func joinProblems(err error, texts ...string) string {
	if errors.As(err, new(incomplete)) { // these texts go to the status, which is open to keys that may not list names
		err = incomplete("it is incomplete: weed check -deep names what is lost or damaged")
	}
	if err != nil {
		texts = append(texts, err.Error())
	}
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), ". Also, ")
}

// failure is what the console shows of a run. Tampering comes first: it is the worst news, and often the cause of the error.
func (r *Result) failure(err error) string { return joinProblems(err, r.Tampered, r.Unreadable) }

// Backup adds a point to a repository, and then thins the repository. An error may come with a point: thinning has failed, or the cluster or an
// earlier point is damaged.
func (c *Cluster) Backup(ctx context.Context, to *repo.Repo, opts Options) (result Result, err error) {
	records, err := c.Client.Records(ctx)
	if err != nil {
		return result, err
	}
	if records.Restoring { // a point of half a store would pass for complete
		return result, fence.ErrRestoring
	}
	records.Accepted = false // it describes a running master, and does not belong in a point
	var status wire.BackupStatus
	j := &job{Options: &opts, cluster: c, repo: to, clock: trustedtime.New(), sets: &clusterSets{client: c.Client}, awaited: map[uint32]bool{}}
	defer j.named.scratch.close()
	j.clock.Follow(records.Clock, time.Now())
	if err = j.addPoint(ctx, records.Cluster); err == nil {
		result.Point = &j.run.Draft
		loss := lossOf(result.Point)
		if loss != nil { // the older points may be the last place with what the cluster has lost
			opts.Keep = nil
		} else {
			status.Time = result.Point.Time.Unix()
		}
		result.Thinned, err = to.Thin(ctx, opts.Keep, j.clock.Cutoff(time.Now()))
		if len(opts.Keep) == 0 && errors.Is(err, target.ErrRefused) { // a key that only adds leaves some drafts, and that is all
			err = nil
		} else if err != nil {
			err = fmt.Errorf("the point is saved, but old points were not deleted: %w", err)
		}
		points, _ := to.Points(ctx) // only for a hint
		result.First, err = len(points)+result.Thinned.Points == 1, cmp.Or(loss, j.damage, err)
		if damage := to.CheckPoints(ctx); damage != nil {
			result.Unreadable = fmt.Sprintf("a point in %s can't be read (%v). %s. While it is the latest point, a restore needs -at", to.Target, damage, pointAdvice)
		}
	}
	result.Warnings = target.TakeWarnings(to.Target)
	status.Failure = result.failure(err)
	c.report(ctx, status)
	return result, err
}

// lossOf returns the error of the run that has saved a point with a loss, or nil.
func lossOf(p *repo.Point) error {
	if !p.HasLoss() {
		return nil
	}
	return incomplete(cmp.Or(p.Loss, "it is incomplete"))
}

// incomplete describes the loss of a saved point. It may name files and objects.
type incomplete string

func (loss incomplete) Error() string {
	return "the point is saved, but " + string(loss) + ". No older point was removed"
}

func (j *job) addPoint(ctx context.Context, cluster string) (err error) {
	if err := checkDir(j.repo.Target); err != nil {
		return err
	}
	if j.stores, err = j.cluster.Stores(ctx, j.SkipStores); err != nil {
		return err
	}
	if j.run, err = j.repo.Begin(ctx, cluster, j.Full); err != nil {
		return err
	}
	if err = j.checkBucket(ctx); err == nil {
		err = j.do(ctx)
	}
	if err != nil {
		j.run.Abort(ctx)
	}
	return err
}

// job is one backup.
type job struct {
	*Options
	cluster *Cluster
	repo    *repo.Repo
	run     *repo.Run
	clock   *trustedtime.Clock
	stores  []*remote.Store
	sets    setSource
	named   namedChunks
	damage  error           // of an earlier point
	awaited map[uint32]bool // volumes that get no second try, because the run has waited for them

	knowsOfLoss  bool // the last check has found files or objects without their data
	lacksStripes bool // of a set that was copied
}

// noteRow sees each row that the point has.
func (j *job) noteRow(row kv.Write) error {
	if count, holds := kvstore.SettingIn(row, raw.SettingLost); holds && count != "" && count != "0" {
		j.knowsOfLoss = true
	}
	return j.named.note(row)
}

func (j *job) noteDamage(damage error) {
	j.damage = fmt.Errorf("the point is saved, with a new copy of what was damaged. But earlier points can't be restored (%w): check the target, and run weed backup -verify", damage)
}

func (j *job) do(ctx context.Context) error {
	m := j.Begin("verifying a share", -1)
	damage, err := j.run.CheckShare(ctx, func(bytes int64) error { return m.Add(ctx, bytes) })
	if err != nil {
		return err
	}
	if damage != nil {
		j.noteDamage(damage)
	}
	// Most blobs are copied before the lease, so that deletions wait only for a short time.
	if len(j.stores) > 0 {
		if err := j.copyVolumes(ctx, "blobs", nil); err != nil {
			return err
		}
	}
	ctx, lease, err := takeLease(ctx, j.run.ID, j.stores)
	if err != nil {
		return err
	}
	defer lease.end(ctx)
	if err = j.copyMoment(ctx); err == nil {
		err = j.auditDraft(ctx)
	}
	if err == nil {
		err = lease.confirm(ctx)
	}
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return j.run.Publish(ctx)
}

// copyMoment copies the names first. All chunks that they refer to were written before, so the volumes have them afterwards.
func (j *job) copyMoment(ctx context.Context) error {
	p := &j.run.Draft
	p.Stores = slices.DeleteFunc(p.Stores, func(n repo.Names) bool {
		return !slices.ContainsFunc(j.stores, func(s *remote.Store) bool { return s.ID == n.ID })
	})
	p.Time, p.Skipped = j.clock.Stamp(time.Now()), j.SkipStores
	j.named.now = j.clock.Cutoff(time.Now())
	for _, s := range j.stores {
		if err := j.copyNames(ctx, s); err != nil {
			return err
		}
	}
	var keys wire.S3Keys
	err := remote.Persist(ctx, remote.Patience, func() (err error) {
		keys, err = j.cluster.Client.S3Keys(ctx, keys)
		return err
	})
	if err == nil {
		err = j.copyVolumes(ctx, "new blobs", &j.named)
	}
	if err != nil {
		return err
	}
	p.Keys, p.Secrets = keys.Keys, j.secretsOf(keys.Keys)
	return remote.Persist(ctx, remote.Patience, func() error {
		records, err := j.cluster.Client.Records(ctx)
		if err == nil && records.Cluster != p.Masters.Cluster {
			return errors.New("the masters were replaced during the backup: run it again")
		}
		if err == nil {
			p.Masters = records
		}
		return err
	})
}

// secretsOf returns the ids of the secrets that a restore needs. A store has accepted this tool's secret, and seals its own keys with it.
func (j *job) secretsOf(keys []wire.S3Key) (ids []string) {
	if len(j.stores) > 0 {
		ids = append(ids, j.cluster.Secret.ID())
	}
	for i := range keys {
		if id := secret.SealerID(keys[i].Secret); id != "" && !wire.IsRetired(keys[i].AccessKey) && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// saveIfDue saves the draft now and then. update first adds the unfinished work to the draft, unless it is nil.
func (j *job) saveIfDue(ctx context.Context, update func() error) error {
	if !j.run.IsDue() {
		return nil
	}
	if update != nil {
		if err := update(); err != nil {
			return err
		}
	}
	return j.run.Save(ctx)
}

const insideAdvice = "a backup there would be lost with the cluster: choose a place outside of it"

// checkDir refuses a target within the directory of a server.
func checkDir(t target.Target) error {
	dir, ok := t.(target.Dir)
	if !ok {
		return nil
	}
	at, err := filepath.Abs(string(dir))
	for ; err == nil && at != filepath.Dir(at); at = filepath.Dir(at) {
		if linked, err := filepath.EvalSymlinks(at); err == nil {
			at = linked
		}
		for _, name := range []string{".weed.id", boltkv.FileName, "raft/raft.db"} {
			if _, err := os.Stat(filepath.Join(at, name)); err == nil {
				return fmt.Errorf("%s is the directory of a server, and %s", at, insideAdvice)
			}
		}
	}
	return err
}

// checkBucket refuses a bucket of the cluster itself. It looks for the run's draft, because a proxy may give the cluster any address.
func (j *job) checkBucket(ctx context.Context) error {
	b, ok := j.repo.Target.(*target.Bucket)
	if !ok {
		return nil
	}
	for _, s := range j.stores {
		err := j.cluster.Send(ctx, remote.Request{Method: http.MethodHead, Server: s.Server(), Path: wire.PathObject,
			Query: url.Values{"bucket": {b.Name}, "key": {b.Prefix + j.run.DraftName()}}}, nil)
		if err == nil {
			return fmt.Errorf("%s is a bucket of this cluster, and %s", b, insideAdvice)
		}
		if remote.StatusOf(err) != http.StatusNotFound {
			return err
		}
	}
	return nil
}
