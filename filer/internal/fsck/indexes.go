package fsck

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/client"
	"weed/filer/codec"
	"weed/filer/internal/tree"
	"weed/internal/blob"
	"weed/internal/meta/kv/raw"
	"weed/internal/wire"
)

const (
	indexTime = 30 * time.Second // for one request
	// probesAtOnce bounds the volumes in the first requests, in which each shard costs a seek.
	probesAtOnce = 32
	// seekEvery is how often the masters are asked for the volumes whose index has stopped responding.
	seekEvery = 2 * time.Second
)

// indexes asks the volume servers which chunks of a batch of entries they lack. That reads no log, and needs one walk of the metadata for
// any size of a store. Concurrent writes cost nothing, because a chunk is stored before an entry refers to it. But an index knows neither
// the cookie nor the owner of a blob. The zero value covers no volume.
type indexes struct {
	client *client.Client
	// servers has the volumes that are not listed. The server is "" while no copy responds for the volume: each chunk is then read.
	servers  map[blob.VolumeID]string
	soughtAt time.Time

	waiting []waitingEntry
	chunks  int                  // of waiting
	missing map[blob.FileID]bool // of waiting, without cookies

	blobs, used int64 // in those volumes; and their references and pending deletions
}

type waitingEntry struct {
	suspect
	list    []codec.Chunk
	expires int64
}

func (x *indexes) covers(id blob.VolumeID) bool {
	_, covered := x.servers[id]
	return covered
}

// has follows ask.
func (x *indexes) has(fid blob.FileID) bool {
	x.used++
	return x.servers[fid.Volume] != "" && !x.missing[blob.FileID{Volume: fid.Volume, Key: fid.Key}]
}

func (x *indexes) add(s suspect, e *tree.Entry) (full bool) {
	x.waiting, x.chunks = append(x.waiting, waitingEntry{s, e.Chunks, e.Expires}), x.chunks+len(e.Chunks)
	return x.chunks >= wire.MaxIndexKeys
}

// questions has the requests for each server.
type questions map[string][]*question

type question struct {
	keys, missing wire.IndexKeys // missing stays nil after a failure
	size          int
}

func (q questions) add(server string, id blob.VolumeID, keys ...uint64) {
	all := q[server]
	if len(all) == 0 || all[len(all)-1].size == wire.MaxIndexKeys || keys == nil && all[len(all)-1].size == probesAtOnce {
		all = append(all, &question{keys: wire.IndexKeys{}})
		q[server] = all
	}
	last := all[len(all)-1]
	last.keys[uint32(id)], last.size = append(last.keys[uint32(id)], keys...), last.size+1
}

// send asks all servers at once, and then calls hear for each volume of each request. The reads that follow a failure report it.
func (x *indexes) send(ctx context.Context, q questions, hear func(server string, id blob.VolumeID, missing []uint64, isSound bool)) {
	var asks errgroup.Group
	asks.SetLimit(4 * asksAtOnce)
	for server, all := range q {
		asks.Go(func() error {
			for _, one := range all {
				ctx, cancel := context.WithTimeout(ctx, indexTime)
				err := x.client.PostJSON(ctx, server, wire.PathVolumeIndexes, one.keys, &one.missing)
				if cancel(); err != nil {
					one.missing = nil
					return err
				}
			}
			return nil
		})
	}
	_ = asks.Wait()
	for server, all := range q {
		for _, one := range all {
			for id := range one.keys {
				missing, isSound := one.missing[id]
				hear(server, blob.VolumeID(id), missing, isSound)
			}
		}
	}
}

