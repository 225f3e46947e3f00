package sites

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/cluster/capacity"
	"weed/internal/cluster/space"
	"weed/internal/wire"
)

const settingAside = "sites/aside" // its value is an asideFigure

// asideFigure is what all buckets of this site have set aside. The limit is three quarters of those bytes and the free space together.
type asideFigure struct {
	Bytes int64     `json:"bytes"`
	Limit int64     `json:"limit"`
	At    time.Time `json:"at,omitzero"` // when the free space was last known. Without it there is no limit
	// Awaited is what the first copies of all mirrors still have to bring, and Usable is the cluster's usable space at that time.
	Awaited uint64 `json:"awaited,omitempty"`
	Usable  uint64 `json:"usable,omitempty"`
}

// uncounted is what this process has set aside since the figure was written.
type uncounted struct {
	mu     sync.Mutex
	figure store.Version
	bytes  int64
}

// room is the space for what mirrors set aside. It implements objects.Room.
type room struct {
	figure  asideFigure
	version store.Version
	since   *uncounted
}

func (s *Service) room(ctx context.Context) (*room, error) {
	text, version, err := s.Store.Setting(ctx, settingAside)
	if err != nil {
		return nil, err
	}
	r := &room{version: version, since: &s.uncounted}
	_ = json.Unmarshal(text, &r.figure) // the next round replaces a missing or damaged figure
	r.since.mu.Lock()
	defer r.since.mu.Unlock()
	if r.since.figure != version {
		r.since.figure, r.since.bytes = version, 0
	}
	return r, nil
}

func (r *room) used() int64 {
	r.since.mu.Lock()
	defer r.since.mu.Unlock()
	return r.figure.Bytes + r.since.bytes
}

// Take implements objects.Room.
func (r *room) Take(bytes int64) {
	r.since.mu.Lock()
	defer r.since.mu.Unlock()
	r.since.bytes += bytes
}

var errFull = errors.New("what the mirror has set aside has reached its limit, so new contents wait. " +
	"Look for an attack first. Then add disks there, or free space with site.aside -delete")

// Check implements objects.Room. Nothing is deleted early to make space: an attacker must not be able to push the good versions out.
func (r *room) Check() error {
	if used := r.used(); used > 0 && used >= r.figure.Limit && !r.figure.At.IsZero() {
		return errFull
	}
	return nil
}

// measureAside counts what the buckets have set aside, and stores the figure with its limit.
func (s *Service) measureAside(ctx context.Context, list []objects.Bucket, cluster *wire.Overview) error {
	r, err := s.room(ctx)
	if err != nil {
		return err
	}
	next := r.figure
	next.Bytes = 0
	var awaited uint64
	for i := range list {
		if in := &list[i]; in.Site.Role != "" {
			b, _ := s.bucket(in.Name) // the store has buckets
			awaited += b.awaitedBytes(ctx, in.Site)
			bytes, failure := b.measureAside(ctx, in.Site.Term)
			if next.Bytes += bytes; failure != nil && !errors.Is(failure, objects.ErrNoBucket) {
				err = errors.Join(err, fmt.Errorf("%s: %w", in.Name, failure))
			}
		}
	}
	// The masters learn of writes a little late. With the earlier of two figures, no byte counts both as set aside and as free.
	if free, known := freeBytes(cluster); known {
		next.Limit, next.At = (min(r.figure.Bytes, next.Bytes)+free)/4*3, s.Now()
		next.Awaited, next.Usable = awaited, capacity.Usable(cluster)
		if r.figure.At.IsZero() {
			next.Limit = (next.Bytes + free) / 4 * 3
		}
	}
	text, _ := json.Marshal(&next) // its fields always encode
	if _, failure := s.Store.SetSetting(ctx, settingAside, r.version, text); !errors.Is(failure, store.ErrConflict) {
		err = errors.Join(err, failure)
	}
	return err
}

// measureAside returns the bytes that a bucket has set aside, and notes them for the status. After an error it returns the last figure.
func (b *bucket) measureAside(ctx context.Context, term string) (int64, error) {
	n, err := b.notes(ctx, term)
	noted, _ := get[int64](n, noteAside)
	bytes, failure := b.AsideBytes(ctx)
	if err = cmp.Or(err, failure); err != nil {
		return noted, err
	}
	if bytes != noted {
		_, _ = b.Commit(ctx, objects.Record{Term: term, Notes: []objects.Note{put(n, noteAside, bytes)}}) // the next round tries again
	}
	return bytes, nil
}

// freeBytes returns how many bytes of new objects fit into a cluster. That is unknown while no volume server is up.
func freeBytes(cluster *wire.Overview) (free int64, known bool) {
	const most = 1 << 50 // a system that does not tell its free space reports the largest number
	counted := map[space.FileSystem]bool{}
	for i := range cluster.Servers {
		s := &cluster.Servers[i]
		if s.Role != wire.RoleVolume || s.DownSince != 0 || len(s.Disks) == 0 {
			continue
		}
		host, _, _ := net.SplitHostPort(s.Address)
		var spare uint64
		for j := range s.Disks {
			d := &s.Disks[j]
			if system := space.FileSystemOf(cmp.Or(s.Machine, host), d); d.Use == "" && !s.Draining && !counted[system] {
				spare, counted[system] = spare+min(d.SpareBytes, most), true
			}
		}
		if slots := (s.Volumes + uint64(s.FreeSlots)) * cluster.VolumeSizeLimitBytes; cluster.VolumeSizeLimitBytes > 0 {
			spare = min(spare, slots-min(slots, s.Bytes))
		}
		free, known = free+int64(spare), true
	}
	if placement, err := blob.ParsePlacement(cluster.DefaultReplication); err == nil {
		free /= int64(placement.Copies())
	}
	return free, known
}
