package objects

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"weed/filer/store"
)

// A version id from another server does not name the row of its version. Such a version has an alias: a row in the set Aliases that
// leads from the id to the generation. The change that places or destroys the version writes or removes its alias.

// maxForeignIDBytes is the limit of AWS for a version id.
const maxForeignIDBytes = 1024

// checkForeignID accepts the ids that can stand in a header and in a listing.
func checkForeignID(id string) error {
	valid := id != "" && len(id) <= maxForeignIDBytes
	for i := 0; i < len(id) && valid; i++ {
		valid = id[i] > ' ' && id[i] <= '~'
	}
	if !valid {
		return fmt.Errorf("%.100q: %w", id, ErrVersionID)
	}
	return nil
}

// needsAlias reports whether the id of a version does not name its row. That may also be an id from another weed.
func (o *Object) needsAlias() bool {
	if o == nil || o.isNull() {
		return false
	}
	generation, err := generationOf(o.VersionID)
	return err != nil || generation != o.lineage.generation
}

// aliasName hashes the id, because an id may be longer than the ID of a row.
func aliasName(key, versionID string) store.Name {
	sum := sha256.Sum256([]byte(versionID))
	return store.Name{Key: key, ID: string(sum[:16])}
}

// alias is a row of Aliases. The zero value stands for a missing row.
type alias struct {
	generation uint64
	version    store.Version
}

func (v Versions) alias(ctx context.Context, bucket, key, versionID string) (alias, error) {
	row, err := v.rowStore.Row(ctx, bucket, store.Aliases, aliasName(key, versionID))
	if isMissing(err) {
		return alias{}, nil
	}
	if err != nil {
		return alias{}, err
	}
	if len(row.Head) != 1+8 || row.Head[0] != aliasLayout {
		return alias{}, fmt.Errorf("the alias of a version of %q: %w", key, errValue)
	}
	return alias{binary.BigEndian.Uint64(row.Head[1:]), row.Version}, nil
}

// hasAliases reports whether a bucket may have foreign ids. malformed is the error of an id that is none of ours. Before that error
// is given to a client, the cache is checked.
func (v Versions) hasAliases(ctx context.Context, bucket string, malformed error) (bool, error) {
	in, stale, err := v.catalog.recall(ctx, bucket)
	if err == nil && stale && !in.ForeignIDs && malformed != nil {
		in, err = v.catalog.refresh(ctx, bucket)
	}
	switch {
	case err != nil:
		return false, err
	case !in.ForeignIDs:
		return false, malformed
	}
	return true, nil
}

// findByAlias returns a version whose id names no row, or nil.
func (v Versions) findByAlias(ctx context.Context, bucket, key, versionID string, malformed error) (*Object, error) {
	if has, err := v.hasAliases(ctx, bucket, malformed); !has {
		return nil, err
	}
	for last := (alias{}); ; { // an import may move the version between the two reads
		now, err := v.alias(ctx, bucket, key, versionID)
		if err != nil || now == last || now == (alias{}) {
			return nil, err
		}
		if o, err := v.at(ctx, bucket, key, now.generation); err != nil || o != nil && o.VersionID == versionID {
			return o, err
		}
		last = now
	}
}

// setAlias makes the alias of a version lead to it, or removes the alias.
func (m *mutation) setAlias(o *Object, wanted bool) error {
	old, err := m.b.Versions().alias(m.ctx, m.in.Name, o.Key, o.VersionID)
	edit := store.Edit{Set: store.Aliases, Name: aliasName(o.Key, o.VersionID), Was: old.version, Do: store.Remove}
	switch {
	case err != nil:
		return err
	case wanted && !m.in.ForeignIDs:
		return fmt.Errorf("%.100q: %w", o.VersionID, ErrVersionID)
	case wanted && old.generation != o.lineage.generation:
		edit.Do, edit.Head = store.Write, binary.BigEndian.AppendUint64([]byte{aliasLayout}, o.lineage.generation)
		m.edit(edit)
	case !wanted && old != (alias{}):
		m.edit(edit)
	}
	return nil
}

// allowAlias prepares a bucket for a version, if that needs an alias. Errors: format.ErrOld, format.ErrFrozen.
func (v Versions) allowAlias(ctx context.Context, by writer, bucket string, o *Object) error {
	if !o.needsAlias() {
		return nil
	}
	in, _, err := v.catalog.recall(ctx, bucket)
	if err == nil && !in.ForeignIDs && in.Versioning != Unversioned {
		_, err = v.b.catalog.change(ctx, by, bucket, func(in *Bucket) error { in.ForeignIDs = true; return nil })
	}
	return err
}

// errNoAlias says that a version can be listed, but not be found by its id.
var errNoAlias = errors.New("its version id does not lead to it: fs.meta.save and fs.meta.load of the bucket repair that")

// CheckAlias returns an error if the version in a row of Objects or History can't be found by its id.
func (v Versions) CheckAlias(ctx context.Context, bucket string, row *store.Row) error {
	if lacksVersionID(row.Head) {
		return nil
	}
	var o Object
	if _, err := o.decodeBrief(row.Head); err != nil || !o.needsAlias() {
		return err
	}
	found, err := v.find(ctx, bucket, row.Key, o.VersionID)
	if found != nil || err != nil && !errors.Is(err, ErrVersionID) {
		return err
	}
	if now, err := v.at(ctx, bucket, row.Key, o.lineage.generation); now == nil || now.VersionID != o.VersionID {
		return err // it was deleted meanwhile
	}
	return errNoAlias
}