// seek finds the server for each volume whose first copy is sound. Only the masters know of damage inside shards.
func (x *indexes) seek(ctx context.Context, volumes []client.Volume) error {
	if err := x.client.AttachErasure(ctx, volumes); err != nil {
		return err
	}
	q := questions{}
	for i := range volumes {
		v := &volumes[i]
		at := slices.IndexFunc(v.Copies, func(c client.VolumeCopy) bool { return !c.Stray })
		if at >= 0 && (v.Copies[at].ShardedBytes == 0 || v.Erasure != nil && v.Erasure.Margin >= 0) {
			q.add(v.Copies[at].Server, blob.VolumeID(v.ID))
		}
	}
	x.send(ctx, q, func(server string, id blob.VolumeID, _ []uint64, isSound bool) {
		if isSound {
			x.servers[id] = server
		}
	})
	return ctx.Err()
}

// ask finds the missing chunks of the waiting entries. It returns the volumes for which no index has responded.
func (x *indexes) ask(ctx context.Context) (silent map[blob.VolumeID]bool) {
	q := questions{}
	silent, x.missing = map[blob.VolumeID]bool{}, map[blob.FileID]bool{}
	for i := range x.waiting {
		for j := range x.waiting[i].list {
			fid := x.waiting[i].list[j].FID
			if server, covered := x.servers[fid.Volume]; server != "" {
				q.add(server, fid.Volume, uint64(fid.Key))
			} else if covered {
				silent[fid.Volume] = true
			}
		}
	}
	x.send(ctx, q, func(_ string, id blob.VolumeID, missing []uint64, isSound bool) {
		for _, key := range missing {
			x.missing[blob.FileID{Volume: id, Key: blob.Key(key)}] = true
		}
		if !isSound {
			x.servers[id], silent[id] = "", true
		}
	})
	return silent
}

// chooseIndexes decides which volumes need no listing. A loss that a listing has found must not be forgotten by a run that sees less.
func (v *Run) chooseIndexes(ctx context.Context, volumes []client.Volume) error {
	if !v.opts.Indexes || v.opts.Fix || len(v.unreadable) > 0 {
		return nil
	}
	if lost, _, err := LostFiles(ctx, v.checker.Store); err != nil || lost > 0 {
		return err
	}
	if mark, _, err := v.checker.Store.Setting(ctx, raw.SettingUnchecked); err != nil || string(mark) == raw.UncheckedCookies {
		return err
	}
	v.indexes = indexes{client: v.checker.Client, servers: map[blob.VolumeID]string{}}
	err := v.indexes.seek(ctx, volumes)
	for i := range volumes {
		if v.indexes.covers(blob.VolumeID(volumes[i].ID)) {
			v.result.Indexed++
			v.indexes.blobs += filesOf(&volumes[i])
		}
	}
	return err
}

// compareWaiting ends a batch.
func (v *Run) compareWaiting(ctx context.Context) error {
	x := &v.indexes
	silent := x.ask(ctx)
	maps.DeleteFunc(silent, func(id blob.VolumeID, _ bool) bool { return v.volumes[id].unreachable })
	if len(silent) > 0 && time.Since(x.soughtAt) >= seekEvery {
		if err := v.followMoves(ctx, silent); err != nil {
			return err
		}
		x.ask(ctx)
		x.soughtAt = time.Now()
	}
	for i := range x.waiting {
		w := &x.waiting[i]
		if err := v.compare(ctx, w.suspect, &tree.Entry{Chunks: w.list, Expires: w.expires}); err != nil {
			return err
		}
	}
	x.waiting, x.chunks = x.waiting[:0], 0
	return ctx.Err()
}

// followMoves looks for volumes that have moved, or have lost a server, during the run.
func (v *Run) followMoves(ctx context.Context, silent map[blob.VolumeID]bool) error {
	volumes, err := v.checker.Client.VolumeList(ctx)
	if err != nil {
		return err
	}
	volumes = slices.Clone(slices.DeleteFunc(volumes, func(one client.Volume) bool { return !silent[blob.VolumeID(one.ID)] }))
	for i := range volumes {
		state := v.volumes[blob.VolumeID(volumes[i].ID)]
		if state.volume = &volumes[i]; isColumnAway(state.volume) {
			state.unreachable, state.noCopy = true, true
		}
	}
	return v.indexes.seek(ctx, volumes)
}
