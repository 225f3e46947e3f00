package importer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"weed/filer/objects"
	"weed/internal/minio"
)

// A drive only says which versions to ask for. All that is stored comes from the running source, which has the majority of its drives.

// checkDrives refuses a drive of another MinIO, on which no key would be found.
func (b *bucket) checkDrives() error {
	for _, d := range b.Drives {
		if err := d.CheckBucket(b.name); err != nil {
			return fmt.Errorf("-drives: %w. Name a directory of the source, which this user can read", err)
		}
	}
	return nil
}

func (b *bucket) isHiddenOn(drives []minio.Drive, key string) bool {
	return slices.ContainsFunc(drives, func(d minio.Drive) bool { return d.Hides(b.name, key) })
}

// hidden hands out the keys that only the drives show.
func (p *pass) hidden(ctx context.Context) error {
	for i, d := range p.Drives {
		err := d.EachHidden(ctx, p.name, func(key string) error {
			if p.isHiddenOn(p.Drives[:i], key) {
				return nil
			}
			here, err := ofKey(p.stored(ctx, key), key)
			if err != nil {
				return err
			}
			there, err := p.findHidden(ctx, d, key, here)
			if err != nil || there == nil { // the first step has checked the stored versions
				return err
			}
			return p.hand(ctx, there, here)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// findHidden returns the versions of a key that the drive names, and that the source confirms.
func (p *pass) findHidden(ctx context.Context, d minio.Drive, key string, here []version) (there []version, _ error) {
	onDrive, err := d.Versions(p.name, key)
	switch {
	case errors.Is(err, fs.ErrNotExist): // a client has just deleted it
		return nil, nil
	case errors.Is(err, minio.ErrMetaFormat):
		if p.settings.versioned() && !p.compares {
			p.Report.Differs(p.nameKey(key), "older versions may be missing, because the source does not list it, and "+err.Error())
		}
		return p.findUnlisted(ctx, key, here)
	case err != nil:
		return nil, err
	}
	for _, known := range onDrive {
		named := &version{Foreign: objects.Foreign{Object: objects.Object{Key: key, VersionID: known.ID, Modified: known.Modified}}}
		err := p.attempt(ctx, named, func() error {
			v, err := p.find(ctx, key, known.ID)
			switch {
			case isGone(err):
				return nil
			case err != nil:
				return err
			case v.DeleteMarker || v.Modified.Equal(known.Modified.Truncate(time.Second)): // a response has only seconds, and none for a marker
				v.Modified = known.Modified.Truncate(time.Millisecond)
			}
			there = append(there, *v)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return there, nil
}
