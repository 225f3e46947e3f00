package repo

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/ops/backup/target"
)

const (
	uploadsAtOnce = 4
	// A run saves a draft after a tenth of its time so far, within these bounds. So a kill loses little, and a long run writes few drafts.
	minSaveEvery, maxSaveEvery = time.Second, staleAfter / 5
	// abortTime bounds the last draft of a run that fails.
	abortTime = 5 * time.Second
)

var errOvertaken = errors.New("another run has taken this run for dead, and has removed its files: run the backup again")

// A Run writes one point. One goroutine may use it at a time.
//
// The run's draft protects its own files and those that it has inherited. Each new draft is written before the old one is removed, and counts
// only if the old one still exists then. Otherwise thinning may have removed files in between.
type Run struct {
	ID    string
	Draft Point // the caller brings it up to date

	repo         *Repo
	began, saved time.Time
	drafts       int
	last         string // the name of the last draft
	lastContent  []byte
	files        uint32
	added        int64

	buffers chan []byte // one for each upload that may begin
	uploads sync.WaitGroup
	mu      sync.Mutex
	failure error // of an upload
}

// Begin starts a run for a cluster. Its draft has the volumes and names of the latest point or draft, unless fresh is set.
func (r *Repo) Begin(ctx context.Context, cluster string, fresh bool) (*Run, error) {
	for {
		all, err := r.entries(ctx)
		if err != nil {
			return nil, err
		}
		parent, inherited, err := r.latest(ctx, all)
		if err != nil {
			return nil, err
		}
		if err := r.checkCluster(inherited, cluster); err != nil {
			return nil, err
		}
		run := r.newRun(all)
		if run.Draft.Masters.Cluster = cluster; !fresh {
			run.Draft.Volumes, run.Draft.Stores, run.Draft.Checked = inherited.Volumes, inherited.Stores, inherited.Checked
		}
		if err := run.Save(ctx); err != nil {
			return nil, err
		}
		if parent == "" {
			return run, nil
		}
		// Thinning removes a point before it looks for drafts. So it has either left the parent, or sees this draft.
		if _, err = r.Target.Get(ctx, parent); err == nil {
			if err = r.dropIncomplete(ctx, &run.Draft); err == nil {
				return run, nil
			}
		}
		if run.Abort(ctx); !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
}

func (r *Repo) newRun(earlier []Entry) *Run {
	var random [6]byte
	_, _ = rand.Read(random[:]) // never fails
	host, _ := os.Hostname()    // without it, others learn later that this run has died
	now := time.Now()
	run := &Run{ID: fmt.Sprintf("%s-%x", nextRunTime(earlier, now).UTC().Format(runTimeLayout), random), Draft: Point{Owner: &Owner{host, os.Getpid()}},
		repo: r, began: now, buffers: make(chan []byte, uploadsAtOnce)}
	for range uploadsAtOnce {
		run.buffers <- nil
	}
	return run
}

// latest returns the point or confirmed draft that was written last and is not damaged. If there is none, the name is "", and the result
// at most names a cluster.
func (r *Repo) latest(ctx context.Context, all []Entry) (name string, _ *Point, _ error) {
	slices.SortFunc(all, func(a, b Entry) int { return byWriting(b, a) })
	empty := &Point{}
	for _, e := range all {
		switch p, err := r.Load(ctx, e); {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, ErrDamaged):
		case err == nil && e.isUnconfirmed():
			empty.Masters.Cluster = p.Masters.Cluster
		default:
			return e.name, p, err
		}
	}
	return "", empty, nil
}

// checkCluster keeps the points of two clusters apart. Otherwise a trial of a restore could thin the points of production away.
func (r *Repo) checkCluster(latest *Point, cluster string) error {
	theirs, _ := clusterid.Parse(latest.Masters.Cluster) // "" in an empty target
	own, err := clusterid.Parse(cluster)
	if err == nil && !theirs.IsZero() && own.Compare(theirs) == clusterid.Strange {
		err = fmt.Errorf("%s has the backups of another cluster, %s: give each cluster its own place, also after a restore", r.Target, theirs)
	}
	return err
}

// DraftName returns the name of a file that the run has in the target now.
func (run *Run) DraftName() string { return run.last }

