package backup

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"weed/filer"
	"weed/filer/codec"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/meta/kv"
	"weed/internal/meta/kvstore"
	"weed/internal/text/amount"
	"weed/internal/text/plaintext"
)

const (
	suspectsAtOnce = 1 << 16
	namedLosses    = 5
	maxNameBytes   = 200
)

// A Loss says that a point lacks data of some of its files and objects, or of whole volumes. The rest of the point can be restored.
type Loss struct {
	count  int
	more   bool // the audit has stopped counting
	first  []string
	unread []uint32 // volumes. They are a loss even if no row misses a chunk, because no row names a raw blob
	damage string   // of a volume. It is a loss for the same reason
}

func (l *Loss) Error() string {
	if l.count == 0 {
		return joinProblems(nil, describeUnread(l.unread), l.damage)
	}
	what, names := "1 file or object", strings.Join(l.first, ", ")
	if l.count > 1 {
		what = amount.Number(uint64(l.count)) + " files and objects"
	}
	if l.more {
		what = "at least " + what
	}
	if l.count > len(l.first) {
		names += ", and others"
	}
	return joinProblems(nil, describeUnread(l.unread), fmt.Sprintf("it lacks data of %s: %s", what, names), l.damage)
}

// IsLoss reports whether an error has a *Loss.
func IsLoss(err error) bool { return errors.As(err, new(*Loss)) }

// suspects are rows with a missing chunk.
type suspects struct {
	rows    []kv.Write // without values
	volumes []blob.VolumeID
}

// nameLosses finds the rows that need the missing chunks, and forgets those chunks. Only an audit that misses a chunk pays for these passes.
func (a *audit) nameLosses(ctx context.Context) (err error) {
	if len(a.missing)+len(a.gone) == 0 {
		return nil
	}
	for i := range a.point.Stores {
		all, found := a.rows(ctx, &a.point.Stores[i], &err), suspects{}
		for row := range all {
			chunks := a.named.neededBy(row)
			at := slices.IndexFunc(chunks, func(c codec.Chunk) bool { return a.gone[c.FID.Volume] || a.missing[c.FID] })
			if at < 0 {
				continue
			}
			found.rows, found.volumes = append(found.rows, kv.Write{Table: row.Table, Key: row.Key}), append(found.volumes, chunks[at].FID.Volume)
			if len(found.rows) == suspectsAtOnce {
				if a.judge(all, found); err == nil && a.loss.count > 0 {
					return errEnough
				}
				found = suspects{}
			}
		}
		a.judge(all, found)
	}
	clear(a.missing)
	clear(a.gone)
	return err
}

// judge counts the suspects that a check would report. An operator gives a loss up by deleting its name, or by moving it to /lost+found.
func (a *audit) judge(all iter.Seq[kv.Write], found suspects) {
	places, counted := kvstore.Places(all, found.rows), map[kvstore.Place]bool{}
	replaceParts(all, places)
	for i, p := range places {
		if p == (kvstore.Place{}) || filer.IsAside(p.Path) || counted[p] {
			continue
		}
		if counted[p], a.loss.count = true, a.loss.count+1; len(a.loss.first) < namedLosses {
			a.loss.first = append(a.loss.first, fmt.Sprintf("%s (volume %d)", describePlace(p), found.volumes[i]))
		}
	}
}

// replaceParts replaces the places of parts with the places of their objects. A part knows only its upload.
func replaceParts(all iter.Seq[kv.Write], places []kvstore.Place) {
	parts := map[string][]int{}
	for i := range places {
		if p := &places[i]; p.Set == store.Parts {
			p.Name.ID, parts[p.Name.Key] = "", append(parts[p.Name.Key], i)
		}
	}
	if len(parts) == 0 {
		return
	}
	var owners []kv.Write
	var owned [][]int
	for row := range all {
		if indexes := parts[objects.UploadIn(kvstore.ObjectValue(row))]; indexes != nil {
			owners, owned = append(owners, kv.Write{Table: row.Table, Key: row.Key}), append(owned, indexes)
		}
	}
	for n, owner := range kvstore.Places(all, owners) {
		for _, i := range owned[n] {
			if owner.Bucket == places[i].Bucket {
				places[i] = owner
			}
		}
	}
}

func describePlace(p kvstore.Place) string {
	quote := func(name string) string { return fmt.Sprintf("%q", plaintext.Shorten(name, maxNameBytes)) }
	switch {
	case p.Path != "":
		return quote(string(p.Path))
	case p.Set == store.Parts:
		return "an unfinished upload in the bucket " + quote(p.Bucket)
	case p.Set != store.Objects:
		return "an earlier version of " + quote(p.Bucket+"/"+p.Name.Key)
	}
	return quote(p.Bucket + "/" + p.Name.Key)
}
