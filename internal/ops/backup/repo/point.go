package repo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"time"

	"weed/internal/wire"
)

// A Point is all that a cluster had at one moment. A draft is a Point that is not complete: it has what its run has copied or inherited so far.
type Point struct {
	Time    time.Time    `json:"time"`
	Added   int64        `json:"added"`   // bytes of the files that its run has written
	Secrets []string     `json:"secrets"` // the ids of the cluster's secrets that have sealed its keys
	Masters wire.Records `json:"masters"`
	Keys    []wire.S3Key `json:"keys"`
	Stores  []Names      `json:"stores"`
	Skipped []string     `json:"skipped,omitempty"` // the ids of stores that the operator has left out
	Volumes []Volume     `json:"volumes"`           // by id
	Checked Check        `json:"checked,omitzero"`
	Owner   *Owner       `json:"owner,omitempty"` // of a draft whose run may go on

	// Complete says that the run has found each chunk that the rows name, and no damage. Otherwise Loss says what it has found, for people.
	// Points of releases up to 0.7.0 have neither.
	Complete bool   `json:"complete,omitempty"`
	Loss     string `json:"loss,omitempty"`
	// Unread has the ids of the volumes that the run could not read to their end, in ascending order. Volumes may have an earlier state of them.
	Unread []uint32 `json:"unread,omitempty"`
	// UnknownWrites is the id of a volume whose server did not know all its writes, or 0.
	UnknownWrites uint32 `json:"unknownWrites,omitempty"`
	// LostStripes is the only loss that release 0.7.0 records.
	LostStripes int `json:"lostStripes,omitempty"`
}

// HasLoss reports whether the point is known to lack data.
func (p *Point) HasLoss() bool {
	return p.Loss != "" || p.LostStripes > 0 || slices.ContainsFunc(p.Volumes, func(v Volume) bool { return v.Damage != 0 })
}

// Find returns the index of a volume.
func (p *Point) Find(id uint32) (int, bool) {
	return slices.BinarySearchFunc(p.Volumes, id, func(v Volume, id uint32) int { return cmp.Compare(v.ID, id) })
}

// Owner is the process of a run.
type Owner struct {
	Host string `json:"host"`
	PID  int    `json:"pid"`
}

// Names are the rows of one metadata store.
type Names struct {
	ID     string  `json:"id"`
	LastID uint64  `json:"lastId"`
	Rows   int64   `json:"rows"`   // roughly
	Layers []Layer `json:"layers"` // a later layer overrides an earlier one
}

// Volume is the log of a volume.
type Volume struct {
	ID         uint32 `json:"id"`
	Collection string `json:"collection,omitempty"`
	Generation string `json:"generation"`
	Head       []byte `json:"head"` // the superblock, which may change in place
	Log        Chain  `json:"log"`  // the rest
	// Tail is the checksum of the last TailBytes. It shows whether the server still has this log.
	Tail      uint64 `json:"tail,string"`
	TailBytes int64  `json:"tailBytes"`
	Damage    int64  `json:"damage,omitempty"` // the offset of the first record that was damaged on all servers
	// Garbage is what a vacuum would free, in bytes. Releases up to 0.5.0 do not save it.
	Garbage int64  `json:"garbage,omitempty"`
	Column  Column `json:"column,omitzero"`
}

// Length returns the bytes of the whole log, as it is restored.
func (v *Volume) Length() int64 {
	if v.IsColumn() {
		return int64(len(v.Head)) + v.Column.Bytes
	}
	return int64(len(v.Head)) + v.Log.Bytes
}

// Bytes returns what the point would take in a target of its own.
func (p *Point) Bytes() (n int64) {
	for c := range p.chains() {
		n += c.Bytes
	}
	return n
}

func (p *Point) chains() iter.Seq[Chain] {
	return func(yield func(Chain) bool) {
		for _, s := range p.Stores {
			for _, l := range s.Layers {
				if !yield(l.Chain) {
					return
				}
			}
		}
		for i := range p.Volumes {
			if c := p.Volumes[i].Log; c.Bytes > 0 && !yield(c) {
				return
			}
		}
	}
}

const (
	pointsDir  = "points"
	runPattern = `\d{8}T\d{6}Z-[0-9a-f]{12}`
)

var entryName = regexp.MustCompile(`^` + pointsDir + `/(` + runPattern + `)\.(draft|point)-(\d{1,18})$`)

// Entry is the latest file of a run in the directory of points.
type Entry struct {
	Run  string
	Time time.Time // of the point; zero for a draft

	name     string
	modified time.Time
	earlier  []string // drafts that it has replaced, oldest first
}

// IsDraft reports whether the run has published no point.
func (e *Entry) IsDraft() bool { return e.Time.IsZero() }

// isUnconfirmed reports whether the entry is the first draft of its run. A run writes that draft before it knows whether thinning has spared
// the inherited files, so the files may be missing, or about to be removed.
func (e *Entry) isUnconfirmed() bool { return e.name == draftName(e.Run, 1) }