// Put begins to write a segment, and is done with the content when it returns. Its error may be that of an earlier segment.
func (run *Run) Put(ctx context.Context, content []byte) (Segment, error) {
	buffer := <-run.buffers
	s := Segment{Ref: Ref{run.ID, run.files}, Bytes: int64(len(content))}
	file := run.repo.Key.seal(buffer[:0], firstFormat, s.name(), content)
	run.files, run.added = run.files+1, run.added+int64(len(file))
	run.uploads.Go(func() {
		err := run.write(ctx, s.name(), file)
		run.mu.Lock()
		defer run.mu.Unlock()
		run.failure = cmp.Or(run.failure, err)
		run.buffers <- file
	})
	run.mu.Lock()
	defer run.mu.Unlock()
	return s, run.failure
}

func (run *Run) write(ctx context.Context, name string, file []byte) error {
	err := target.ErrTooLarge
	if len(file) <= target.MaxFileBytes {
		err = run.repo.Target.Put(ctx, name, file)
	}
	if err != nil {
		return fmt.Errorf("the target does not take the backup: %w", err)
	}
	return nil
}

// Chain writes the index of some segments.
func (run *Run) Chain(ctx context.Context, segments []Segment) (Chain, error) {
	if len(segments) == 0 {
		return Chain{}, nil
	}
	index, err := run.Put(ctx, packJSON(&segments))
	return Chain{index.Ref, bytesOf(segments)}, err
}

// Flush waits until all segments are durable.
func (run *Run) Flush() error {
	run.uploads.Wait()
	return run.failure
}

// IsDue reports whether it is time to Save.
func (run *Run) IsDue() bool {
	return time.Since(run.saved) >= min(max(time.Since(run.began)/10, minSaveEvery), maxSaveEvery)
}

// Save writes the draft. The next run goes on from there if this one ends.
func (run *Run) Save(ctx context.Context) error { return run.advance(ctx, run.nextDraft(), &run.Draft) }

func (run *Run) nextDraft() string {
	run.drafts++
	return draftName(run.ID, run.drafts)
}

// Publish makes the draft a point, and ends the run.
func (run *Run) Publish(ctx context.Context) error {
	p := &run.Draft
	p.Time, p.Added, p.Owner = p.Time.Truncate(time.Millisecond).UTC(), run.added, nil
	return run.advance(ctx, fmt.Sprintf("%s/%s.point-%d", pointsDir, run.ID, p.Time.UnixMilli()), p)
}

func (run *Run) advance(ctx context.Context, name string, p *Point) error {
	if err := cmp.Or(run.Flush(), run.checkLast(ctx)); err != nil {
		return err
	}
	content, files := packJSON(p), run.repo.Target
	if err := run.write(ctx, name, run.repo.Key.seal(nil, p.format(), name, content)); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // the file is there, and must be judged
	if err := run.checkLast(ctx); err != nil {
		return errors.Join(err, files.Remove(ctx, name))
	}
	if run.last != "" {
		_ = files.Remove(ctx, run.last) // thinning tries again, and reports a failure
	}
	run.last, run.lastContent, run.saved = name, content, time.Now()
	return nil
}

func (run *Run) checkLast(ctx context.Context) error {
	if run.last == "" {
		return nil
	}
	_, err := run.repo.Target.Get(ctx, run.last)
	if errors.Is(err, fs.ErrNotExist) {
		return errOvertaken
	}
	return err
}

// Abort ends a run without a point. Its last draft stays for the next run, marked as ended. If the target fails, the draft becomes stale instead.
func (run *Run) Abort(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTime)
	defer cancel()
	run.uploads.Wait()
	if run.failure = nil; run.files == 0 && run.repo.Target.Remove(ctx, run.last) == nil {
		return
	}
	ended := run.lastDraft()
	ended.Owner = nil
	_ = run.advance(ctx, run.nextDraft(), ended)
}

// lastDraft returns the draft as it was saved. Draft itself may be in the middle of a change.
func (run *Run) lastDraft() *Point {
	p := &Point{}
	_ = unpackJSON(run.last, run.lastContent, p) // this run has packed it
	return p
}
