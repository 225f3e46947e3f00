package fsck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/filer/internal/chunks"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	verifyProgress = time.Second
	verifyKeys     = 8 << 20 // keys in memory, 16 bytes each
	maxCandidates  = 2 << 20 // leaks that one run looks at
	maxDangling    = 100_000 // files with missing chunks that one run remembers
	// A fix deletes one chunk in smallShare without a confirmation. More leaks suggest that the store has lost entries.
	smallShare = 20
)

// ErrRunning says that a verification is already running.
var ErrRunning = errors.New("a verification is already running: wait until it has finished")

// Run compares the tree with the blobs on the volume servers, in both directions.
//
// Missing chunks: the run lists the blobs of as many volumes as fit into memory, and then reads the tree. A chunk that was not listed may be new, so
// the run asks the volume server for that chunk again.
//
// With Options.Indexes, sound volumes are not listed: see indexes.
//
// Leaks: a listed blob is a candidate if it carries the filer's namespace, is older than the grace time, and has no record, claim or drop. confirm
// then reads everything again, in the order in which a chunk passes through it: claims, the tree and S3 buckets, their removed rows, drops, and last
// the volumes. So a chunk that changes state meanwhile is either found in one of these places, or is gone. Records may be moved while the tree is
// read; see tree.MoveWatch.
type Run struct {
	checker *Checker
	opts    Options
	began   time.Time
	cutoff  time.Time // the trusted time at the beginning, from which Grace counts back
	emit    func(*wire.VerifyEvent)
	result  wire.VerifyResult // used only by the goroutine that calls run
	marks   *chunks.Marks

	isAutomatic bool // no operator has asked for it

	unreadable  map[blob.FileID]bool // see Begin and addKnownDamage
	volumes     map[blob.VolumeID]*volumeState
	dissolved   map[blob.VolumeID]bool     // by the first volume of a set
	candidates  map[blob.VolumeID][]needle // blobs that may have leaked, at most maxCandidates in total
	found       int                        // number of candidates
	dangling    map[store.Path]danglingFile
	lostFiles   uint64 // see danglingFile.counted
	suspects    []suspect
	lostUploads map[string]bool // that have a reported part: whether a part has counted in lostFiles
	lostParts   []suspect       // all from one bucket; kept until their keys are looked up
	pending     int             // number of unlisted chunks in suspects
	first       bool
	set         needleSet
	sieve       *sieve // nil for a small store
	indexes     indexes

	phase                     atomic.Value // string
	listed, of, blobs, looked atomic.Int64
}

// volumeState is what is known of a volume.
type volumeState struct {
	volume      *client.Volume // nil if no server has reported the volume
	gone        bool           // the masters know of no such volume
	unreachable bool           // a server with this volume does not respond; already reported
	noCopy      bool           // it is unreachable, because the masters know of no copy; its files are listed
	lacksShards bool           // that was reported
}

// hasLost reports whether the failed read of a blob that the volume does not list means that the blob is lost. A log that has lost its
// end responds with 500 for the blobs that were there, and so does a log with unknown writes.
// If the volume should have other copies, one of them may still have the blob.
func (s *volumeState) hasLost(err error) bool {
	refused, ok := errors.AsType[*client.StatusError](err)
	return ok && refused.Status == 500 && s != nil && s.volume != nil && s.volume.Replication == "000" &&
		slices.ContainsFunc(s.volume.Copies, func(at client.VolumeCopy) bool { return !at.Stray && (at.LostEnd || at.UnknownWrites) })
}

// reportProgress emits progress until ctx ends, so that the connection is never idle.
func (v *Run) reportProgress(ctx context.Context) {
	for pause.For(ctx, verifyProgress) {
		phase, _ := v.phase.Load().(string)
		v.emit(&wire.VerifyEvent{Progress: &wire.VerifyProgress{Phase: phase, Volumes: v.listed.Load(), Of: v.of.Load(),
			Blobs: v.blobs.Load(), Entries: v.looked.Load()}})
	}
}

// fail reports something that could not be checked. After a failure the run fixes nothing.
func (v *Run) fail(format string, args ...any) {
	v.result.Failures++
	v.emit(&wire.VerifyEvent{Failure: fmt.Sprintf(format, args...)})
}

