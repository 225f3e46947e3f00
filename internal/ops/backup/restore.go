package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"strings"

	"weed/internal/blob"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
	"weed/internal/meta/paused"
	"weed/internal/ops/backup/repo"
	"weed/internal/security/secret"
	"weed/internal/task/pace"
	"weed/master"
	"weed/storage/record"
)

const (
	loadBytes = 1 << 20 // of one request that loads rows
	readAhead = 3       // segments of a volume
)

// Source is the point that is restored.
type Source struct {
	Repo  *repo.Repo
	Point *repo.Point
	pace.Pace
	Warn func(text string) // may be nil

	restored *inventory // of the running restore
}

func (s *Source) warn(format string, args ...any) {
	if s.Warn != nil {
		s.Warn(fmt.Sprintf(format, args...))
	}
}

func (s *Source) name() string { return s.Point.Time.Format(repo.TimeLayout) }

// begin refuses a point that can't become a working store. The caller must close s.restored otherwise.
func (s *Source) begin(given *secret.Secret) error {
	s.restored = &inventory{}
	return cmp.Or(s.checkSecret(given), master.CheckRestore(&s.Point.Masters))
}

// checkSecret refuses a secret that opens none of the point's keys. given may be nil.
func (s *Source) checkSecret(given *secret.Secret) error {
	needed := s.Point.Secrets
	switch {
	case len(needed) == 0:
		return nil
	case given == nil:
		return fmt.Errorf("the point needs the cluster's secret %s, which is not in the backup: name its file with -secretFile", strings.Join(needed, " and "))
	case !slices.ContainsFunc(given.All(), func(one *secret.Secret) bool { return slices.Contains(needed, one.ID()) }):
		return fmt.Errorf("the point needs the secret %s, and this is the secret %s: name the right file with -secretFile", strings.Join(needed, " and "), given.ID())
	}
	return nil
}

func (s *Source) beginVolumes() *pace.Meter { return s.Begin("blobs", s.volumeBytes()) }

func (s *Source) volumeBytes() (total int64) {
	for i := range s.Point.Volumes {
		total += s.Point.Volumes[i].Length()
	}
	return total
}

// placementOf returns the replication in a volume's superblock. openLog refuses a superblock that is damaged.
func placementOf(v *repo.Volume) blob.Placement {
	super, _ := record.ParseSuperblock(v.Head)
	return super.Placement
}

// openLog returns the whole log of a volume, with a replication.
func (s *Source) openLog(ctx context.Context, v *repo.Volume, p blob.Placement, m *pace.Meter) (*pace.Reader, error) {
	_, err := record.ParseSuperblock(v.Head)
	if err = cmp.Or(err, blob.CheckCollection(v.Collection)); err != nil {
		return nil, fmt.Errorf("%w: volume %d: %w", repo.ErrDamaged, v.ID, err)
	}
	head, restored := bytes.Clone(v.Head), s.restored
	head[record.PlacementOffset] = p.Byte()
	rest, err := s.Repo.ReadLog(ctx, v, readAhead, func(segment repo.Segment, content []byte) {
		if len(s.Point.Stores) > 0 {
			restored.note(v, segment, content)
		}
	})
	return m.Reader(ctx, io.MultiReader(bytes.NewReader(head), rest)), err
}

// beginLoad gives an empty store the id of a saved one, and pauses its events, its lifecycle rules and its links with other sites.
func (s *Source) beginLoad(ctx context.Context, names *repo.Names, into raw.Store) error {
	settings := map[string]string{raw.SettingID: names.ID, paused.Setting: "restored from the backup of " + s.name(), raw.SettingLife: rand.Text()}
	if !s.Point.Complete || s.Point.HasLoss() { // the new masters have never known the volumes that the point lacks
		settings[raw.SettingUnchecked] = raw.UncheckedKeys
	}
	_, err := into.Raw(ctx, raw.Request{Op: raw.Load, Name: s.name(), LastID: names.LastID, Settings: settings})
	return err
}

// load writes the rows of the wanted tables into a store, after beginLoad. endLoad follows.
func (s *Source) load(ctx context.Context, names *repo.Names, into raw.Store, wanted func(kv.Table) bool) error {
	rows, err := s.Repo.ReadLayers(ctx, names.Layers)
	if err != nil {
		return err
	}
	l := loader{into: into, request: raw.Request{Op: raw.Load, Name: s.name()}, meter: s.Begin("names", -1)}
	ownSettings := []string{raw.SettingID, raw.SettingCluster, raw.SettingLife, raw.SettingUnchecked, paused.Setting}
	// The store may be running. Its workers must not see a bucket before its rows, or a reservation before its used ids.
	var last repo.Spool
	defer last.Close()
	for err == nil && rows.NextLive() {
		switch row := rows.Row; {
		case !wanted(row.Table), row.Table == kv.Settings && slices.Contains(ownSettings, row.Key):
		case row.Table == kv.Buckets, row.Table == kv.Claims:
			err = last.Add(kv.Write{Table: row.Table, Key: row.Key, Value: bytes.Clone(row.Value)})
		default:
			err = l.add(ctx, row)
		}
	}
	if err = cmp.Or(err, rows.Err); err != nil {
		return err
	}
	for rows = last.Sorted(); err == nil && rows.Next(); {
		err = l.add(ctx, rows.Row)
	}
	if err = cmp.Or(err, rows.Err); err == nil {
		err = l.flush(ctx)
	}
	return err
}

// endLoad completes a store. It can't be loaded again afterwards.
func endLoad(ctx context.Context, into raw.Store) error {
	_, err := into.Raw(ctx, raw.Request{Op: raw.EndLoad})
	return err
}

func allTables(kv.Table) bool { return true }

// loader sends rows in batches.
type loader struct {
	into    raw.Store
	request raw.Request
	meter   *pace.Meter
}

func (l *loader) add(ctx context.Context, row kv.Write) error {
	if l.request.Rows = raw.AppendRow(l.request.Rows, row); len(l.request.Rows) < loadBytes {
		return nil
	}
	return l.flush(ctx)
}

func (l *loader) flush(ctx context.Context) error {
	if _, err := l.into.Raw(ctx, l.request); err != nil {
		return err
	}
	sent := len(l.request.Rows)
	l.request.Rows = l.request.Rows[:0]
	return l.meter.Add(ctx, int64(sent))
}