func draftName(run string, number int) string {
	return fmt.Sprintf("%s/%s.draft-%08d", pointsDir, run, number)
}

func (r *Repo) entries(ctx context.Context) (all []Entry, err error) {
	var files []Entry
	for file, err := range r.Target.List(ctx, pointsDir) {
		if err != nil {
			return nil, err
		}
		if m := entryName.FindStringSubmatch(file.Name); m != nil {
			e := Entry{Run: m[1], name: file.Name, modified: file.Modified}
			if ms, _ := strconv.ParseInt(m[3], 10, 64); m[2] == "point" {
				e.Time = time.UnixMilli(ms).UTC()
			}
			files = append(files, e)
		}
	}
	slices.SortFunc(files, func(a, b Entry) int { return cmp.Compare(a.name, b.name) })
	for _, e := range files {
		if last := len(all) - 1; last >= 0 && all[last].Run == e.Run {
			e.earlier = all[last].earlier
			e.earlier, all = append(e.earlier, all[last].name), all[:last]
		}
		all = append(all, e)
	}
	return all, nil
}

// Points lists the points in the order in which they were saved.
func (r *Repo) Points(ctx context.Context) ([]Entry, error) {
	all, err := r.entries(ctx)
	return pointsOf(all), err
}

func pointsOf(all []Entry) []Entry {
	points := slices.DeleteFunc(slices.Clone(all), func(e Entry) bool { return e.IsDraft() })
	slices.SortStableFunc(points, byRank)
	return points
}

// A PointError is an ErrDamaged of the file of a point or a draft, as opposed to its data.
type PointError struct{ error }

func (e *PointError) Unwrap() error { return e.error }

// Load reads a point or a draft. Errors: fs.ErrNotExist, a *PointError, ErrKey.
func (r *Repo) Load(ctx context.Context, e Entry) (*Point, error) {
	p := &Point{}
	packed, err := r.get(ctx, e.name)
	if err == nil {
		err = unpackJSON(e.name, packed, p)
	}
	if errors.Is(err, ErrDamaged) {
		return nil, &PointError{err}
	} else if err != nil {
		return nil, err
	}
	return p, nil
}

// isUnreadable reports whether an error of Load is about the content of the file.
func isUnreadable(err error) bool { return errors.Is(err, ErrDamaged) || errors.Is(err, ErrKey) }

// checkedPoints bounds the work of CheckPoints, because a target that is never thinned has any number of points.
const checkedPoints = 32

// CheckPoints reads the files of the latest points, and of the points that were written last. It returns the error of the first file that is
// unreadable. It ignores failures of the target, which say nothing about a point.
func (r *Repo) CheckPoints(ctx context.Context) error {
	points, _ := r.Points(ctx)
	slices.Reverse(points)
	older := points[min(len(points), checkedPoints):]
	slices.SortStableFunc(older, func(a, b Entry) int { return b.modified.Compare(a.modified) })
	for _, e := range points[:min(len(points), 2*checkedPoints)] {
		if _, err := r.Load(ctx, e); isUnreadable(err) {
			return err
		}
	}
	return nil
}

// TimeLayout is how the time of a point is shown.
const TimeLayout = "2006-01-02T15:04:05.000Z07:00"

// Find returns the last point that is not after a time, or the last of all if the time is zero.
func (r *Repo) Find(ctx context.Context, at time.Time) (*Point, error) {
	points, err := r.Points(ctx)
	if err != nil {
		return nil, err
	}
	if len(points) == 0 {
		return nil, fmt.Errorf("%s has no backup: check the place", r.Target)
	}
	if at.IsZero() {
		p, err := r.loadLast(ctx, points)
		if err = cmp.Or(err, checkLatest(points, time.Now())); err != nil {
			return nil, err
		}
		return p, nil
	}
	if earlier := upTo(points, at); len(earlier) > 0 {
		return r.loadLast(ctx, earlier)
	}
	first := slices.MinFunc(points, byTime)
	return nil, fmt.Errorf("%s has no point at or before %s: its first one is %s", r.Target, at.UTC().Format(TimeLayout), first.Time.Format(TimeLayout))
}

// loadLast loads the last of some points. If that point is unreadable, the error names the latest readable point. Only the operator may
// choose an older state.
func (r *Repo) loadLast(ctx context.Context, points []Entry) (*Point, error) {
	last := points[len(points)-1]
	p, failure := r.Load(ctx, last)
	if !isUnreadable(failure) {
		return p, failure
	}
	for _, e := range slices.Backward(points[:len(points)-1]) {
		switch p, err := r.Load(ctx, e); {
		case err == nil && e.Time.Equal(last.Time): // it is not older, and -at could not choose it
			return p, nil
		case err == nil:
			return nil, fmt.Errorf("the point %s can't be read: %w. The latest readable point before it is %s: to restore that point, give -at=%[3]s",
				last.Time.Format(TimeLayout), failure, e.Time.Format(TimeLayout))
		case !isUnreadable(err) && !errors.Is(err, fs.ErrNotExist):
			return nil, errors.Join(failure, err)
		}
	}
	return nil, failure
}