// run runs all phases, and records failures in the result.
func (v *Run) run(ctx context.Context) {
	skipped, _, _ := readNumber(ctx, v.checker.Store, skippedSetting) // without the token, the leader's warning stays
	unchecked, _ := Unchecked(ctx, v.checker.Store)                   // the same holds for the mark
	err := v.checker.Files.CheckStore(ctx)
	if err == nil {
		err = v.look(ctx)
	}
	if err == nil {
		err = v.confirm(ctx)
	}
	if err == nil && v.opts.Move && v.result.Failures == 0 {
		err = v.moveAside(ctx)
	}
	switch {
	case ctx.Err() != nil:
		v.fail("it was interrupted")
	case errors.Is(err, store.ErrDamaged):
		v.checker.Log.Error("the store was not verified", "error", err)
		v.fail("%v. %s", err, store.DamageAdvice)
	case err != nil:
		v.fail("%v", err)
	}
	v.rememberLost(ctx, skipped, unchecked)
	v.result.Unused = max(v.indexes.blobs-v.indexes.used, 0)
	v.result.Blobs, v.result.Volumes = v.blobs.Load(), v.listed.Load()
}

// look lists all volumes, group by group, and reads the tree once for each group. In a large store, a sieve first settles most keys.
func (v *Run) look(ctx context.Context) error {
	var err error
	if v.marks, err = v.checker.Chunks.Marks(ctx); err != nil {
		return err
	}
	v.result.Namespace = v.marks.Namespace
	volumes, err := v.checker.Client.VolumeList(ctx)
	if err != nil {
		return err
	}
	if err := v.chooseIndexes(ctx, volumes); err != nil {
		return err
	}
	for i := range volumes {
		v.volumes[blob.VolumeID(volumes[i].ID)] = &volumeState{volume: &volumes[i]}
		if err := v.addKnownDamage(ctx, &volumes[i]); err != nil {
			v.fail("the damage in volume %d was not checked: %v", volumes[i].ID, err)
		}
	}
	v.of.Store(int64(len(volumes)))
	volumes = slices.DeleteFunc(slices.Clone(volumes), func(one client.Volume) bool { return v.indexes.covers(blob.VolumeID(one.ID)) })
	limit := cmp.Or(v.checker.KeysAtOnce, verifyKeys)
	groups := groupVolumes(volumes, limit)
	if len(groups) > 2 { // the sieve costs a pass of its own
		if v.sieve, err = v.sift(ctx, volumes, limit); err != nil {
			return err
		}
		groups = v.sieve.groups(volumes, limit)
	}
	v.listed.Add(v.result.Indexed)
	v.blobs.Add(v.indexes.blobs)
	for i, g := range groups {
		v.first = i == 0
		if err := v.lookAtGroup(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

func (v *Run) lookAtGroup(ctx context.Context, g group) error {
	v.phase.Store("list")
	v.set = needleSet{part: g.part, parts: g.parts, sieve: v.sieve, volumes: make(map[blob.VolumeID][]needle, len(g.volumes))}
	for _, volume := range g.volumes {
		if err := v.listVolume(ctx, volume); err != nil {
			return err
		}
	}
	v.phase.Store("tree")
	v.looked.Store(0)
	err := v.readTree(ctx, "/", v.visit)
	if err == nil {
		err = v.readBuckets(ctx, v.visitRow)
	}
	if err == nil {
		err = v.compareWaiting(ctx)
	}
	if err == nil {
		err = v.flush(ctx)
	}
	if err == nil {
		err = v.reportParts(ctx)
	}
	if err == nil {
		err = v.markClaims(ctx, &v.set)
	}
	if err == nil {
		err = v.markDrops(ctx, &v.set)
	}
	if err != nil {
		return err
	}
	v.gather()
	v.set = needleSet{}
	return nil
}

// gather adds a group's counts to the result, and keeps the candidates for leaks.
func (v *Run) gather() {
	for id, list := range v.set.volumes {
		for _, n := range list {
			if !n.is(ours) {
				continue
			}
			v.result.Chunks++
			switch {
			case n.is(referred):
			case n.is(claimed):
				v.result.Pending++
			case !n.is(old):
				v.result.Young++
			case v.found == maxCandidates:
				v.result.More = true
			default:
				v.found++
				v.candidates[id] = append(v.candidates[id], n)
			}
		}
	}
}
