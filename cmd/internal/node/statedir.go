package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/internal/disk"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
)

const (
	newStateFlag = "acceptMissingState"
	// surveyPatience is how long a start waits for a directory to be listed.
	surveyPatience = 2 * disk.HungAfter
)

// stateDir is the directory of -dir in which `weed server` keeps what is not a volume: the master's records, the metadata and the secret.
type stateDir struct {
	acceptMissing bool

	dirs    []string
	needed  bool // else flags name other places for all of the state
	path    string
	usable  []string                  // path, and then the other directories that can be read
	missing *roster.MissingStateError // nil if path has the state, or may begin one
	bad     error                     // path can't be created
	ignored *roster.MissingStateError // what acceptMissing has overridden

	surveyor *roster.Surveyor
	found    []roster.Finding
	broken   []*stateDisk // directories of the master or the metadata, with which the server can't start
	why      error        // of the first of them
	readOnly []string     // directories of volumes that are only read
}

func (s *stateDir) register(flags *pflag.FlagSet) {
	flags.BoolVar(&s.acceptMissing, newStateFlag, false, "Start although the directory of -dir that holds this server's state is missing or empty, and begin "+
		"a new, empty state on another disk. Give it for one start only, on the command line.")
	cli.Confirms.Set(flags, newStateFlag, "")
}

// find looks for the directory.
func (s *stateDir) find(dirs []string, needed, withPeers, hasSecret bool) {
	*s = stateDir{acceptMissing: s.acceptMissing, dirs: dirs, needed: needed, surveyor: cmp.Or(s.surveyor, new(roster.Surveyor))}
	if len(dirs) == 0 { // volumeFlags.config refuses that
		return
	}
	found := s.surveyor.Survey(vfs.OS, dirs, surveyPatience)
	s.found = found
	i, err := roster.StateDir(found)
	s.path = dirs[max(i, 0)]
	s.usable = []string{s.path}
	for k, f := range found {
		if f.Err == nil && dirs[k] != s.path {
			s.usable = append(s.usable, dirs[k])
		}
	}
	if !errors.As(err, &s.missing) && len(dirs) > 1 { // checkDirs reports a single directory
		if err := checkDir(s.path); err != nil && !found[i].Used { // a bare mount point, or a typing error
			s.bad = cli.BadValue("dir", err)
		} else if err != nil {
			s.missing = &roster.MissingStateError{Path: s.path, Reason: fmt.Errorf("it can't be written: %w", err), Given: true, Secret: found[i].Secret}
			i = -1
		}
	}
	switch {
	case s.missing == nil:
	case !needed, withPeers && s.missing.New && (hasSecret || !s.missing.Secret): // the peers give a machine with a new disk its state
		s.missing = nil
	case s.acceptMissing && i >= 0:
		s.missing, s.ignored = nil, s.missing
	}
}

// checkDisks is for a machine with peers, which serves what it can. Where no directory was used before, a bad one is more likely a typing error.
func (s *stateDir) checkDisks(disks []*stateDisk) {
	if !slices.ContainsFunc(s.found, func(f roster.Finding) bool { return f.Used }) {
		return
	}
	for _, d := range disks {
		if s.missing != nil && roster.Within(d.path, s.path) { // the state is not there, and nothing may be written in its place
			continue
		}
		if err := d.check(); err != nil {
			s.broken, s.why = append(s.broken, d), cmp.Or(s.why, fmt.Errorf("the %s's directory %s can't be used: %w", d.role, d.path, err))
		}
	}
	for _, f := range s.found {
		if f.Err == nil && f.Used && (!s.needed || len(s.broken) > 0) && errors.Is(checkDir(f.Path), syscall.EROFS) {
			s.readOnly = append(s.readOnly, f.Path)
		}
	}
}

// skipped returns the directories whose faults must not end the start.
func (s *stateDir) skipped() []string {
	dirs := slices.Clone(s.readOnly)
	for _, d := range s.broken {
		dirs = append(dirs, d.path)
	}
	return dirs
}

// inUse returns the directory for volume.Config.StateDir.
func (s *stateDir) inUse() string {
	if !s.needed {
		return ""
	}
	return s.path
}

func (s *stateDir) warn(logger *slog.Logger) {
	if s.ignored != nil {
		logger.Warn("a new, empty state begins: remove -"+newStateFlag+" before the next start", "directory", s.path, "before", s.ignored.Path)
	}
}

// check refuses a single server without its state. It would begin an empty store, and adopt the volumes of the real one.
func (s *stateDir) check(withPeers, hasSecret bool) error {
	if err := roster.CheckOneStore(s.found); err != nil { // before the state of either store is opened
		return err
	}
	switch {
	case s.bad != nil && s.needed:
		return s.bad
	case s.missing == nil:
		return nil
	case withPeers && s.missing.Secret && !hasSecret: // its volumes would be open to everybody
		return fmt.Errorf("%w. Mount its disk, or name a copy of the cluster's secret with -secretFile to serve the other disks", s.missing)
	case withPeers:
		return nil
	}
	advice := "Mount its disk, or correct -dir"
	if !s.missing.Given {
		advice = "Add it to -dir"
	}
	return fmt.Errorf("%w. %s. If the disk is lost, restore a backup with weed restore. Or give -%s once, to begin with no buckets, files "+
		"or keys and a new secret; blobs on the other disks then stay readable only by their file ids", s.missing, advice, newStateFlag)
}

// errStateIsBack ends the time in which a machine serves only volumes.
var errStateIsBack = errors.New("the directory with the state can be used")

// serveVolumesOnly calls run, which runs the volume server of a machine whose state is missing, until that state is back or was given up.
//
// The machine does not begin a new state on another disk by itself. If the disks of two machines were only mounted late, their empty
// members would outvote the real store.
func (s *stateDir) serveVolumesOnly(ctx context.Context, logger *slog.Logger, run func(context.Context) error) error {
	const without = "this machine serves only its volumes, without master, filer and gateway: "
	if s.missing != nil {
		logger.Error(without+"mount the disk, or run weed disk replace or weed disk forget", "reason", s.missing.Error())
	} else {
		logger.Error(without+"repair the disk, or restart the server with an empty directory there", "reason", s.why.Error())
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	look := time.NewTicker(2 * time.Second)
	defer look.Stop()
	for {
		select {
		case err := <-done:
			return err
		case <-look.C:
		}
		if s.isBack() && ctx.Err() == nil {
			stop(errStateIsBack)
			logger.Info("the directory for this machine's state can be used: all its servers start")
			return errors.Join(errStateIsBack, <-done)
		}
	}
}

// isBack reports whether all directories with state can be used again.
func (s *stateDir) isBack() bool {
	if s.missing != nil {
		// An empty disk that appears while the server runs needs disk.replace, which records it.
		again := stateDir{surveyor: s.surveyor}
		if again.find(s.dirs, true, false, false); again.missing != nil {
			return false
		}
	}
	return !slices.ContainsFunc(s.broken, func(d *stateDisk) bool { return d.check() != nil })
}

// isUsed reports whether a server has had one of the directories.
func (s *stateDir) isUsed() bool {
	return slices.ContainsFunc(s.found, func(found roster.Finding) bool { return found.Used })
}
