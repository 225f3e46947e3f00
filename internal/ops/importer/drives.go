package importer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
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

// doubtDrives reports, once for each bucket, a sign that keys stay hidden. No later run could bring them, so the import must not finish.
// Before that, the source's writers could cause such a sign.
func (p *pass) doubtDrives(text string) {
	if p.Mode == Finish && !p.doubted.Swap(true) {
		p.Report.Differs(p.String(), text)
	}
}

// handListed is hand for the keys of the source's listing.
func (p *pass) handListed(ctx context.Context, there, here []version) error {
	if p.deep && p.Drives != nil && len(there) > 0 && !p.Drives.Have(p.name, there[0].Key) {
		p.doubtDrives("the directories of -drives lack some of its keys, so they may also lack keys that the source does not list. " +
			"Name a current drive of each erasure set, in all pools")
	}
	return p.hand(ctx, there, here)
}

// hidden hands out the keys that only the drives show.
func (p *pass) hidden(ctx context.Context) error {
	return p.Drives.EachHidden(ctx, p.name, func(on minio.Drive, key string) error {
		here, err := ofKey(p.stored(ctx, key), key)
		if err != nil {
			return err
		}
		there, err := p.findHidden(ctx, on, key, here)
		if err != nil || there == nil { // the first step has checked the stored versions
			return err
		}
		return p.hand(ctx, there, here)
	})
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
