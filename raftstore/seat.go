package raftstore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
	"weed/internal/task/pause"
)

// A Seat is for a server whose address may pass to another directory while the old directory still exists. That happens on a machine with
// several disks. The old directory has forgotten what the new one has promised, so it must never vote again.
//
// Each directory that joins gets a generation from the leader. The leader first records that number on so many voters that every majority
// includes one of them. A directory with a state takes no part in Raft until it has asked enough voters for a majority, and none knows a later
// generation. It needs these voters anyway, so the check costs no availability.
//
// The zero value is an ordinary server.
type Seat struct {
	// Name stays the same when the directory or the address changes.
	Name string
	// Retired is called when another directory has taken the seat. It is required with Name, may be called repeatedly, and must not block.
	Retired func()
	// Machine is the same for servers that fail together. Others see it in Members.
	Machine string
	// Fast says that the directory is on an SSD. See FastHeir.
	Fast bool
	// Contacts are servers that may be members, although they are not among the peers.
	Contacts []string
	// Addresses are all addresses that the seats of this machine can have. A change between them does not count for Store.Moved.
	Addresses []string
}

const (
	generationsName = "generations"
	// maxSeats bounds the file and the replies. The seats that have moved longest ago are dropped.
	maxSeats = 256
)

// generationsFile has no checksum. A wrong number that is too high makes a server fetch its state again, and other voters know the rest.
type generationsFile struct {
	Own   uint64            `json:"own"`
	Known map[string]uint64 `json:"known"` // by seat; never changed in place
}

// seats knows the latest generation of each seat.
type seats struct {
	part
	now    atomic.Pointer[generationsFile]
	mu     sync.Mutex // held while now changes
	saving sync.Mutex // held during a write, which may hang
}

func (s *seats) load() error {
	var f generationsFile
	text, err := os.ReadFile(filepath.Join(s.cfg.Dir, generationsName))
	if err != nil && !errors.Is(err, os.ErrNotExist) && !badsector.Is(err) {
		return err
	}
	if json.Unmarshal(text, &f) != nil { // a directory that has lost its generation counts as retired, which is safe
		f = generationsFile{}
	}
	s.now.Store(&f)
	return nil
}

func (s *seats) known() map[string]uint64 { return s.now.Load().Known }

// merge takes the later generations of other seats into memory.
func (s *seats) merge(heard map[string]uint64) {
	for name, generation := range heard {
		if name != s.cfg.Seat.Name && generation > s.known()[name] {
			s.set(name, generation)
		}
	}
}

func (s *seats) set(name string, generation uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := generationsFile{s.now.Load().Own, map[string]uint64{}}
	maps.Copy(next.Known, s.known())
	if next.Known[name] = max(next.Known[name], generation); name == s.cfg.Seat.Name {
		next.Own = generation
	}
	if len(next.Known) > maxSeats {
		delete(next.Known, slices.MinFunc(slices.Collect(maps.Keys(next.Known)), func(a, b string) int { return cmp.Compare(next.Known[a], next.Known[b]) }))
	}
	s.now.Store(&next)
}

// record is merge that returns when the generations are durable.
func (s *seats) record(heard map[string]uint64) error {
	if s.merge(heard); len(s.known()) == 0 {
		return nil
	}
	if !s.saving.TryLock() {
		return errors.New("an earlier write of the generations has not returned")
	}
	defer s.saving.Unlock()
	text, err := json.Marshal(s.now.Load())
	if err != nil {
		return err
	}
	return vfs.Replace(vfs.OS, filepath.Join(s.cfg.Dir, generationsName), 0o640, text)
}

// take records what the leader has said to this empty directory.
func (s *seats) take(given map[string]uint64) error {
	if name := s.cfg.Seat.Name; name != "" && given[name] == 0 {
		return fmt.Errorf("the leader of the %ss runs an earlier release: upgrade all servers", s.words.server)
	} else if name != "" {
		s.set(name, given[name])
	}
	return s.record(given)
}

// renew is the leader's part: it retires all directories that a seat has had. The seat's server is at the address id.
func (s *seats) renew(ctx context.Context, name, id string) error {
	if !s.store.IsLeader() {
		return ErrNoLeader
	}
	// The log has grown since the last generation was given, also if this server has missed that.
	next := map[string]uint64{name: max(s.store.raft.LastIndex(), s.known()[name]+1)}
	voters, _ := s.store.voters()
	others := slices.DeleteFunc(voters, func(voter string) bool { return voter == id })
	results := make(chan error, len(others))
	for _, voter := range others {
		go func() {
			var err error
			if voter == s.cfg.ID {
				err = s.record(next)
			} else {
				_, err = s.store.messenger.send(ctx, voter, admitRequest{Op: opRetire, Generations: next})
			}
			results <- err
		}()
	}
	s.merge(next)
	var failures []error
	for lacking := len(others)/2 + 1; lacking > 0; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-results:
			if err == nil {
				lacking--
			} else if failures = append(failures, err); len(failures) > len(others)-(len(others)/2+1) {
				return fmt.Errorf("too few voters have recorded the new directory of %s: %w", id, errors.Join(failures...))
			}
		}
	}
	return nil
}

// hear takes the generations of a server of this cluster. It reports whether this directory is retired.
func (s *seats) hear(reply *admitReply) (retired bool) {
	s.merge(reply.Generations)
	if retired = s.cfg.Seat.Name != "" && reply.Generations[s.cfg.Seat.Name] > s.now.Load().Own; retired {
		s.cfg.Seat.Retired()
	}
	return retired
}

// confirm opens Raft's channels when enough of the stored voters know no later generation of this seat.
func (s *seats) confirm(ctx context.Context, voters []string) {
	for {
		own := s.store.messenger.about()
		agree := 0
		if len(voters) > 1 {
			replies, _, _ := s.store.joiner.survey(ctx, own)
			for _, r := range replies {
				switch {
				case !own.sameCluster(r.identity):
				case s.hear(&r):
					s.logger.Warn("raft: another directory has taken the place of this "+s.words.server+": this one never votes again", "dir", s.cfg.Dir)
					return
				case slices.Contains(voters, r.ID), slices.Contains(voters, r.Was), r.Leader != "" && !r.NeverVotes: // the stored voters may be outdated
					agree++
				}
			}
		}
		if agree >= len(voters)/2 {
			close(s.store.stream.seated)
			return
		}
		if !pause.For(ctx, s.cfg.Timeouts.Heartbeat/5) {
			return
		}
	}
}
